// Finds the parts of a multi-part append-only file, as Redis 7 and Valkey write it: a directory
// with NAME.manifest, which lists one base file and the incremental files that follow it. Likewise
// for a directory of `redis-cli --cluster backup`, with nodes.json and an RDB file for each master.
//
// Thread-safe.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include "ram/status.h"

namespace ram::cli {

// The names of the files in the order of loading. Parts that a rewrite has replaced are not among
// them. Errors: kInvalid.
Result<std::vector<std::string>> parse_manifest(std::string_view text);

// All parts, in the order of loading, if `path` is such a directory, a manifest or any one part.
// Empty if `path` is some other file. Errors: kInvalid, with one line that says what to do.
Result<std::vector<std::filesystem::path>> find_aof_parts(const std::filesystem::path& path);

}  // namespace ram::cli
