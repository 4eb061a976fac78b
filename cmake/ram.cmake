# How a layer says what it is. Its CMakeLists.txt is a few lines:
#
#   ram_layer(NAME store SOURCES hash_index.cc table.cc DEPENDS base THIRD_PARTY xxhash)
#   ram_test(NAME store SOURCES hash_index_test.cc table_test.cc DEPENDS store)
#   ram_bench(NAME bench_reads SOURCES reads_bench.cc DEPENDS api)
#   ram_binary(NAME ram SOURCES main.cc DEPENDS cli)
#
# DEPENDS names layers (`store` is the target ram_store), THIRD_PARTY a library of
# cmake/dependencies.cmake or any CMake target. Tests: cmake/testing.cmake. Includes are written
# from src/ ("store/table.h"), from include/ ("ram/node.h") and, for what is outside src/, from the
# root of the tree ("sim/world.h").

# ---- the table of layers: who may link whom ----

set(ram_may_link_base "")
set(ram_may_link_tree base)
set(ram_may_link_store tree base)
set(ram_may_link_value tree base)
set(ram_may_link_machine value store tree base)
set(ram_may_link_changes base)
set(ram_may_link_channels base)
set(ram_may_link_owners base)
set(ram_may_link_lease base)
set(ram_may_link_consensus base)
set(ram_may_link_disk base)
set(ram_may_link_tls base)
set(ram_may_link_net tls base)
# `node` is what the simulator runs; `runtime` puts it on real sockets.
set(ram_may_link_node base tree store value machine changes channels owners lease consensus disk)
set(ram_may_link_options base)
set(ram_may_link_runtime
  options node net tls base tree store value machine changes channels owners lease consensus disk)
set(ram_may_link_api runtime options node machine value store tree changes channels owners base)
set(ram_may_link_access api tls base)
set(ram_may_link_script base)
set(ram_may_link_resp access api script net tls value tree base)
# What the tests of resp have in the place of a node.
set(ram_may_link_resp_fake machine value store tree changes channels owners base)
set(ram_may_link_http access resp api value net tls base)
set(ram_may_link_server options resp access http api tls base)
set(ram_may_link_cli server options resp access http api tls base)
set(ram_may_link_sim
  node base tree store value machine changes channels owners lease consensus disk)

# ---- what all targets share ----

# Links the layers in `depends` and the libraries in `third_party` to `target`.
function(ram_link target scope depends third_party)
  foreach(layer IN LISTS depends)
    target_link_libraries(${target} ${scope} ram_${layer})
  endforeach()
  foreach(name IN LISTS third_party)
    ram_third_party("${name}" library)
    target_link_libraries(${target} ${scope} ${library})
  endforeach()
endfunction()

# What every target of ours has: flags, include roots, a precompiled header.
function(ram_target_basics target)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "PRECOMPILED" "")
  if(NOT arg_PRECOMPILED)
    set(arg_PRECOMPILED ram_precompiled)
  endif()
  target_link_libraries(${target} PRIVATE $<BUILD_INTERFACE:ram_flags>)
  target_include_directories(${target} PUBLIC
    $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/src>
    $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include>)
  cmake_path(IS_PREFIX PROJECT_SOURCE_DIR "${CMAKE_CURRENT_SOURCE_DIR}" NORMALIZE ours)
  string(FIND "${CMAKE_CURRENT_SOURCE_DIR}" "${PROJECT_SOURCE_DIR}/src/" at)
  if(ours AND NOT at EQUAL 0)
    target_include_directories(${target} PUBLIC $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}>)
  endif()
  ram_precompile(${target} ${arg_PRECOMPILED})
endfunction()

# ---- ram_layer ----
#
#   ram_layer(NAME store SOURCES a.cc b.cc [DEPENDS base] [THIRD_PARTY xxhash]
#             [PRIVATE_THIRD_PARTY x])
#
# The static library ram_<name>. THIRD_PARTY is passed on to those who include its headers;
# PRIVATE_THIRD_PARTY (libuv, ram::libraft) is seen by its own sources alone.
function(ram_layer)
  cmake_parse_arguments(PARSE_ARGV 0 arg "" "NAME"
                        "SOURCES;DEPENDS;THIRD_PARTY;PRIVATE_THIRD_PARTY")
  ram_no_leftovers(ram_layer "${arg_UNPARSED_ARGUMENTS}")
  if(NOT DEFINED ram_may_link_${arg_NAME})
    message(FATAL_ERROR "ram_layer: '${arg_NAME}' is not in the table of layers (cmake/ram.cmake)")
  endif()
  foreach(layer IN LISTS arg_DEPENDS)
    if(NOT layer IN_LIST ram_may_link_${arg_NAME})
      message(FATAL_ERROR "ram_layer: ${arg_NAME} must not link ${layer}; it may link: "
        "${ram_may_link_${arg_NAME}} (cmake/ram.cmake)")
    endif()
  endforeach()

  set(target ram_${arg_NAME})
  if(arg_SOURCES)
    add_library(${target} STATIC ${arg_SOURCES})
    ram_target_basics(${target})
    ram_unity(${target})
    ram_link(${target} PUBLIC "${arg_DEPENDS}" "${arg_THIRD_PARTY}")
    ram_link(${target} PRIVATE "" "${arg_PRIVATE_THIRD_PARTY}")
  else()
    add_library(${target} INTERFACE)
    target_include_directories(${target} INTERFACE "${PROJECT_SOURCE_DIR}/src"
                               "${PROJECT_SOURCE_DIR}/include")
    ram_link(${target} INTERFACE "${arg_DEPENDS}" "${arg_THIRD_PARTY}")
  endif()

  set_property(GLOBAL PROPERTY RAM_THIRD_PARTY_${arg_NAME}
               ${arg_THIRD_PARTY} ${arg_PRIVATE_THIRD_PARTY})

  # It has its sources in the directory of resp, which checks the headers.
  if(NOT arg_NAME STREQUAL "resp_fake")
    file(GLOB_RECURSE headers CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/*.h")
    ram_header_check(${arg_NAME} ${headers})
  endif()
endfunction()

# ---- ram_folder ----
#
#   ram_folder(SOURCES parser.cc reply.cc [TESTS parser_test.cc])
#
# The whole CMakeLists.txt of a folder within a layer. The layer adds the folder as a subdirectory,
# and finds the files in ram_folder_sources and ram_folder_tests.
macro(ram_folder)
  cmake_parse_arguments(folder "" "" "SOURCES;TESTS" ${ARGN})
  ram_no_leftovers(ram_folder "${folder_UNPARSED_ARGUMENTS}")
  list(TRANSFORM folder_SOURCES PREPEND "${CMAKE_CURRENT_SOURCE_DIR}/")
  list(TRANSFORM folder_TESTS PREPEND "${CMAKE_CURRENT_SOURCE_DIR}/")
  set(ram_folder_sources ${ram_folder_sources} ${folder_SOURCES} PARENT_SCOPE)
  set(ram_folder_tests ${ram_folder_tests} ${folder_TESTS} PARENT_SCOPE)
endmacro()

# ---- ram_binary ----
#
#   ram_binary(NAME ram SOURCES main.cc [DEPENDS cli] [THIRD_PARTY cli11])
#
# A program that lands at the top of the build directory: build/release/<name>.
function(ram_binary)
  cmake_parse_arguments(PARSE_ARGV 0 arg "" "NAME" "SOURCES;DEPENDS;THIRD_PARTY")
  ram_no_leftovers(ram_binary "${arg_UNPARSED_ARGUMENTS}")
  add_executable(${arg_NAME} ${arg_SOURCES})
  ram_target_basics(${arg_NAME})
  ram_link(${arg_NAME} PRIVATE "${arg_DEPENDS}" "${arg_THIRD_PARTY}")
  set_target_properties(${arg_NAME} PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${PROJECT_BINARY_DIR}")
endfunction()

# ---- ram_use_jemalloc ----
#
#   ram_use_jemalloc(ram)
#
# For a program that is a node and nothing else: memory that was freed goes back to the system, and
# no free() takes long. Libraries leave the choice to who links them. Sanitizers bring their own
# allocator.
function(ram_use_jemalloc target)
  if(NOT RAM_JEMALLOC OR RAM_SANITIZE OR RAM_FUZZ)
    return()
  endif()
  pkg_check_modules(ram_pc_jemalloc QUIET IMPORTED_TARGET jemalloc)
  if(NOT ram_pc_jemalloc_FOUND)
    message(WARNING "jemalloc is not installed (Debian package: libjemalloc-dev): `${target}` will "
      "take more time and memory.\nRemedy: scripts/install_packages, or -DRAM_JEMALLOC=OFF")
    return()
  endif()
  target_link_libraries(${target} PRIVATE PkgConfig::ram_pc_jemalloc)
endfunction()

# ---- ram_bench ----
#
#   ram_bench(NAME bench_reads SOURCES reads_bench.cc [DEPENDS api] [THIRD_PARTY x])
#
# A Google Benchmark program (main linked), where the library is found. A build with tests has the
# target, but only RAM_BENCH adds it to `all`.
function(ram_bench)
  cmake_parse_arguments(PARSE_ARGV 0 arg "" "NAME" "SOURCES;DEPENDS;THIRD_PARTY")
  ram_no_leftovers(ram_bench "${arg_UNPARSED_ARGUMENTS}")
  if(NOT RAM_BENCH AND NOT RAM_TESTS)
    return()
  endif()
  find_package(benchmark QUIET)
  if(NOT benchmark_FOUND)
    return()
  endif()
  add_executable(${arg_NAME} ${arg_SOURCES})
  ram_target_basics(${arg_NAME})
  ram_link(${arg_NAME} PRIVATE "${arg_DEPENDS}" "${arg_THIRD_PARTY}")
  target_link_libraries(${arg_NAME} PRIVATE benchmark::benchmark benchmark::benchmark_main)
  if(NOT RAM_BENCH)
    set_target_properties(${arg_NAME} PROPERTIES EXCLUDE_FROM_ALL ON)
  endif()
endfunction()

# ---- ram_header_check ----
#
#   ram_header_check(store a.h b.h)
#
# Compiles each header alone, twice included, with the flags of the layer. ram_layer calls it for
# the headers of its directory. A header with a source of its name beside it stands alone already:
# it is what that source includes first, and scripts/tidy.py sees to it.
function(ram_header_check layer)
  if(NOT RAM_HEADER_CHECK OR NOT ARGN)
    return()
  endif()
  set(sources "")
  foreach(header IN LISTS ARGN)
    cmake_path(ABSOLUTE_PATH header)
    cmake_path(REPLACE_EXTENSION header LAST_ONLY ".cc" OUTPUT_VARIABLE own_source)
    if(EXISTS "${own_source}")
      continue()
    endif()
    cmake_path(RELATIVE_PATH header BASE_DIRECTORY "${PROJECT_SOURCE_DIR}" OUTPUT_VARIABLE name)
    set(source "${PROJECT_BINARY_DIR}/headers/${name}.cc")
    set(content "#include \"${header}\"\n#include \"${header}\"\n")
    set(before "")
    if(EXISTS "${source}")
      file(READ "${source}" before)
    endif()
    if(NOT before STREQUAL content)
      file(WRITE "${source}" "${content}")
    endif()
    list(APPEND sources "${source}")
  endforeach()
  if(NOT sources)
    return()
  endif()
  add_library(ram_${layer}_headers OBJECT ${sources})
  target_compile_options(ram_${layer}_headers PRIVATE -O0 -g0)
  ram_target_basics(ram_${layer}_headers)
  if(TARGET ram_${layer})
    # The layer's flags, without waiting for its library.
    foreach(property IN ITEMS INCLUDE_DIRECTORIES COMPILE_DEFINITIONS)
      set_property(TARGET ram_${layer}_headers APPEND PROPERTY ${property}
                   $<TARGET_PROPERTY:ram_${layer},INTERFACE_${property}>)
    endforeach()
  endif()
endfunction()

function(ram_no_leftovers function leftovers)
  if(leftovers)
    message(FATAL_ERROR "${function}: unknown arguments: ${leftovers}")
  endif()
endfunction()
