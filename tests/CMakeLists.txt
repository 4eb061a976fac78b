# What crosses layers. package/ and platforms/ are steps of ./test of their own.

foreach(directory IN ITEMS api cluster cost docs queues resp http)
  add_subdirectory(${directory})
endforeach()

ram_script_test(NAME test_runner COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_runner.py
                LABELS quick)
ram_script_test(NAME test_gate COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_gate.py
                LABELS process more NEEDS)
ram_script_test(NAME test_mutants COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_mutants.py
                LABELS quick)
ram_script_test(NAME test_layout COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_layout.py
                LABELS quick)
ram_script_test(NAME test_only COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_only.py NEEDS
                LABELS process more)
ram_script_test(NAME test_build_advice NEEDS LABELS process more
                COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_build_advice.py)

# A sample of the suites on a machine of which nothing is known. No node is guarded there, so every
# read asks the leader. A sanitizer's runtime must be loaded first, which rules out the preload.
function(ram_unguarded_test name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "COMMAND;NEEDS")
  ram_script_test(NAME unguarded_${name} LABELS process more TIMEOUT 600
    NEEDS virtual_machine ${arg_NEEDS}
    COMMAND env LD_PRELOAD=$<TARGET_FILE:virtual_machine> GUEST_ROOT=/nonexistent ${arg_COMMAND})
  set_tests_properties(unguarded_${name} PROPERTIES WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
endfunction()

if(TARGET virtual_machine AND NOT RAM_SANITIZE AND NOT CMAKE_CROSSCOMPILING)
  foreach(program IN ITEMS cpp_guide cpp_recipes)
    ram_unguarded_test(${program} NEEDS ${program}_test COMMAND $<TARGET_FILE:${program}_test>)
  endforeach()
  ram_unguarded_test(examples NEEDS example_lock example_registry
    COMMAND python3 -B ${PROJECT_SOURCE_DIR}/tests/api/test_examples.py -k lock -k registry)
  ram_unguarded_test(tutorial NEEDS ram
    COMMAND python3 -B ${PROJECT_SOURCE_DIR}/tests/docs/test_tutorials.py RedisCli)
  ram_unguarded_test(three_nodes NEEDS ram
    COMMAND python3 -B ${PROJECT_SOURCE_DIR}/tests/resp/test_three_nodes.py)
  find_program(RAM_ERL erl)
  find_program(RAM_ELIXIR elixir)
  if(RAM_ERL AND RAM_ELIXIR)
    ram_unguarded_test(elixir_tutorial COMMAND beam/test/run tutorial)
    set_tests_properties(unguarded_elixir_tutorial PROPERTIES FIXTURES_REQUIRED beam)
  endif()
endif()
