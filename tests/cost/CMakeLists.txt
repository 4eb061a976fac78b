if(RAM_TESTS AND CMAKE_BUILD_TYPE MATCHES "^Rel" AND NOT RAM_SANITIZE AND NOT CMAKE_CROSSCOMPILING)
  ram_script_test(NAME call_costs COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_calls.py
                  LABELS process cost)
  set_tests_properties(call_costs PROPERTIES RUN_SERIAL ON)  # busy cores change the counts
endif()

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
                LABELS quick cost TIMEOUT 120 NEEDS ram-scaling-costs)
ram_script_test(NAME costs COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_costs.py
                LABELS quick cost TIMEOUT 120
                NEEDS ram-costs ram-connection-costs ram-collection-costs)
add_executable(ram-collection-costs collection_costs.cc collection_reply_costs.cc)
ram_target_basics(ram-collection-costs)
add_dependencies(unit_tests ram-collection-costs)
ram_link(ram-collection-costs PRIVATE "resp;resp_fake;machine" GTest::gtest_main)
# Of the node it needs only the estimate.
add_executable(ram-estimate-costs estimate_costs.cc ${PROJECT_SOURCE_DIR}/src/node/memory/growth.cc
                                  ${PROJECT_SOURCE_DIR}/src/node/writes/work_estimate.cc)
ram_target_basics(ram-estimate-costs)
add_dependencies(unit_tests ram-estimate-costs)
ram_link(ram-estimate-costs PRIVATE "machine" "")
if(CMAKE_BUILD_TYPE MATCHES "^Rel")
  ram_script_test(NAME estimate_costs COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_estimates.py
                  LABELS quick cost TIMEOUT 120 NEEDS ram-estimate-costs)
endif()
