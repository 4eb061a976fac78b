// A function library (FUNCTION LOAD): Lua source that registers named functions when it runs.
//
// Source: "Redis functions" and "Redis Lua API reference"; the errors are those of Redis 7.0.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ram/status.h"
#include "script/program.h"

struct lua_State;

namespace ram::script {

// For the names and descriptions of one library's functions, with 64 bytes for each function.
inline constexpr size_t kRegisteredBytesMax = size_t{1} << 20;

struct RegisteredFunction {
  std::string name;
  std::optional<std::string> description;
  Flags flags = 0;
};

// Reads the name from the first line, "#!lua name=...". Error: kInvalid.
Result<std::string> library_name(std::string_view source);

// The rest is for the interpreter.

// The functions that a library has registered while it loads.
struct Registration {
  std::vector<RegisteredFunction> functions;
  size_t bytes = 0;
  // Valkey's names, which Redis lacks: the global `server`, and constants of `redis`.
  bool may_use_server = true;
};

// Runs a library with the globals for loading. Leaves a table of its callbacks by name on the
// stack, or returns false and leaves an error line. Requires: `source` has a valid first line.
bool push_library(lua_State* lua, std::string_view source, Registration& registration);

// redis.register_function
int register_function(lua_State* lua);

}  // namespace ram::script
