// Recognises the files of Redis that ram cannot read, and says how to load them through a
// redis-server. That server always gets a copy, because it writes into its directory.
//
// Thread-safe.
#pragma once

#include <cstddef>
#include <filesystem>
#include <string_view>

#include "ram/status.h"

namespace ram::cli {

// The first bytes of an RDB file, which hold the fields that say what it was written for.
inline constexpr size_t kRdbHeadBytes = 512;

bool is_rdb(std::string_view head);
// Whether `file` has the name of a part of a multi-part append-only file, or of its manifest.
bool is_aof_part(const std::filesystem::path& file);

// Each returns kInvalid, with a message that says what `path` is and what to do.
Status advise_on_rdb(const std::filesystem::path& path, std::string_view head);
Status advise_on_aof_part(const std::filesystem::path& path);
Status advise_on_directory(const std::filesystem::path& path);

}  // namespace ram::cli
