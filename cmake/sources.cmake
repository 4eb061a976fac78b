# Obtains the source of the two dependencies that ram compiles itself: libraft and Lua.
#
# Each is pinned by a checksum of its source files, not of an archive. So any archive, folder or
# clone of the right release will do, and no other: libraft's later commits still call themselves
# 0.22.1, but changed who frees memory.

set(ram_libraft_title "libraft 0.22.1 (https://github.com/cowsql/raft, tag v0.22.1)")
set(ram_libraft_url https://github.com/cowsql/raft/archive/refs/tags/v0.22.1.tar.gz)
set(ram_libraft_debian raft 0.22.1)
set(ram_libraft_files include/raft.h.in src/*.c src/*.h)
set(ram_libraft_checksum 7708d9f05c1a82a3bbe93452414687ec1aa981d3a8fe809209e00c737c91dc98)

set(ram_lua_title "Lua 5.1.5 (https://www.lua.org, release 5.1.5)")
set(ram_lua_url https://www.lua.org/ftp/lua-5.1.5.tar.gz)
set(ram_lua_debian lua5.1 5.1.5)
set(ram_lua_files src/*.c src/*.h)
set(ram_lua_checksum 5a69c124d1aa4b879b4096485f6295981584a4c89432a71e25e95a5d76b12656)

# Stops with `problem`, and says how to name the source of dependency `name`.
function(ram_source_error name problem)
  string(TOUPPER "RAM_${name}_SOURCE" variable)
  if(NOT "${${variable}}" STREQUAL "")
    string(CONCAT remedy "CMake has stored ${variable}, which hides the environment variable. "
           "Configure again with another value, or remove it with -U${variable}:\n"
           "  -D${variable}=${ram_${name}_url}\n")
  else()
    string(CONCAT remedy "Name an archive, folder or URL of that release, and build again:\n"
           "  export ${variable}=${ram_${name}_url}\n")
  endif()
  if(name STREQUAL "libraft" AND PROJECT_IS_TOP_LEVEL AND "${RAM_LUA_SOURCE}$ENV{RAM_LUA_SOURCE}"
     STREQUAL "")
    string(APPEND remedy "The server needs Lua's source, too:\n"
           "  export RAM_LUA_SOURCE=${ram_lua_url}\n")
  endif()
  message(FATAL_ERROR "ram needs the source of ${ram_${name}_title}, but ${problem}.\n"
    "${remedy}docs/operating/install.md has the details.")
endfunction()

# Sets `out` to the SHA-256 of the list that `sha256sum` prints for the pinned files.
function(ram_source_checksum name folder out)
  string(REGEX REPLACE "[][*?]" "[\\0]" pattern "${folder}")
  list(TRANSFORM ram_${name}_files PREPEND "${pattern}/" OUTPUT_VARIABLE patterns)
  file(GLOB files RELATIVE "${folder}" ${patterns})
  list(SORT files)
  set(listing "")
  foreach(file IN LISTS files)
    file(SHA256 "${folder}/${file}" sum)
    string(APPEND listing "${sum}  ${file}\n")
  endforeach()
  string(SHA256 sum "${listing}")
  set(${out} ${sum} PARENT_SCOPE)
endfunction()

# Sets `out` to an archive, folder or URL: the user's, the source archive's, Debian's, or else the
# pinned URL.
function(ram_locate_source name out)
  cmake_path(GET CMAKE_CURRENT_FUNCTION_LIST_DIR PARENT_PATH root)
  string(TOUPPER "RAM_${name}_SOURCE" variable)
  if(NOT "${${variable}}" STREQUAL "")
    set(source "${${variable}}")
  elseif(NOT "$ENV{${variable}}" STREQUAL "")
    set(source "$ENV{${variable}}")
  elseif(IS_DIRECTORY "${root}/third_party/${name}")
    set(source "${root}/third_party/${name}")
  else()
    list(JOIN ram_${name}_debian "-" file)
    set(source "${RAM_DOWNLOAD_DIR}/${file}.tar.gz")
    if(NOT EXISTS "${source}")
      message(STATUS "Downloading ${file} from Debian's source packages")
      execute_process(COMMAND "${root}/scripts/fetch_source" ${ram_${name}_debian} "${source}"
                      RESULT_VARIABLE result ERROR_VARIABLE said ERROR_STRIP_TRAILING_WHITESPACE)
      if(NOT result EQUAL 0)
        message(STATUS "Debian's source package is not available: ${said}")
        set(source "${ram_${name}_url}")
      endif()
    endif()
  endif()
  if(NOT source MATCHES "^[A-Za-z]+://")
    # A shell does not expand the tilde in -DNAME=~/path.
    string(REGEX REPLACE "^~/" "$ENV{HOME}/" source "${source}")
    cmake_path(ABSOLUTE_PATH source BASE_DIRECTORY "$ENV{PWD}" NORMALIZE)
  endif()
  set(${out} "${source}" PARENT_SCOPE)
endfunction()

# Replaces `destination` with a verified copy of the source of dependency `name`.
function(ram_copy_source name destination)
  ram_locate_source(${name} source)
  set(scratch "${destination}.unpacking")
  file(REMOVE_RECURSE "${scratch}")
  file(MAKE_DIRECTORY "${scratch}/content")

  set(path "${source}")
  if(source MATCHES "^[A-Za-z]+://")
    message(STATUS "Downloading ${source}")
    set(path "${scratch}/archive")
    file(DOWNLOAD "${source}" "${path}" STATUS status TLS_VERIFY ON INACTIVITY_TIMEOUT 60)
    list(POP_FRONT status code)
    if(NOT code EQUAL 0)
      ram_source_error(${name} "could not download ${source}: ${status}")
    endif()
  elseif(NOT EXISTS "${path}")
    ram_source_error(${name} "${source} does not exist")
  endif()

  if(NOT IS_DIRECTORY "${path}")
    execute_process(COMMAND "${CMAKE_COMMAND}" -E tar xf "${path}"
                    WORKING_DIRECTORY "${scratch}/content" RESULT_VARIABLE result ERROR_QUIET)
    if(NOT result EQUAL 0)
      ram_source_error(${name} "${source} is not a tar or zip archive, or is damaged")
    endif()
    set(path "${scratch}/content")
  endif()
  # Archives have one folder at the top.
  file(GLOB children LIST_DIRECTORIES true "${path}/*")
  list(LENGTH children count)
  if(count EQUAL 1 AND NOT IS_DIRECTORY "${path}/src")
    set(path "${children}")
  endif()

  ram_source_checksum(${name} "${path}" checksum)
  if(NOT checksum STREQUAL ram_${name}_checksum)
    ram_source_error(${name} "${source} is another version or was changed: its files have the \
checksum ${checksum}, not ${ram_${name}_checksum}")
  endif()
  file(REMOVE_RECURSE "${destination}")
  file(COPY "${path}/" DESTINATION "${destination}" NO_SOURCE_PERMISSIONS PATTERN .git EXCLUDE)
  file(REMOVE_RECURSE "${scratch}")
endfunction()

# Sets `out` to the build's own copy of the source, which is made on the first run.
function(ram_source name out)
  set(folder "${PROJECT_BINARY_DIR}/third_party/${name}")
  ram_source_checksum(${name} "${folder}" checksum)
  if(NOT checksum STREQUAL ram_${name}_checksum)
    ram_copy_source(${name} "${folder}")
  endif()
  set(${out} "${folder}" PARENT_SCOPE)
endfunction()

# Sets `out` to the names of the external functions that the C files in ARGN define. The build gives
# them the prefix `ram_`: hidden visibility does not keep a static library's symbols from clashing
# with those of the program. tests/package/symbols checks that none is missed.
function(ram_external_functions out)
  set(names "")
  foreach(file IN LISTS ARGN)
    file(READ "${file}" text)
    string(REGEX MATCHALL "\n[A-Za-z][A-Za-z0-9_ *]*[(]" heads "${text}")
    list(FILTER heads EXCLUDE REGEX "^\n(static|typedef) ")
    list(TRANSFORM heads REPLACE "^.*[\n *]([A-Za-z0-9_]+) *[(]$" "\\1")
    list(REMOVE_ITEM heads __attribute__ int void)
    list(APPEND names ${heads})
  endforeach()
  list(REMOVE_DUPLICATES names)
  set(${out} ${names} PARENT_SCOPE)
endfunction()
