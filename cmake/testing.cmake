# Declares tests: ram_test, ram_script_test and ram_fuzz.

if(RAM_TESTS)
  enable_testing()
  find_package(GTest REQUIRED)
  find_program(RAM_PYTHON python3 PATHS /usr/bin NO_DEFAULT_PATH)
  find_program(RAM_PYTHON python3 REQUIRED)
  # lld links them in half the time.
  include(CheckLinkerFlag)
  check_linker_flag(CXX -fuse-ld=lld RAM_HAS_LLD)
  set(ram_test_link_options $<$<BOOL:${RAM_HAS_LLD}>:-fuse-ld=lld>)
  # Everything that `ctest -LE process` runs.
  add_custom_target(unit_tests)
  add_custom_target(fuzz_replays)
  add_dependencies(unit_tests fuzz_replays)
  # The parts of `all` and of unit_tests that ./test and ./test quick need.
  add_custom_target(core_tests)
  add_custom_target(core_unit_tests)

  # Test code is not optimised, so that it compiles sooner. The code under test is.
  add_library(ram_test_flags INTERFACE)
  target_compile_options(ram_test_flags INTERFACE -O0 $<$<CONFIG:Release>:-g0>)
  target_compile_definitions(ram_test_flags INTERFACE RAM_SOURCE_DIR=".")
  target_link_libraries(ram_test_flags INTERFACE GTest::gtest GTest::gmock)
  ram_precompiled_header(ram_precompiled_tests LINK ram_test_flags
                         HEADERS <gmock/gmock.h> <gtest/gtest.h>)
endif()

# A race or an overflow ends the test, whatever the test makes of it.
set(ram_tsan_suppressions "${PROJECT_SOURCE_DIR}/cmake/tsan_suppressions.txt")
set(ram_sanitizer_environment
    "ASAN_OPTIONS=abort_on_error=1:detect_stack_use_after_return=1"
    "UBSAN_OPTIONS=print_stacktrace=1"
    "TSAN_OPTIONS=halt_on_error=1:second_deadlock_stack=1:suppressions=${ram_tsan_suppressions}")

# Sets `out` to the time limit of a test that asks for `seconds`, which may be empty.
function(ram_test_timeout out seconds)
  if(NOT seconds)
    set(seconds 180)  # it only ends a hang: some suites compute for a minute on shared cores
  endif()
  if(RAM_SANITIZE OR CMAKE_CROSSCOMPILING_EMULATOR)
    math(EXPR seconds "${seconds} * 15")
  endif()
  set(${out} ${seconds} PARENT_SCOPE)
endfunction()

# The further arguments are the programs that the test runs. `./test --only NAME` builds just those.
function(ram_test_properties name labels timeout)
  if(NOT labels)
    set(labels quick)
  endif()
  ram_test_timeout(timeout "${timeout}")
  set_tests_properties(${name} PROPERTIES LABELS "${labels}" TIMEOUT ${timeout})
  set_property(TEST ${name} APPEND PROPERTY ENVIRONMENT ${ram_sanitizer_environment})
  foreach(target IN LISTS ARGN)
    set_property(TEST ${name} APPEND PROPERTY REQUIRED_FILES $<TARGET_FILE:${target}>)
  endforeach()
endfunction()

# These layers start no threads. A test of theirs that does includes <thread> or <future>;
# scripts/tidy.py lets no other file of theirs do so.
set(ram_layers_without_threads tree script value machine lease consensus node options sim)

# Removes from the list named `sources_name` what cannot have threads.
function(ram_keep_tests_with_threads sources_name depends)
  list(REMOVE_ITEM depends ${ram_layers_without_threads})
  if(depends)
    return()
  endif()
  set(kept "")
  foreach(source IN LISTS ${sources_name})
    file(STRINGS "${source}" threads REGEX "^#include <(thread|future|pthread.h)>")
    if(threads)
      list(APPEND kept "${source}")
    endif()
  endforeach()
  set(${sources_name} "${kept}" PARENT_SCOPE)
endfunction()

# Adds the programs of `directory` and below to core_tests and core_unit_tests, except those that
# only `./test checks` runs.
function(ram_add_core_programs directory)
  get_target_property(units unit_tests MANUALLY_ADDED_DEPENDENCIES)
  get_directory_property(targets DIRECTORY "${directory}" BUILDSYSTEM_TARGETS)
  foreach(target IN LISTS targets)
    get_target_property(type ${target} TYPE)
    get_target_property(is_excluded ${target} EXCLUDE_FROM_ALL)
    get_target_property(is_more ${target} RAM_MORE)
    if(type MATCHES "EXECUTABLE|MODULE_LIBRARY" AND NOT is_excluded AND NOT is_more)
      add_dependencies(core_tests ${target})
      if(target IN_LIST units)
        add_dependencies(core_unit_tests ${target})
      endif()
    endif()
  endforeach()
  get_directory_property(below DIRECTORY "${directory}" SUBDIRECTORIES)
  list(REMOVE_ITEM below "${PROJECT_SOURCE_DIR}/fuzz" "${PROJECT_SOURCE_DIR}/tests/cost")
  foreach(each IN LISTS below)
    ram_add_core_programs("${each}")
  endforeach()
endfunction()

# ---- ram_test ----
#
#   ram_test(NAME store SOURCES hash_index_test.cc table_test.cc [DEPENDS store] [THIRD_PARTY x]
#            [OPTIMISED readers_test.cc] [TIMEOUT seconds] [SLOW_IF_SANITIZED] [MORE]
#            [MORE_SUITES Suite...])
#
# The GoogleTest program of a folder, <NAME>_test. Each suite is a ctest entry, <NAME>.<Suite>, with
# the label `quick`. It runs in the root of the tree (RAM_SOURCE_DIR), where it finds golden files.
# OPTIMISED names more sources, compiled like the product: those whose threads race through inline
# code, or that would run for long. With SLOW_IF_SANITIZED, a sanitized build leaves the program out
# of the target unit_tests. MORE leaves it to `./test checks`, and MORE_SUITES only those suites.
function(ram_test)
  cmake_parse_arguments(PARSE_ARGV 0 arg "SLOW_IF_SANITIZED;MORE" "NAME;TIMEOUT"
                        "SOURCES;OPTIMISED;DEPENDS;THIRD_PARTY;MORE_SUITES")
  ram_no_leftovers(ram_test "${arg_UNPARSED_ARGUMENTS}")
  if(RAM_SANITIZE MATCHES "thread")
    ram_keep_tests_with_threads(arg_SOURCES "${arg_DEPENDS}")
    ram_keep_tests_with_threads(arg_OPTIMISED "${arg_DEPENDS}")
  endif()
  if(NOT RAM_TESTS OR NOT (arg_SOURCES OR arg_OPTIMISED))
    return()
  endif()

  set(target ${arg_NAME}_test)
  set(optimised "")
  if(arg_OPTIMISED)
    add_library(${target}_optimised OBJECT ${arg_OPTIMISED})
    ram_target_basics(${target}_optimised)
    ram_unity(${target}_optimised)
    ram_link(${target}_optimised PRIVATE "${arg_DEPENDS}" "${arg_THIRD_PARTY}")
    target_link_libraries(${target}_optimised PRIVATE GTest::gmock)
    set(optimised $<TARGET_OBJECTS:${target}_optimised>)
  endif()
  # The linker keeps the first copy of an inline function, so the optimised objects come first.
  add_executable(${target} ${optimised} ${arg_SOURCES})
  ram_target_basics(${target} PRECOMPILED ram_precompiled_tests)
  ram_unity(${target} LARGE)
  ram_link(${target} PRIVATE "${arg_DEPENDS}" "${arg_THIRD_PARTY}")
  target_link_libraries(${target} PRIVATE ram_test_flags GTest::gtest_main)
  target_link_options(${target} PRIVATE ${ram_test_link_options})
  if(NOT (RAM_SANITIZE AND arg_SLOW_IF_SANITIZED))
    add_dependencies(unit_tests ${target})
  endif()

  set(labels quick)
  if(arg_MORE)
    list(APPEND labels more)
    set_target_properties(${target} PROPERTIES RAM_MORE ON)
  endif()

  # A folder can have several programs, so `./test --only` needs to know which one has a file.
  list(JOIN arg_SOURCES "\n" sources)
  list(JOIN arg_OPTIMISED "\n" optimised_sources)
  file(GENERATE OUTPUT "$<TARGET_FILE:${target}>.sources"
       CONTENT "${sources}\n${optimised_sources}\n")

  # ctest asks the program for its suites when it starts, so that none can be forgotten.
  ram_test_timeout(timeout "${arg_TIMEOUT}")
  set(script "${CMAKE_CURRENT_BINARY_DIR}/${target}_suites.cmake")
  file(GENERATE OUTPUT "${script}" CONTENT "\
set(name [[${arg_NAME}]])
set(program [[$<TARGET_FILE:${target}>]])
set(emulator [[${CMAKE_CROSSCOMPILING_EMULATOR}]])
set(timeout ${timeout})
set(labels ${labels})
set(more_suites ${arg_MORE_SUITES})
set(environment [[${ram_sanitizer_environment}]])
include([[${PROJECT_SOURCE_DIR}/cmake/add_suites.cmake]])
")
  set_property(DIRECTORY APPEND PROPERTY TEST_INCLUDE_FILES "${script}")
endfunction()

# ---- ram_script_test ----
#
#   ram_script_test(NAME resp_transcripts COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/run.py
#                   [LABELS process] [TIMEOUT seconds] [NEEDS target...])
#
# Any command as a ctest entry; `python3` is Debian's own, which has Debian's modules. RAM_BINARY,
# RAM_BUILD_DIR and RAM_SOURCE_DIR are in its environment. A test that cannot run here prints
# `SKIPPED: why`, or `SKIPPED IN PART: why` and goes on.
#
# NEEDS names the programs that it runs. Without NEEDS, a test with the label `process` needs `ram`.
# The label `cost` is for a test that measures the build: it always gets the usual unity batches and
# the code layout.
function(ram_script_test)
  cmake_parse_arguments(PARSE_ARGV 0 arg "" "NAME;TIMEOUT" "COMMAND;LABELS;NEEDS")
  ram_no_leftovers(ram_script_test "${arg_UNPARSED_ARGUMENTS}")
  if(NOT RAM_TESTS)
    return()
  endif()
  if(NOT arg_LABELS)
    set(arg_LABELS process)
  endif()
  if("process" IN_LIST arg_LABELS AND NOT "NEEDS" IN_LIST ARGN)
    set(arg_NEEDS ram)
  endif()
  list(TRANSFORM arg_COMMAND REPLACE "^python3$" "${RAM_PYTHON}")
  add_test(NAME ${arg_NAME} COMMAND ${arg_COMMAND})
  ram_test_properties(${arg_NAME} "${arg_LABELS}" "${arg_TIMEOUT}" ${arg_NEEDS})
  set_property(TEST ${arg_NAME} APPEND PROPERTY ENVIRONMENT
    "RAM_BINARY=${PROJECT_BINARY_DIR}/ram" "RAM_BUILD_DIR=${PROJECT_BINARY_DIR}"
    "RAM_SOURCE_DIR=${PROJECT_SOURCE_DIR}")
  set_property(TEST ${arg_NAME} PROPERTY SKIP_REGULAR_EXPRESSION "(^|\n)SKIPPED: ")
endfunction()

# ---- ram_fuzz ----
#
#   ram_fuzz(NAME fuzz_frame SOURCES frame_fuzz.cc [DEPENDS net] [CORPUS corpus/frame]
#            [RUNS 20000] [BYTES_MAX 4096])
#
# SOURCES define LLVMFuzzerTestOneInput. With RAM_FUZZ it is a libFuzzer program. Otherwise a small
# driver replays CORPUS and then RUNS inputs mutated from it, the same ones each time, as a ctest
# entry: so every run of CI exercises every decoder.
function(ram_fuzz)
  cmake_parse_arguments(PARSE_ARGV 0 arg "" "NAME;CORPUS;RUNS;BYTES_MAX;TIMEOUT"
                        "SOURCES;DEPENDS;THIRD_PARTY")
  ram_no_leftovers(ram_fuzz "${arg_UNPARSED_ARGUMENTS}")
  if(NOT RAM_FUZZ AND (NOT RAM_TESTS OR RAM_SANITIZE MATCHES "thread"))
    return()
  endif()
  if(NOT arg_RUNS)
    set(arg_RUNS 20000)
  endif()
  if(NOT arg_BYTES_MAX)
    set(arg_BYTES_MAX 4096)
  endif()
  set(corpus "")
  if(arg_CORPUS)
    cmake_path(ABSOLUTE_PATH arg_CORPUS OUTPUT_VARIABLE corpus)
  endif()
  if(RAM_FUZZ)
    add_executable(${arg_NAME} ${arg_SOURCES})
    target_link_options(${arg_NAME} PRIVATE -fsanitize=fuzzer)
  else()
    add_executable(${arg_NAME} ${arg_SOURCES} $<TARGET_OBJECTS:ram_fuzz_driver>)
    add_dependencies(fuzz_replays ${arg_NAME})
    target_link_options(${arg_NAME} PRIVATE ${ram_test_link_options})
    add_test(NAME ${arg_NAME}
             COMMAND ${arg_NAME} --runs ${arg_RUNS} --bytes-max ${arg_BYTES_MAX} ${corpus})
    ram_test_properties(${arg_NAME} "quick;more" "${arg_TIMEOUT}" ${arg_NAME})
  endif()
  ram_target_basics(${arg_NAME})
  ram_link(${arg_NAME} PRIVATE "${arg_DEPENDS}" "${arg_THIRD_PARTY}")
endfunction()
