# Included by ctest: adds a test for each suite of a GoogleTest program. ram_test() sets `name`,
# `program`, `emulator`, `timeout`, `labels`, `more_suites` and `environment`.

execute_process(COMMAND ${emulator} "${program}" --gtest_list_tests
                OUTPUT_VARIABLE listing RESULT_VARIABLE result ERROR_QUIET)
string(REGEX MATCHALL "\n[A-Za-z0-9_/]+[.]" suites "\n${listing}")
if(NOT result EQUAL 0 OR NOT suites)
  # Not built, or broken: a test that fails.
  add_test(${name}.not_built ${emulator} "${program}" --gtest_list_tests)
  set_tests_properties(${name}.not_built PROPERTIES LABELS "${labels}" FAIL_REGULAR_EXPRESSION ".*"
                       REQUIRED_FILES "${program}")
  return()
endif()

foreach(suite IN LISTS suites)
  string(REGEX REPLACE "[\n.]" "" suite "${suite}")
  set(own_labels ${labels})
  list(FIND more_suites ${suite} place)
  if(place GREATER -1)
    list(APPEND own_labels more)
  endif()
  add_test(${name}.${suite} ${emulator} "${program}" --gtest_brief=1 "--gtest_filter=${suite}.*")
  set_tests_properties(${name}.${suite} PROPERTIES
                       LABELS "${own_labels}" TIMEOUT ${timeout} ENVIRONMENT "${environment}"
                       REQUIRED_FILES "${program}" WORKING_DIRECTORY "${CMAKE_CURRENT_LIST_DIR}/..")
endforeach()
