#include "script/sandbox.h"

#include <array>
#include <chrono>
#include <cmath>
#include <cstddef>
#include <lua.hpp>

#include "script/inside.h"
#include "script/libraries.h"
#include "script/library.h"

namespace ram::script {
namespace {

// ---- read-only tables ----

// Returns null unless the value at `index` is the proxy of a read-only table.
const Inside::Shown* shown_at(lua_State* lua, int index) {
  const void* const table = lua_topointer(lua, index);
  for (const Inside::Shown& shown : inside_of(lua).shown) {
    if (shown.table == table) return &shown;
  }
  return nullptr;
}

int refuse_field(lua_State* lua) {
  return luaL_error(lua, "Attempt to modify a readonly table");
}
int refuse_name(lua_State* lua) {
  return luaL_error(lua, "Script attempted to access nonexistent global variable '%s'",
                    lua_tostring(lua, 2));
}

bool may_use_valkey_names(lua_State* lua) {
  const Registration* const registration = inside_of(lua).registration;
  return registration == nullptr || registration->may_use_server;
}

// The same for the globals of a library that is loading, except for `server`.
int refuse_name_but_server(lua_State* lua) {
  lua_pushliteral(lua, "server");
  if (lua_rawequal(lua, 2, -1) == 0 || !may_use_valkey_names(lua)) return refuse_name(lua);
  lua_getfield(lua, 1, "redis");
  return 1;
}

// Makes it an error to read a name that the table on the stack does not have.
void refuse_other_names(lua_State* lua, lua_CFunction refuse = refuse_name) {
  lua_newtable(lua);
  lua_pushcfunction(lua, refuse);
  lua_setfield(lua, -2, "__index");
  lua_setmetatable(lua, -2);
}

const char* registry_key(Globals globals) {
  return globals == Globals::kForRunning ? "globals for running" : "globals for loading";
}

// The same for the table `redis` of a library that is loading, except for Valkey's constants.
int refuse_name_but_valkey_constants(lua_State* lua) {
  const std::string_view name = lua_type(lua, 2) == LUA_TSTRING ? string_at(lua, 2) : "";
  const bool is_valkey_constant =
      name == "SERVER_NAME" || name == "VALKEY_VERSION" || name == "VALKEY_VERSION_NUM";
  if (!is_valkey_constant || !may_use_valkey_names(lua)) return refuse_name(lua);
  lua_getfield(lua, LUA_REGISTRYINDEX, registry_key(Globals::kForRunning));
  lua_getfield(lua, -1, "redis");
  lua_getfield(lua, -1, lua_tostring(lua, 2));
  return 1;
}

// Replaces the table on the stack by an empty proxy table that forwards reads to it.
void show(lua_State* lua) {
  lua_newtable(lua);
  lua_newtable(lua);
  lua_pushvalue(lua, -3);
  lua_setfield(lua, -2, "__index");
  lua_pushcfunction(lua, refuse_field);
  lua_setfield(lua, -2, "__newindex");
  lua_pushboolean(lua, 0);
  lua_setfield(lua, -2, "__metatable");
  lua_setmetatable(lua, -2);
  lua_insert(lua, -2);
  const int behind = luaL_ref(lua, LUA_REGISTRYINDEX);
  inside_of(lua).shown.push_back({lua_topointer(lua, -1), behind});
}

// ---- wrappers of Lua's functions; the original is the first upvalue ----

// Wraps the functions whose writes bypass a table's metatable.
int write(lua_State* lua) {
  check_writable(lua);
  return go_on(lua);
}

// Wraps the functions whose reads bypass a table's metatable.
int read(lua_State* lua) {
  if (const Inside::Shown* const shown = shown_at(lua, 1)) {
    lua_rawgeti(lua, LUA_REGISTRYINDEX, shown->behind);
    lua_replace(lua, 1);
  }
  return go_on(lua);
}

// Has `next` as its upvalue.
int pairs(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  lua_pushvalue(lua, lua_upvalueindex(1));
  lua_pushvalue(lua, 1);
  lua_pushnil(lua);
  return 3;
}

// Lua's unpack() counts the results in an int. If that overflows, it writes beyond its stack.
int unpack_range(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  const int64_t first = luaL_optint(lua, 2, 1);
  const int64_t last = luaL_opt(lua, luaL_checkint, 3, static_cast<int>(lua_objlen(lua, 1)));
  if (first > last) return 0;
  const int64_t count = last - first + 1;
  if (count > LUAI_MAXCSTACK || lua_checkstack(lua, static_cast<int>(count)) == 0) {
    return luaL_error(lua, "too many results to unpack");
  }
  for (int64_t i = first; i <= last; ++i) lua_rawgeti(lua, 1, static_cast<int>(i));
  return static_cast<int>(count);
}

// Exists while a coroutine runs. Each coroutine has its own instruction count, which a short one
// never exhausts.
class Coroutine {
 public:
  // `resumed` is null if the script's argument is not a coroutine.
  Coroutine(lua_State* lua, lua_State* resumed) : lua_(lua), inside_(inside_of(lua)) {
    check_script_limits(lua);
    turn_to(resumed != nullptr ? resumed : lua);
  }
  ~Coroutine() { turn_to(lua_); }
  Coroutine(const Coroutine&) = delete;
  Coroutine& operator=(const Coroutine&) = delete;

 private:
  void turn_to(lua_State* lua) {
    inside_.running = lua;
    tighten_hook_count(inside_);
  }

  lua_State* const lua_;
  Inside& inside_;
};

int resume(lua_State* lua) {
  const Coroutine coroutine(lua, lua_tothread(lua, 1));
  return go_on(lua);
}
// Its upvalues are the function that Lua made for the coroutine, and the coroutine itself.
int resume_wrapped(lua_State* lua) {
  const Coroutine coroutine(lua, lua_tothread(lua, lua_upvalueindex(2)));
  return call_upvalue(lua);
}
int wrap(lua_State* lua) {
  (void)go_on(lua);
  (void)lua_getupvalue(lua, -1, 1);
  lua_pushcclosure(lua, resume_wrapped, 2);
  return 1;
}

// ---- replacements of Lua's functions ----

// Errors of commands are tables, but scripts expect pcall() to return the message.
int sandbox_pcall(lua_State* lua) {
  luaL_checkany(lua, 1);
  if (lua_pcall(lua, lua_gettop(lua) - 1, LUA_MULTRET, 0) == 0) {
    lua_pushboolean(lua, 1);
    lua_insert(lua, 1);
    return lua_gettop(lua);
  }
  if (lua_istable(lua, -1)) {
    lua_getfield(lua, -1, "err");
    lua_isstring(lua, -1) != 0 ? lua_replace(lua, -2) : lua_pop(lua, 1);
  }
  lua_pushboolean(lua, 0);
  lua_insert(lua, -2);
  return 2;
}

// Returns a function, or nil and an error message.
int compile_for_script(lua_State* lua, std::string_view source, const char* name) {
  if (compile(lua, source, name)) return 1;
  lua_pushnil(lua);
  lua_insert(lua, -2);
  return 2;
}

int loadstring(lua_State* lua) {
  size_t size = 0;
  const char* const source = luaL_checklstring(lua, 1, &size);
  return compile_for_script(lua, {source, size}, luaL_optstring(lua, 2, source));
}

// Compiles the source that a function returns in pieces.
int load(lua_State* lua) {
  const char* const name = luaL_optstring(lua, 2, "=(load)");
  luaL_checktype(lua, 1, LUA_TFUNCTION);
  Output source(lua);
  for (;;) {
    check_script_limits(lua);
    lua_pushvalue(lua, 1);
    lua_call(lua, 0, 1);
    if (lua_isnil(lua, -1)) break;
    if (lua_isstring(lua, -1) == 0) return luaL_error(lua, "reader function must return a string");
    size_t size = 0;
    const char* const piece = lua_tolstring(lua, -1, &size);
    if (size == 0) break;
    source.add(std::string_view(piece, size));
    lua_pop(lua, 1);
  }
  return compile_for_script(lua, source.bytes(), name);
}

// Changes to the collector do not carry over to the next script.
int collectgarbage(lua_State* lua) {
  static const char* const kNames[] = {"collect", "count",    "step",       "stop",
                                       "restart", "setpause", "setstepmul", nullptr};
  const int wanted = luaL_checkoption(lua, 1, "collect", kNames);
  if (wanted == 1) {
    lua_pushnumber(lua, static_cast<double>(inside_of(lua).budget.used()) / 1024);
    return 1;
  }
  if (wanted == 0 || wanted == 2) {
    spend(lua, inside_of(lua).budget.used());
    lua_gc(lua, LUA_GCCOLLECT, 0);
  }
  lua_pushinteger(lua, 0);
  return 1;
}
int gcinfo(lua_State* lua) {
  lua_pushinteger(lua, static_cast<ptrdiff_t>(inside_of(lua).budget.used() / 1024));
  return 1;
}

// The same generator as lrand48(), so that a seed gives the sequence that scripts expect.
int32_t chance(Inside& inside) {
  inside.chance = (inside.chance * 0x5deece66dU + 0xbU) & 0xffff'ffff'ffffU;
  return static_cast<int32_t>(inside.chance >> 17U);
}
int random(lua_State* lua) {
  const double part = static_cast<double>(chance(inside_of(lua)) % INT32_MAX) / INT32_MAX;
  const int count = lua_gettop(lua);
  if (count == 0) {
    lua_pushnumber(lua, part);
    return 1;
  }
  if (count > 2) return luaL_error(lua, "wrong number of arguments");
  const int low = count == 1 ? 1 : luaL_checkint(lua, 1);
  const int high = luaL_checkint(lua, count);
  luaL_argcheck(lua, low <= high, count, "interval is empty");
  lua_pushnumber(lua, std::floor(part * (static_cast<double>(high) - low + 1)) + low);
  return 1;
}
int randomseed(lua_State* lua) {
  const auto seed = static_cast<uint32_t>(luaL_checkint(lua, 1));
  inside_of(lua).chance = (uint64_t{seed} << 16U) + 0x330e;
  return 0;
}

// Seconds since an arbitrary start. Lua's own counts the CPU time of the process, which here would
// include the work of other threads.
int os_clock(lua_State* lua) {
  const std::chrono::duration<double> time = inside_of(lua).budget.now() - Instant();
  lua_pushnumber(lua, time.count());
  return 1;
}
void push_os(lua_State* lua) {
  push_functions(lua, {{"clock", os_clock}});
}

// In the globals on the stack, adds Valkey's name for the table `redis`.
void alias_server(lua_State* lua) {
  lua_getfield(lua, -1, "redis");
  lua_setfield(lua, -2, "server");
}

// ---- limits ----

// Compiling takes quadratic time for some sources, such as a long chain of `elseif`.
constexpr size_t kSourceBytesBetweenChecks = 1'024;
constexpr size_t kMuch = size_t{4} << 20;
// The collector's pause, in percent of the memory left by the last collection. Collecting a small
// heap is not worth the work, but much garbage pushes the string table out of the CPU cache.
constexpr int kPause = 400;
constexpr int kPauseWithMuch = 150;

void look(lua_State* lua, lua_Debug*) {
  Budget& budget = inside_of(lua).budget;
  if (!budget.look()) {
    // The script may catch this error, so the hook must fire again at the next instruction.
    lua_sethook(lua, look, LUA_MASKCOUNT, 1);
    end(lua);
  }
  lua_sethook(lua, look, LUA_MASKCOUNT, budget.instructions_between_checks());
  if (budget.is_collection_due()) {
    lua_gc(lua, LUA_GCCOLLECT, 0);
    budget.note_collection();
  }
  if (budget.used() > kMuch) lua_gc(lua, LUA_GCSETPAUSE, kPauseWithMuch);
}

void open(lua_State* lua, const char* name, lua_CFunction function) {
  lua_pushcfunction(lua, function);
  lua_pushstring(lua, name);
  lua_call(lua, 1, 0);
}

}  // namespace

void add_functions(lua_State* lua, std::initializer_list<Function> functions) {
  for (const Function& each : functions) {
    lua_pushcfunction(lua, each.function);
    lua_setfield(lua, -2, each.name);
  }
}

void push_functions(lua_State* lua, std::initializer_list<Function> functions) {
  lua_newtable(lua);
  add_functions(lua, functions);
}

void wrap_function(lua_State* lua, const char* name, lua_CFunction function) {
  lua_getfield(lua, -1, name);
  lua_pushcclosure(lua, function, 1);
  lua_setfield(lua, -2, name);
}

int go_on(lua_State* lua) {
  return lua_tocfunction(lua, lua_upvalueindex(1))(lua);
}

int call_wrapped_with_numbers(lua_State* lua) {
  for (int i = lua_gettop(lua); i > 0; --i) convert_to_number(lua, i);
  return go_on(lua);
}

int call_upvalue(lua_State* lua) {
  lua_pushvalue(lua, lua_upvalueindex(1));
  lua_insert(lua, 1);
  lua_call(lua, lua_gettop(lua) - 1, LUA_MULTRET);
  return lua_gettop(lua);
}

void check_writable(lua_State* lua) {
  if (shown_at(lua, 1) == nullptr) return;
  lua_pushliteral(lua, "Attempt to modify a readonly table");
  lua_error(lua);
}

void watch_instructions(lua_State* lua) {
  Inside& inside = inside_of(lua);
  inside.running = lua;
  lua_sethook(lua, look, LUA_MASKCOUNT, inside.budget.instructions_between_checks());
  lua_gc(lua, LUA_GCSETPAUSE, kPause);
}

bool compile(lua_State* lua, std::string_view source, const char* name) {
  struct Pieces {
    std::string_view next;
    std::string_view rest;
  };
  // A leading space makes Lua read the source as text, never as bytecode.
  Pieces pieces{.next = " ", .rest = source};
  const auto read = [](lua_State* reading, void* data, size_t* size) {
    Pieces& from = *static_cast<Pieces*>(data);
    if (!from.rest.empty()) check_script_limits(reading);
    const std::string_view piece =
        std::exchange(from.next, from.rest.substr(0, kSourceBytesBetweenChecks));
    from.rest.remove_prefix(from.next.size());
    *size = piece.size();
    return piece.data();
  };
  // Lua 5.1.5 may collect the chunk's name while it reads it.
  lua_gc(lua, LUA_GCSTOP, 0);
  const int wrong = lua_load(lua, read, &pieces, name);
  lua_gc(lua, LUA_GCRESTART, 0);
  return wrong == 0;
}

void show_globals(lua_State* lua, Globals globals) {
  lua_getmetatable(lua, LUA_GLOBALSINDEX);
  lua_getfield(lua, LUA_REGISTRYINDEX, registry_key(globals));
  lua_setfield(lua, -2, "__index");
  lua_pop(lua, 1);
}

void open_sandbox(lua_State* lua) {
  open(lua, "", luaopen_base);
  open(lua, LUA_TABLIBNAME, luaopen_table);
  open(lua, LUA_STRLIBNAME, luaopen_string);
  open(lua, LUA_MATHLIBNAME, luaopen_math);
  lua_pushvalue(lua, LUA_GLOBALSINDEX);
  for (const char* const name : {"dofile", "getfenv", "loadfile", "newproxy", "print", "setfenv"}) {
    lua_pushnil(lua);
    lua_setfield(lua, -2, name);
  }
  add_functions(lua, {{"collectgarbage", collectgarbage},
                      {"gcinfo", gcinfo},
                      {"load", load},
                      {"loadstring", loadstring},
                      {"pcall", sandbox_pcall},
                      {"unpack", unpack_range}});
  wrap_function(lua, "next", read);
  wrap_function(lua, "rawget", read);
  wrap_function(lua, "rawset", write);
  wrap_function(lua, "setmetatable", write);
  lua_getfield(lua, -1, "next");
  lua_pushcclosure(lua, pairs, 1);
  lua_setfield(lua, -2, "pairs");

  struct Library {
    const char* name;
    void (*finish)(lua_State* lua);
  };
  const Library of_lua[] = {
      {"coroutine",
       [](lua_State* its) {
         wrap_function(its, "resume", resume);
         wrap_function(its, "wrap", wrap);
       }},
      {"math",
       [](lua_State* its) {
         add_functions(its, {{"random", random}, {"randomseed", randomseed}});
         for (const char* const name : {"max", "min"})
           wrap_function(its, name, call_wrapped_with_numbers);
       }},
      {"string", replace_in_string},
      {"table", replace_in_table},
  };
  for (const Library& library : of_lua) {
    lua_getfield(lua, -1, library.name);
    library.finish(lua);
    show(lua);
    lua_setfield(lua, -2, library.name);
  }
  const Library ours[] = {{"bit", push_bit}, {"cjson", push_cjson}, {"cmsgpack", push_cmsgpack},
                          {"os", push_os},   {"redis", push_redis}, {"struct", push_struct}};
  for (const Library& library : ours) {
    library.finish(lua);
    show(lua);
    lua_setfield(lua, -2, library.name);
  }
  alias_server(lua);

  // The table of string methods, as a script sees it.
  lua_pushliteral(lua, "");
  lua_getmetatable(lua, -1);
  lua_newtable(lua);
  lua_getfield(lua, -4, "string");
  lua_setfield(lua, -2, "__index");
  show(lua);
  lua_setfield(lua, -2, "__metatable");
  lua_pop(lua, 2);

  lua_newtable(lua);
  push_redis_for_loading(lua);
  refuse_other_names(lua, refuse_name_but_valkey_constants);
  show(lua);
  lua_setfield(lua, -2, "redis");
  refuse_other_names(lua, refuse_name_but_server);
  lua_setfield(lua, LUA_REGISTRYINDEX, registry_key(Globals::kForLoading));

  refuse_other_names(lua);
  lua_pushvalue(lua, -1);
  lua_setfield(lua, LUA_REGISTRYINDEX, registry_key(Globals::kForRunning));
  lua_pushvalue(lua, -1);
  show(lua);
  lua_pushvalue(lua, -1);
  lua_setfield(lua, -3, "_G");
  lua_replace(lua, LUA_GLOBALSINDEX);
}

}  // namespace ram::script
