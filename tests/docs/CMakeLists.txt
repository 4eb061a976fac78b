# The manual: its links lead somewhere, its C++ compiles, and its recipes work against real nodes.
if(NOT RAM_TESTS)
  return()
endif()
# Debian's Python has Debian's python3-redis.
find_program(RAM_SYSTEM_PYTHON python3 PATHS /usr/bin NO_DEFAULT_PATH REQUIRED)
ram_script_test(NAME docs_links
  COMMAND ${RAM_SYSTEM_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_links.py
  LABELS quick TIMEOUT 60)
ram_script_test(NAME docs_cpp_guide
  COMMAND ${RAM_SYSTEM_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_cpp_guide.py
          ${CMAKE_CXX_COMPILER}
  LABELS process TIMEOUT 300)
if(TARGET ram)
  ram_script_test(NAME docs_recipes
    COMMAND ${RAM_SYSTEM_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_recipes.py
    LABELS process TIMEOUT 300)
endif()
