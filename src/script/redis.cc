// The table `redis`: what connects a script with the data.
//
// Source: "Redis Lua API reference"; each error as in Redis 7.
#include <charconv>
#include <cstddef>
#include <lua.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "script/inside.h"
#include "script/libraries.h"
#include "script/library.h"
#include "script/lua_hooks.h"
#include "script/number_argument.h"
#include "script/program.h"
#include "script/replies.h"

namespace ram::script {
namespace {

int fail(lua_State* lua, std::string_view line) {
  push_error(lua, line);
  return lua_error(lua);
}

// Collects all arguments. Returns false, with an error on the stack, if that fails.
[[gnu::always_inline]] inline bool take_words(lua_State* lua,
                                              std::vector<std::string_view>& words) {
  const int count = lua_gettop(lua);
  if (count == 0) {
    push_error(lua, "ERR Please specify at least one argument for this redis lib call");
    return false;
  }
  words.clear();
  for (int i = 1; i <= count; ++i) {
    const int type = lua_type(lua, i);
    if (type == LUA_TNUMBER) {
      // Lua's own way to write numbers loses some of their digits.
      char text[kNumberTextBytes];
      lua_pushlstring(lua, text, write_number_argument(lua_tonumber(lua, i), text));
      lua_replace(lua, i);
    } else if (type != LUA_TSTRING) {
      push_error(lua, "ERR Lua redis lib command arguments must be strings or integers");
      return false;
    }
    size_t size = 0;
    const char* const bytes = lua_tolstring(lua, i, &size);
    words.emplace_back(bytes, size);
  }
  return true;
}

// Leaves the reply on the stack. Returns whether it is an error.
[[gnu::always_inline]] inline bool call_command(lua_State* lua) {
  constexpr size_t kReplyBytesKept = size_t{64} << 10;
  Inside& inside = inside_of(lua);
  if (!take_words(lua, inside.words)) return true;
  std::string reply = std::move(inside.reply);
  reply.clear();
  // A failed allocation could leave the transaction half changed, so Lua must not catch it.
  [&]() noexcept { inside.run->host.call(inside.words, inside.version, reply); }();
  lua_settop(lua, 0);  // the arguments may fill the stack
  // The command may have taken long.
  if (!inside.budget.look()) end(lua);
  push_reply(lua, reply);
  const bool is_error = reply.front() == '-';
  if (reply.capacity() <= kReplyBytesKept) inside.reply = std::move(reply);
  return is_error;
}

int call(lua_State* lua) {
  return call_command(lua) ? lua_error(lua) : 1;
}
int pcall(lua_State* lua) {
  (void)call_command(lua);
  return 1;
}

int acl_check_cmd(lua_State* lua) {
  std::vector<std::string_view> words;
  if (!take_words(lua, words)) return lua_error(lua);
  const std::optional<bool> may = inside_of(lua).run->host.may_call(words);
  if (!may) return fail(lua, "ERR Invalid command passed to redis.acl_check_cmd()");
  lua_pushboolean(lua, *may ? 1 : 0);
  return 1;
}

bool is_one_string(lua_State* lua) {
  return lua_gettop(lua) == 1 && lua_type(lua, 1) == LUA_TSTRING;
}

int error_reply(lua_State* lua) {
  if (!is_one_string(lua)) {
    push_error(lua, "ERR wrong number or type of arguments");
    return 1;
  }
  size_t size = 0;
  const char* const bytes = lua_tolstring(lua, 1, &size);
  std::string_view line(bytes, size);
  if (line.starts_with('-')) line.remove_prefix(1);
  push_error(lua, line);
  return 1;
}

int status_reply(lua_State* lua) {
  if (!is_one_string(lua)) {
    push_error(lua, "ERR wrong number or type of arguments");
    return 1;
  }
  lua_createtable(lua, 0, 1);
  lua_pushvalue(lua, 1);
  lua_setfield(lua, -2, "ok");
  return 1;
}

int sha1hex(lua_State* lua) {
  if (lua_gettop(lua) != 1) return fail(lua, "ERR wrong number of arguments");
  size_t size = 0;
  const char* const bytes = lua_tolstring(lua, 1, &size);
  spend(lua, size);
  const std::string digits = sha1_of({bytes, size});
  lua_pushlstring(lua, digits.data(), digits.size());
  return 1;
}

int log(lua_State* lua) {
  constexpr Severity kSeverities[] = {Severity::kDebug, Severity::kDebug, Severity::kInfo,
                                      Severity::kWarning};
  const int count = lua_gettop(lua);
  if (count < 2) return fail(lua, "ERR redis.log() requires two arguments or more.");
  if (lua_isnumber(lua, 1) == 0) {
    return fail(lua, "ERR First argument must be a number (log level).");
  }
  const double level = lua_tonumber(lua, 1);
  if (!(level >= 0 && level < 4)) return fail(lua, "ERR Invalid debug level.");
  Output line(lua);
  for (int i = 2; i <= count; ++i) {
    size_t size = 0;
    const char* const bytes = lua_tolstring(lua, i, &size);
    if (bytes == nullptr) continue;
    if (i > 2) line.add(' ');
    line.add(std::string_view(bytes, size));
  }
  inside_of(lua).run->host.log(kSeverities[static_cast<size_t>(level)], line.bytes());
  return 0;
}

int setresp(lua_State* lua) {
  if (lua_gettop(lua) != 1) return fail(lua, "ERR redis.setresp() requires one argument.");
  const double version = lua_tonumber(lua, 1);
  if (version != 2 && version != 3) return fail(lua, "ERR RESP version must be 2 or 3.");
  inside_of(lua).version = static_cast<int>(version);
  return 0;
}

// ---- no-ops: ram always replicates effects, and has no debugger ----

constexpr int kReplicateAll = 3;

int set_repl(lua_State* lua) {
  if (lua_gettop(lua) != 1) return fail(lua, "ERR redis.set_repl() requires two arguments.");
  const double flags = lua_tonumber(lua, 1);
  if (!(flags >= 0 && flags <= kReplicateAll)) {
    return fail(
        lua, "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
  }
  return 0;
}
int replicate_commands(lua_State* lua) {
  lua_pushboolean(lua, 1);
  return 1;
}
int breakpoint(lua_State* lua) {
  lua_pushboolean(lua, 0);
  return 1;
}
int debug(lua_State*) {
  return 0;
}

// 7.0.15 as 0x0007000f.
int number_of(std::string_view version) {
  int number = 0;
  const char* at = version.data();
  const char* const end = at + version.size();
  for (int i = 0; i < 3; ++i) {
    int part = 0;
    at = std::from_chars(at, end, part).ptr;
    if (at < end) ++at;
    number = 256 * number + part;
  }
  return number;
}

}  // namespace

void push_redis(lua_State* lua) {
  push_functions(lua, {{"call", call},
                       {"pcall", pcall},
                       {"acl_check_cmd", acl_check_cmd},
                       {"error_reply", error_reply},
                       {"status_reply", status_reply},
                       {"sha1hex", sha1hex},
                       {"log", log},
                       {"setresp", setresp},
                       {"set_repl", set_repl},
                       {"replicate_commands", replicate_commands},
                       {"breakpoint", breakpoint},
                       {"debug", debug}});
  const std::string_view version = inside_of(lua).redis_version;
  constexpr struct {
    const char* name;
    int value;
  } kNumbers[] = {{"LOG_DEBUG", 0},   {"LOG_VERBOSE", 1},  {"LOG_NOTICE", 2},
                  {"LOG_WARNING", 3}, {"REPL_NONE", 0},    {"REPL_AOF", 1},
                  {"REPL_SLAVE", 2},  {"REPL_REPLICA", 2}, {"REPL_ALL", kReplicateAll}};
  for (const auto& [name, value] : kNumbers) {
    lua_pushinteger(lua, value);
    lua_setfield(lua, -2, name);
  }
  // Valkey continues Redis' version numbers, so a script's check for a newer feature works with
  // both.
  for (const char* const name : {"REDIS_VERSION", "VALKEY_VERSION"}) {
    lua_pushlstring(lua, version.data(), version.size());
    lua_setfield(lua, -2, name);
  }
  for (const char* const name : {"REDIS_VERSION_NUM", "VALKEY_VERSION_NUM"}) {
    lua_pushinteger(lua, number_of(version));
    lua_setfield(lua, -2, name);
  }
  lua_pushliteral(lua, "ram");
  lua_setfield(lua, -2, "SERVER_NAME");
}

void push_redis_for_loading(lua_State* lua) {
  push_functions(lua, {{"register_function", register_function}});
  push_redis(lua);
  for (const char* const name : {"log", "LOG_DEBUG", "LOG_VERBOSE", "LOG_NOTICE", "LOG_WARNING",
                                 "REDIS_VERSION", "REDIS_VERSION_NUM"}) {
    lua_getfield(lua, -1, name);
    lua_setfield(lua, -3, name);
  }
  lua_pop(lua, 1);
}

}  // namespace ram::script
