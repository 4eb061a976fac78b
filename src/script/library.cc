#include "script/library.h"

#include <algorithm>
#include <lua.hpp>
#include <utility>

#include "base/ascii.h"
#include "script/inside.h"
#include "script/replies.h"
#include "script/sandbox.h"

namespace ram::script {
namespace {
namespace library_loading {

// In the registry: the callbacks of the library that is loading.
constexpr const char* kCallbacks = "callbacks";
constexpr size_t kFunctionBytes = 64;
// Redis 7.0 says "Library" about the names of functions, too.
constexpr std::string_view kBadName =
    "Library names can only contain letters, numbers, or underscores(_) and must be at least one "
    "character long";

bool is_name(std::string_view name) {
  return !name.empty() && std::ranges::all_of(name, [](char c) {
    return c == '_' || (c >= '0' && c <= '9') || (to_lower(c) >= 'a' && to_lower(c) <= 'z');
  });
}

// Cuts the first word off `line`, without the quotes around a value. Empty at the end.
std::string next_word(std::string_view& line) {
  constexpr std::string_view kBlanks = " \t\r";
  line.remove_prefix(std::min(line.find_first_not_of(kBlanks), line.size()));
  std::string word(line.substr(0, line.find_first_of(kBlanks)));
  line.remove_prefix(word.size());
  const size_t quote = word.find_first_of("\"'");
  if (quote != std::string::npos && quote + 1 < word.size() && word[quote] == word.back()) {
    word.pop_back();
    word.erase(quote, 1);
  }
  return word;
}

// Raises the error in the library. It does not return.
void reject(lua_State* lua, std::string_view why) {
  push_error(lua, "ERR " + std::string(why));
  lua_error(lua);
}

void require(lua_State* lua, bool condition, std::string_view otherwise) {
  if (!condition) reject(lua, otherwise);
}

// Reads the flags from the list at the top of the stack.
Flags read_flags(lua_State* lua) {
  require(lua, lua_istable(lua, -1),
          "flags argument to redis.register_function must be a table representing function flags");
  Flags flags = 0;
  for (int i = 1;; ++i) {
    spend(lua, kValueWork);
    lua_rawgeti(lua, -1, i);
    if (lua_isnil(lua, -1)) break;
    const std::string_view name = lua_isstring(lua, -1) != 0 ? string_at(lua, -1) : "";
    spend(lua, name.size());
    const Flags flag = flag_named(to_lower(name));
    require(lua, flag != 0, "unknown flag given");
    flags |= flag;
    lua_pop(lua, 1);
  }
  lua_pop(lua, 1);
  return flags;
}

// Both leave the callback as the second value on the stack.
RegisteredFunction read_positional(lua_State* lua) {
  require(lua, lua_isstring(lua, 1) != 0,
          "first argument to redis.register_function must be a string");
  require(lua, lua_isfunction(lua, 2),
          "second argument to redis.register_function must be a function");
  return {.name = std::string(string_at(lua, 1)), .description = std::nullopt};
}

RegisteredFunction read_named(lua_State* lua) {
  require(lua, lua_istable(lua, 1),
          "calling redis.register_function with a single argument is only applicable to Lua table "
          "(representing named arguments).");
  spend_on_table(lua);
  RegisteredFunction function;
  bool has_name = false;
  lua_pushnil(lua);  // the callback
  for (lua_pushnil(lua); lua_next(lua, 1) != 0; lua_pop(lua, 1)) {
    require(lua, lua_isstring(lua, -2) != 0,
            "named argument key given to redis.register_function is not a string");
    const std::string_view key = lua_type(lua, -2) == LUA_TSTRING ? string_at(lua, -2) : "";
    if (is_word(key, "function_name")) {
      require(lua, lua_isstring(lua, -1) != 0,
              "function_name argument given to redis.register_function must be a string");
      function.name = string_at(lua, -1);
      has_name = true;
    } else if (is_word(key, "description")) {
      require(lua, lua_isstring(lua, -1) != 0,
              "description argument given to redis.register_function must be a string");
      function.description = string_at(lua, -1);
    } else if (is_word(key, "callback")) {
      require(lua, lua_isfunction(lua, -1),
              "callback argument given to redis.register_function must be a function");
      lua_pushvalue(lua, -1);
      lua_replace(lua, 2);
    } else if (is_word(key, "flags")) {
      function.flags = read_flags(lua);
    } else {
      reject(lua, "unknown argument given to redis.register_function");
    }
    check_script_limits(lua);
  }
  require(lua, has_name, "redis.register_function must get a function name argument");
  require(lua, !lua_isnil(lua, 2), "redis.register_function must get a callback argument");
  return function;
}

// Replaces the raised value at the top of the stack by an error line.
void describe_failure(lua_State* lua) {
  const bool is_table = lua_istable(lua, -1);
  if (is_table) {
    lua_pushliteral(lua, "err");
    lua_rawget(lua, -2);
    lua_remove(lua, -2);
  }
  if (lua_isstring(lua, -1) == 0) {
    lua_pop(lua, 1);
    lua_pushliteral(lua, "unknown error");
  }
  lua_pushfstring(lua, "ERR Error registering functions: %s%s", is_table ? "" : "ERR ",
                  lua_tostring(lua, -1));
  lua_remove(lua, -2);
}

}  // namespace library_loading
}  // namespace

Result<std::string> library_name(std::string_view source) {
  constexpr size_t kShownMax = 128;
  if (!source.starts_with("#!")) return Status::invalid("Missing library metadata");
  const size_t end = source.find('\n');
  if (end == std::string_view::npos) return Status::invalid("Invalid library metadata");
  std::string_view line = source.substr(0, end);
  const std::string engine = library_loading::next_word(line).substr(2);
  std::optional<std::string> name;
  for (std::string word; !(word = library_loading::next_word(line)).empty();) {
    if (!is_word(word.substr(0, 5), "name=")) {
      return Status::invalid("Invalid metadata value given: " + word.substr(0, kShownMax));
    }
    if (name) {
      return Status::invalid("Invalid metadata value, name argument was given multiple times");
    }
    name = word.substr(5);
  }
  if (!name) return Status::invalid("Library name was not given");
  if (!library_loading::is_name(*name)) {
    return Status::invalid(std::string(library_loading::kBadName));
  }
  if (!is_word(engine, "lua")) {
    return Status::invalid("Engine '" + engine.substr(0, kShownMax) + "' not found");
  }
  return *std::move(name);
}

bool push_library(lua_State* lua, std::string_view source, Registration& registration) {
  // The line break stays, so that lines keep their numbers.
  if (!compile(lua, source.substr(source.find('\n')), "@user_function")) {
    lua_pushfstring(lua, "ERR Error compiling function: %s", lua_tostring(lua, -1));
    lua_remove(lua, -2);
    return false;
  }
  lua_newtable(lua);
  lua_setfield(lua, LUA_REGISTRYINDEX, library_loading::kCallbacks);
  Inside& inside = inside_of(lua);
  show_globals(lua, Globals::kForLoading);
  inside.registration = &registration;
  const bool failed = lua_pcall(lua, 0, 0, 0) != 0;
  inside.registration = nullptr;
  show_globals(lua, Globals::kForRunning);
  if (failed) {
    library_loading::describe_failure(lua);
  } else {
    lua_getfield(lua, LUA_REGISTRYINDEX, library_loading::kCallbacks);
  }
  return !failed;
}

int register_function(lua_State* lua) {
  using library_loading::require;
  Registration* const registration = inside_of(lua).registration;
  if (registration == nullptr) {
    push_error(lua, "ERR redis.register_function can only be called on FUNCTION LOAD command");
    return lua_error(lua);
  }
  const int count = lua_gettop(lua);
  require(lua, count == 1 || count == 2, "wrong number of arguments to redis.register_function");
  RegisteredFunction function =
      count == 1 ? library_loading::read_named(lua) : library_loading::read_positional(lua);
  require(lua, library_loading::is_name(function.name), library_loading::kBadName);
  registration->bytes += library_loading::kFunctionBytes + function.name.size() +
                         (function.description ? function.description->size() : 0);
  require(lua, registration->bytes <= kRegisteredBytesMax,
          "the names and descriptions of the library's functions exceed 1 MiB; split the library");
  lua_getfield(lua, LUA_REGISTRYINDEX, library_loading::kCallbacks);
  lua_getfield(lua, -1, function.name.c_str());
  require(lua, lua_isnil(lua, -1), "Function already exists in the library");
  lua_pushvalue(lua, 2);
  lua_setfield(lua, -3, function.name.c_str());
  registration->functions.push_back(std::move(function));
  return 0;
}

}  // namespace ram::script
