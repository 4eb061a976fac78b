// The function libraries of the cluster, in system tables (value/tables/function_tables.h).
//
// A function's row has the SHA-1 of its library's source. So replacing or deleting a library
// changes the rows of all its functions, and a call that has read one of them conflicts.
//
// Call these on the thread of the moment or attempt.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ram/attempt.h"
#include "ram/moment.h"
#include "ram/status.h"
#include "script/library.h"

namespace ram::resp {

inline constexpr size_t kLibrariesMax = 1'000;
inline constexpr size_t kFunctionsMax = 10'000;
// The limit on all sources, names and descriptions together. FUNCTION RESTORE must be able to take
// them in one argument.
inline constexpr size_t kLibrariesBytesMax = size_t{15} << 20;

struct FunctionLibrary {
  std::string_view source;
  std::vector<script::RegisteredFunction> functions;
};
using FunctionLibraries = std::map<std::string, FunctionLibrary>;  // by name

// The sources are views of the moment. Cost: O(functions).
FunctionLibraries stored_libraries(const Moment& moment);

// The views are those of the moment.
struct StoredFunction {
  std::string_view name;  // as it was registered
  script::Flags flags = 0;
  std::string_view sha;
  std::string_view source;
};
// Ignores the case of `name`.
std::optional<StoredFunction> stored_function(const Moment& moment, std::string_view name);

// Returns kInvalid if two functions have the same name, or the libraries exceed a limit.
Status check_libraries(const FunctionLibraries& libraries);

// Requires: no library of that name is stored, and check_libraries() has accepted the result.
void store_library(Attempt& attempt, std::string_view name, const FunctionLibrary& library);
// Requires: `library` is from stored_libraries(). Its source is invalid afterwards.
void erase_library(Attempt& attempt, std::string_view name, const FunctionLibrary& library);

}  // namespace ram::resp
