# ram::lua: Lua 5.1.5, compiled as C++.
#
# As C++, Lua raises errors as exceptions. A C build would longjmp past the destructors in
# src/script. Its functions have C++ linkage here, so a C build cannot be linked in by mistake.

ram_source(lua ram_lua_root)
set(ram_lua_generated "${PROJECT_BINARY_DIR}/third_party/lua-generated")

# Writes a copy of one of Lua's files with `old` replaced by `new`. The copy hides the original.
function(ram_patch_lua file old new)
  file(READ "${ram_lua_root}/src/${file}" text)
  string(FIND "${text}" "${old}" at)
  if(at EQUAL -1)
    message(FATAL_ERROR "Lua's ${file} does not contain: ${old}")
  endif()
  string(REPLACE "${old}" "${new}" text "${text}")
  file(CONFIGURE OUTPUT "${ram_lua_generated}/${file}" CONTENT "@text@" @ONLY)
endfunction()

# A vararg function with many fixed parameters overflows the stack (CVE-2014-5461).
ram_patch_lua(ldo.c "luaD_checkstack(L, p->maxstacksize);"
                    "luaD_checkstack(L, p->maxstacksize + p->numparams);")

file(CONFIGURE OUTPUT "${ram_lua_generated}/lua.hpp" CONTENT [[
#include "lua.h"
#include "lualib.h"
#include "lauxlib.h"
]])

# One translation unit, without the libraries that reach files, processes or the debugger.
set(ram_lua_includes
    lapi lcode ldebug ldo ldump lfunc lgc llex lmem lobject lopcodes lparser lstate lstring ltable
    ltm lundump lvm lzio lauxlib lbaselib lmathlib lstrlib ltablib)
list(TRANSFORM ram_lua_includes REPLACE ".+" "#include \"\\0.c\"\n")
# <stdio.h> first: Lua has a macro named getline.
string(JOIN "" ram_lua_includes "#include <stdio.h>\n" ${ram_lua_includes})
file(CONFIGURE OUTPUT "${ram_lua_generated}/lua.cc" CONTENT "${ram_lua_includes}")

add_library(ram_lua STATIC "${ram_lua_generated}/lua.cc")
add_library(ram::lua ALIAS ram_lua)
target_include_directories(ram_lua SYSTEM PUBLIC "${ram_lua_generated}" "${ram_lua_root}/src")
target_compile_options(ram_lua PRIVATE -w)
