# The undefined-behaviour sanitizer looks at an object's memory through a pipe: where no file can be
# opened, as in this test, it takes every object for a bad one.
if(NOT RAM_SANITIZE MATCHES "undefined")
  set(files files_test.cc)
endif()
ram_test(NAME public_api
  SOURCES cluster_test.cc discovery_test.cc convenience_test.cc expiry_test.cc locks_test.cc
          messages_test.cc misuse_test.cc node_test.cc owners_test.cc sets_test.cc snapshots_test.cc
          lifetime_test.cc lists_test.cc ordered_tables_test.cc persistence_test.cc process_test.cc
          table_test.cc transact_test.cc watches_test.cc hashes_test.cc test_cluster.cc ${files}
          fallible_test.cc starts_test.cc
  DEPENDS api TIMEOUT 120
  MORE_SUITES Cluster ContendedTransact LockFailures LocksRetaken Starts WatchesOfNodes)

ram_test(NAME optional_headers
  SOURCES await_test.cc local_cluster_test.cc typed_table_test.cc
  DEPENDS api TIMEOUT 120 MORE)

ram_test(NAME barriers SOURCES barriers_test.cc test_cluster.cc DEPENDS api TIMEOUT 120 MORE)

ram_test(NAME ways_out SOURCES ways_out_test.cc test_cluster.cc DEPENDS api TIMEOUT 120)

# One entry each: they mostly wait, so they run side by side.
foreach(example IN ITEMS lock leader registry seats rollout)
  string(REPLACE rollout feature_flags program ${example})
  ram_script_test(NAME example_processes_${example} TIMEOUT 300 NEEDS example_${program}
    COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_examples.py -k ${example})
endforeach()

if(NOT RAM_TESTS)
  return()
endif()

set(test_interface python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_interface.py ${CMAKE_CXX_COMPILER})
ram_script_test(NAME api_interface NEEDS LABELS process more TIMEOUT 300
  COMMAND ${test_interface} ReleasedPrograms)

# The optional headers with other libraries. ram needs none of them, and other platforms lack them.
include(CheckCXXSourceCompiles)
check_cxx_source_compiles([[
  #if __has_include(<asio.hpp>) && __has_include(<boost/asio.hpp>)
  #if __has_include(<nlohmann/json.hpp>) && __has_include(<google/protobuf/message.h>)
  int main() {}
  #endif
  #endif]] RAM_HAS_OTHER_LIBRARIES)
if(RAM_HAS_OTHER_LIBRARIES AND NOT CMAKE_CROSSCOMPILING)
  pkg_check_modules(ram_pc_protobuf REQUIRED QUIET IMPORTED_TARGET protobuf)
  ram_test(NAME other_libraries SOURCES serializers_test.cc
           DEPENDS api THIRD_PARTY PkgConfig::ram_pc_protobuf MORE)
  ram_test(NAME asio SOURCES asio_test.cc co_endings_test.cc co_test.cc DEPENDS api MORE)
  # Debian 12's Asio does not detect clang's coroutines.
  target_compile_definitions(asio_test PRIVATE $<$<CXX_COMPILER_ID:Clang>:ASIO_HAS_CO_AWAIT>)
  ram_script_test(NAME api_co_endings NEEDS asio_test LABELS process long TIMEOUT 600
    COMMAND ${CMAKE_COMMAND} -E env RAM_SEEDS=300
            $<TARGET_FILE:asio_test> --gtest_filter=CoEndings.*)
  ram_test(NAME boost_asio SOURCES boost_asio_test.cc DEPENDS api MORE)
  ram_script_test(NAME api_mistakes NEEDS LABELS process more TIMEOUT 300
    COMMAND ${test_interface} Mistakes)
  ram_script_test(NAME api_other_toolchains NEEDS ram_library LABELS process long TIMEOUT 1200
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/other_toolchains ${PROJECT_BINARY_DIR})
else()
  unset(RAM_HAS_OTHER_LIBRARIES CACHE)  # to look again after they are installed
  ram_script_test(NAME api_other_libraries NEEDS LABELS process more
    COMMAND ${CMAKE_COMMAND} -E echo "SKIPPED: needs Asio, Boost, nlohmann-json and protobuf")
endif()

# The fixture, of beam/test, builds the Erlang application under the same conditions.
find_program(RAM_ESCRIPT escript)
find_program(RAM_ELIXIR elixir)
if(RAM_ESCRIPT AND RAM_ELIXIR AND NOT RAM_SANITIZE)
  add_executable(random_keys random_keys.cc)
  ram_target_basics(random_keys PRECOMPILED ram_precompiled_tests)
  target_link_libraries(random_keys PRIVATE ram_test_flags)
  ram_script_test(NAME api_keys_match_erlang NEEDS random_keys
    COMMAND ${RAM_ESCRIPT} ${CMAKE_CURRENT_SOURCE_DIR}/compare_keys.escript
            ${PROJECT_SOURCE_DIR}/build/beam/ram/ebin $<TARGET_FILE:random_keys>)
  set_tests_properties(api_keys_match_erlang PROPERTIES FIXTURES_REQUIRED beam)
endif()
