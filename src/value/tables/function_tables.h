// The system tables of function libraries (FUNCTION LOAD).
//
// Immutable.
#pragma once

#include <string_view>

#include "base/table_name.h"

namespace ram::value {

// The source of each library, by its name.
inline constexpr auto kLibrariesTableBytes = system_table_name("libraries");
inline constexpr std::string_view kLibrariesTable{kLibrariesTableBytes.data(),
                                                  kLibrariesTableBytes.size()};

// What the libraries have registered, by the function's name in lower case
// (resp/exec/function_store.h). A dump needs only the sources.
inline constexpr auto kFunctionsTableBytes = system_table_name("functions");
inline constexpr std::string_view kFunctionsTable{kFunctionsTableBytes.data(),
                                                  kFunctionsTableBytes.size()};

}  // namespace ram::value
