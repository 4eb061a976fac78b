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
