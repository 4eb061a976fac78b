# ram::lua: Lua 5.1.5, compiled as C++.
#
# As C++, Lua raises errors as exceptions. A C build would longjmp past the destructors in
# src/script. Its functions have C++ linkage here, so a C build cannot be linked in by mistake.
#
# These known flaws of Lua 5.1.5 have no patch here. Other code keeps scripts away from them, and a
# change of that code must not reopen one. The functions are in src/script/sandbox.cc.
#
# - Crafted bytecode escapes the sandbox. compile() is the only caller of lua_load(), and puts a
#   space before every source, so that Lua parses it as text. `load` and `loadstring` use it;
#   `loadfile` and `dofile` are removed.
# - The parser can free the chunk's name while it uses it (CVE-2025-49844). compile() stops the
#   collector, and its reader runs no Lua code: `load` collects all pieces first.
# - `unpack` overflows an int, and writes beyond the stack (CVE-2025-46817). unpack_range()
#   replaces it.
# - Finalizers can run script code inside the collector, and when the state closes (CVE-2024-46981).
#   Only userdata has them, and a script cannot get any: open_sandbox() removes `newproxy`.
# - A script can change environments and metatables that later scripts use (CVE-2025-46818).
#   open_sandbox() removes `getfenv` and `setfenv`, and hides the metatable of strings. The debug
#   library is not compiled.
# - The lexer counts the `=` of a long bracket in an int (CVE-2025-46819). An overflow needs a
#   source of a gigabyte or more, and a script has 128 MiB (kScriptBytesMax in src/resp/exec).
# - Pattern matching recurses without a bound. src/script/pattern.cc replaces it.

ram_source(lua ram_lua_root)
set(ram_lua_generated "${PROJECT_BINARY_DIR}/third_party/lua-generated")

# Replaces `old` by `new` in one of Lua's files. The changed copy hides the original.
set(ram_lua_patched "")
function(ram_patch_lua file old new)
  set(text "${ram_lua_text_${file}}")
  if(NOT file IN_LIST ram_lua_patched)
    file(READ "${ram_lua_root}/src/${file}" text)
    set(ram_lua_patched ${ram_lua_patched} ${file} PARENT_SCOPE)
  endif()
  string(FIND "${text}" "${old}" at)
  if(at EQUAL -1)
    message(FATAL_ERROR "Lua's ${file} does not contain: ${old}")
  endif()
  string(REPLACE "${old}" "${new}" text "${text}")
  set(ram_lua_text_${file} "${text}" PARENT_SCOPE)
endfunction()

# A vararg function with many fixed parameters overflows the stack (CVE-2014-5461).
ram_patch_lua(ldo.c "luaD_checkstack(L, p->maxstacksize);"
                    "luaD_checkstack(L, p->maxstacksize + p->numparams);")

# A script runs in two protected calls. With these frames, its commands would run deeper than the
# processor predicts returns.
foreach(function "int luaD_rawrunprotected (" "int luaD_pcall (")
  ram_patch_lua(ldo.c "${function}" "[[gnu::always_inline]] inline ${function}")
endforeach()
ram_patch_lua(lapi.c "LUA_API int lua_pcall (" [=[
bool lua_protect (lua_State *L, void (*function)(lua_State *, void *), void *data) {
  return luaD_pcall(L, function, data, savestack(L, L->top), 0) == 0;
}
LUA_API int lua_pcall (]=])

# Whether a table has nothing but an array part of `size`, like a new one. KEYS and ARGV are reused.
ram_patch_lua(ltable.c "int luaH_getn (Table *t) {" [[
bool lua_isplainarray (lua_State *L, int index, int size) {
  const Table *t = static_cast<const Table *>(lua_topointer(L, index));
  return lua_istable(L, index) && t->sizearray == size && t->node == dummynode && !t->metatable;
}
int luaH_getn (Table *t) {]])

# Keys tend to have one length, so their hashes are compared first.
ram_patch_lua(lstring.c "if (ts->tsv.len == l &&" "if (ts->tsv.hash == h && ts->tsv.len == l &&")

# The sweep would wait for memory at each object. Older objects tend to lie just below newer ones
# (src/script/block_arena.h).
ram_patch_lua(lgc.c "if (curr->gch.tt == LUA_TTHREAD)" [[
    __builtin_prefetch(reinterpret_cast<void *>(reinterpret_cast<size_t>(curr) - 384));
    if (curr->gch.tt == LUA_TTHREAD)]])
ram_patch_lua(lgc.c "sweepwholelist(L, &g->strt.hash[g->sweepstrgc++]);" [[
      if (GCObject *ahead = g->strt.hash[lmod(g->sweepstrgc + 16, g->strt.size)])
        __builtin_prefetch(ahead);
      sweepwholelist(L, &g->strt.hash[g->sweepstrgc++]);]])

# The other changes call functions of src/script/lua_hooks.h, which says why.
ram_patch_lua(ldo.c "#include \"lzio.h\"" [[
#include "lzio.h"
#undef LUAI_TRY
#define LUAI_TRY(L,c,a) try { a } catch (lua_longjmp *) {} catch (const std::bad_alloc &) \
  { ram::script::on_allocation_failure(L); (c)->status = LUA_ERRMEM; }]])
ram_patch_lua(lstring.c "for (l1=l; l1>=step; l1-=step)" "h = ram::script::hash_string(str, l);")
ram_patch_lua(lstring.c "h = h ^ ((h<<5)+(h>>2)+cast(unsigned char, str[l1-1]));" "")
ram_patch_lua(lobject.c "lua_str2number(s, &endptr)" "ram::script::read_number(s, &endptr)")
ram_patch_lua(lvm.c "lua_number2str(s, n);" "ram::script::write_number(n, 14, s);")
ram_patch_lua(ltable.c "int oldasize = t->sizearray;"
                       "int oldasize = t->sizearray; bool in_time = true;")
ram_patch_lua(ltable.c "if (!ttisnil(&t->array[i]))\n        setobjt2t" [[
      if (i % 256 == 255 && !(in_time = ram::script::may_go_on_rehashing(L))) break;
      if (!ttisnil(&t->array[i])) setobjt2t]])
ram_patch_lua(ltable.c "Node *old = nold+i;" [[
    Node *old = nold+i;
    if (i % 256 == 255 && !(in_time = ram::script::may_go_on_rehashing(L))) break;]])
ram_patch_lua(ltable.c "/* free old array */" "\n  if (!in_time) luaD_throw(L, LUA_ERRMEM);")

foreach(file IN LISTS ram_lua_patched)
  set(text "${ram_lua_text_${file}}")
  file(CONFIGURE OUTPUT "${ram_lua_generated}/${file}" CONTENT "@text@" @ONLY)
endforeach()

# One translation unit, without the libraries that reach files, processes or the debugger.
set(ram_lua_includes
    lapi lcode ldebug ldo ldump lfunc lgc llex lmem lobject lopcodes lparser lstate lstring ltable
    ltm lundump lvm lzio lauxlib lbaselib lmathlib lstrlib ltablib)

# A program may have a Lua of its own, compiled as C or as C++.
list(TRANSFORM ram_lua_includes REPLACE ".+" "${ram_lua_root}/src/\\0.c" OUTPUT_VARIABLE ram_lua_c)
ram_external_functions(ram_lua_renames ${ram_lua_c})
list(REMOVE_ITEM ram_lua_renames luaI_openlib luaL_getn luaL_setn)  # macros
list(APPEND ram_lua_renames luaL_loadstring luaL_openlib luaL_register lua_isplainarray lua_protect
     lua_longjmp luaO_nilobject_ luaP_opmodes luaP_opnames luaT_typenames luaX_tokens)
list(TRANSFORM ram_lua_renames REPLACE ".+" "#define \\0 ram_\\0\n")
list(JOIN ram_lua_renames "" ram_lua_renames)

file(CONFIGURE OUTPUT "${ram_lua_generated}/lua.hpp" CONTENT [[
@ram_lua_renames@
#include "lua.h"
#include "lualib.h"
#include "lauxlib.h"
bool lua_isplainarray(lua_State* lua, int index, int size);
// lua_cpcall() on the caller's stack, without a closure. False: there is an error on the stack.
bool lua_protect(lua_State* lua, void (*function)(lua_State*, void*), void* data);
]])

list(TRANSFORM ram_lua_includes REPLACE ".+" "#include \"\\0.c\"\n")
# <stdio.h> first: Lua has a macro named getline.
string(JOIN "" ram_lua_includes "#include <stdio.h>\n#include <new>\n" ${ram_lua_renames}
       "#include \"script/lua_hooks.h\"\n" ${ram_lua_includes})
# A build would not notice that a new copy hides a file, unless this one changes too.
string(APPEND ram_lua_includes "// Patched: ${ram_lua_patched}\n")
file(CONFIGURE OUTPUT "${ram_lua_generated}/lua.cc" CONTENT "${ram_lua_includes}")

add_library(ram_lua STATIC "${ram_lua_generated}/lua.cc")
add_library(ram::lua ALIAS ram_lua)
target_include_directories(ram_lua SYSTEM PUBLIC "${ram_lua_generated}" "${ram_lua_root}/src")
target_include_directories(ram_lua PRIVATE "${PROJECT_SOURCE_DIR}/src")
target_compile_options(ram_lua PRIVATE -w)
