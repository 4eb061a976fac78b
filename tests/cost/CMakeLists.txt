# How many instructions the hot paths take. What sanitizers add, or another compiler makes of them,
# is not what the budgets are about.
find_path(RAM_VALGRIND_INCLUDE valgrind/callgrind.h)
find_program(RAM_VALGRIND valgrind)
if(NOT RAM_TESTS OR RAM_SANITIZE OR RAM_FUZZ OR NOT RAM_VALGRIND_INCLUDE OR NOT RAM_VALGRIND)
  return()
endif()
add_executable(ram-costs costs.cc)
ram_target_basics(ram-costs)
add_dependencies(unit_tests ram-costs)
ram_link(ram-costs PRIVATE "resp;api;node;machine" "")
add_executable(ram-connection-costs connection_costs.cc)
ram_target_basics(ram-connection-costs)
add_dependencies(unit_tests ram-connection-costs)
ram_link(ram-connection-costs PRIVATE "resp;resp_fake" GTest::gtest_main)
add_executable(ram-scaling-costs scaling_costs.cc)
ram_target_basics(ram-scaling-costs)
add_dependencies(unit_tests ram-scaling-costs)
ram_link(ram-scaling-costs PRIVATE "resp;resp_fake" GTest::gtest_main)
ram_script_test(NAME scaling_costs COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_scaling.py
                LABELS quick TIMEOUT 120)
ram_script_test(NAME costs COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_costs.py
                LABELS quick TIMEOUT 120)
