// The scripts that all nodes know, in system tables (value/tables/memory_tables.h).
//
// Loaded scripts stay until SCRIPT FLUSH. Cached scripts came with EVAL; they have a budget of
// their own, and the oldest are evicted. The cost of adding a script does not depend on how many
// there are.
//
// Stored data can have rows of version 0.2.0, which loaded scripts without updating the usage row,
// and whose SCRIPT FLUSH left the cache. Both cases are detected here.
//
// Call these on the thread of the moment or attempt.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include "ram/attempt.h"
#include "ram/moment.h"

namespace ram::resp {

// SCRIPT LOAD fails beyond these limits. The memory limit does not make it fail.
inline constexpr size_t kScriptsMax = 10'000;
inline constexpr size_t kScriptsBytesMax = size_t{32} << 20;
// Beyond these, cached scripts are evicted.
inline constexpr size_t kCachedScriptsMax = 1'000;
inline constexpr size_t kCachedScriptsBytesMax = size_t{16} << 20;

// The source of a loaded or cached script.
std::optional<std::string_view> stored_script(const Moment& moment, std::string_view sha);

// False: there is no room, and the script is not loaded.
bool load_script(Attempt& attempt, std::string_view sha, std::string_view source);

// Evicts as many cached scripts as needed to stay within a sixteenth of `memory_limit`; 0 means no
// limit. False: this script alone is larger, and nothing was done. Requires: it is not stored.
bool cache_script(Attempt& attempt, std::string_view sha, std::string_view source,
                  size_t memory_limit);

void flush_scripts(Attempt& attempt);

}  // namespace ram::resp
