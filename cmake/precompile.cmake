# Makes the build fast (RAM_UNITY): the standard headers are parsed once, and the sources of a
# target are compiled in batches.
#
# Sources of one target therefore share their anonymous namespaces, and two of them cannot define
# the same name there. `./test long --only plain` compiles each file alone, which proves that it
# includes what it uses.

# A target whose only product is a precompiled header: the standard headers, and HEADERS.
function(ram_precompiled_header target)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "LINK;HEADERS")
  if(NOT RAM_UNITY)
    return()
  endif()
  file(CONFIGURE OUTPUT "${PROJECT_BINARY_DIR}/${target}.cc" CONTENT "")
  add_library(${target} OBJECT EXCLUDE_FROM_ALL "${PROJECT_BINARY_DIR}/${target}.cc")
  target_link_libraries(${target} PRIVATE ram_flags ${arg_LINK})
  target_precompile_headers(${target} PRIVATE
    <algorithm> <array> <atomic> <charconv> <chrono> <condition_variable> <cstdint> <cstring>
    <deque> <functional> <future> <map> <memory> <mutex> <optional> <set> <span> <sstream> <string>
    <string_view> <thread> <unordered_map> <unordered_set> <utility> <variant> <vector>
    ${arg_HEADERS})
endfunction()

function(ram_precompile target precompiled)
  if(RAM_UNITY)
    target_precompile_headers(${target} REUSE_FROM ${precompiled})
  endif()
endfunction()

# GCC lets a large unit grow by only 40 % through inlining, where a small file may grow freely.
# It would also collect its garbage from 128 MiB on, which every batch exceeds.
if(RAM_UNITY AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  target_compile_options(ram_flags INTERFACE --param=inline-unit-growth=100
                         --param=ggc-min-heapsize=524288)
endif()

# Larger batches instantiate the same templates less often. That saves a third of the time without
# optimisation, so test programs ask for LARGE ones, and sanitized builds get them. At -O2 it saves
# little, and small batches keep all cores busy.
function(ram_unity target)
  set(size 16)
  if(RAM_SANITIZE OR "LARGE" IN_LIST ARGN)
    set(size 48)
  endif()
  if(RAM_PREVIEW)
    set(size 0)  # the whole target
  endif()
  set_target_properties(${target} PROPERTIES UNITY_BUILD ${RAM_UNITY}
                        UNITY_BUILD_BATCH_SIZE ${size})
  ram_compile_edited_sources_alone(${target})
endfunction()

ram_precompiled_header(ram_precompiled)
