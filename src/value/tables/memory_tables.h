// System tables that the Redis server or the API writes, and that a node reads in order to apply
// and report its memory limit. The replies of RAM.ONCE are in once_table.h.
//
// Immutable.
#pragma once

#include <string_view>

#include "base/table_name.h"

namespace ram::value {

// Scripts from SCRIPT LOAD, by their SHA-1, and the two rows below.
inline constexpr auto kScriptsTableBytes = system_table_name("scripts");
inline constexpr std::string_view kScriptsTable{kScriptsTableBytes.data(),
                                                kScriptsTableBytes.size()};
// Written by SCRIPT FLUSH.
inline constexpr std::string_view kScriptsFlushedKey = "flushed";
// The number of loaded scripts and their size.
inline constexpr std::string_view kScriptsUsageKey = "usage";

// Scripts from EVAL, by their SHA-1. They can be evicted.
inline constexpr auto kScriptCacheTableBytes = system_table_name("script cache");
inline constexpr std::string_view kScriptCacheTable{kScriptCacheTableBytes.data(),
                                                    kScriptCacheTableBytes.size()};

// Memory limits that were set at run time. The key is hex_of() a member's id, and the value is a
// decimal number of bytes. It replaces the limit in the member's description.
inline constexpr auto kLimitsTableBytes = system_table_name("memory limits");
inline constexpr std::string_view kLimitsTable{kLimitsTableBytes.data(), kLimitsTableBytes.size()};
// Written with every change of that table, so that one lookup shows whether there was one.
inline constexpr std::string_view kLimitsChangedKey = "changed";

}  // namespace ram::value
