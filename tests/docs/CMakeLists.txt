# The manual: its links lead somewhere, its C++ compiles, and its recipes work against real nodes.
if(NOT RAM_TESTS)
  return()
endif()
ram_script_test(NAME docs_links
  COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_links.py
  LABELS quick TIMEOUT 60)
ram_script_test(NAME docs_error_codes
  COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_error_codes.py
  LABELS quick TIMEOUT 60)
ram_script_test(NAME docs_cpp_guide
  COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_cpp_guide.py
          ${CMAKE_CXX_COMPILER}
  LABELS process TIMEOUT 300)
if(TARGET ram)
  ram_script_test(NAME docs_recipes
    COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_recipes.py
    LABELS process TIMEOUT 300)
endif()
