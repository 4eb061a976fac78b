# The manual: its links lead somewhere, its C++ compiles, and its recipes and shell blocks work
# against real nodes.
if(NOT RAM_TESTS)
  return()
endif()
ram_script_test(NAME docs_links
  COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_links.py
  LABELS quick TIMEOUT 60)
ram_script_test(NAME docs_words
  COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_words.py
  LABELS quick TIMEOUT 60)
ram_script_test(NAME docs_error_codes
  COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_error_codes.py
  LABELS quick TIMEOUT 60)
ram_script_test(NAME docs_cpp_guide
  COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_cpp_guide.py
          ${CMAKE_CXX_COMPILER}
  LABELS process TIMEOUT 300 NEEDS)
ram_script_test(NAME docs_cpp_reference
  COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_cpp_reference.py
  LABELS quick TIMEOUT 60)
set(test_cpp_tutorial python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_cpp_tutorial.py)
ram_script_test(NAME docs_cpp_tutorial COMMAND ${test_cpp_tutorial} Example Installed
  LABELS process more TIMEOUT 600 NEEDS ram_library)
ram_script_test(NAME docs_cpp_tutorial_fetched COMMAND ${test_cpp_tutorial} Fetched
  LABELS process long TIMEOUT 2400 NEEDS)

# Writes the C++ blocks of a page to a header, for the page's test. No block has a backtick.
function(ram_snippets path header)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/${path})
  file(READ ${PROJECT_SOURCE_DIR}/${path} page)
  set(snippets "")
  while(page MATCHES "```cpp\n([^`]*)```(.*)")
    string(APPEND snippets "${CMAKE_MATCH_1}")
    set(page "${CMAKE_MATCH_2}")
  endwhile()
  string(REPLACE "int main()" "int first_program()" snippets "${snippets}")
  file(GENERATE OUTPUT ${header} CONTENT "${snippets}")
endfunction()

ram_snippets(docs/embedding/cpp-recipes.md cpp_recipes_snippets.h)
ram_test(NAME cpp_recipes SOURCES cpp_recipes_test.cc ../api/test_cluster.cc DEPENDS api MORE)
if(TARGET cpp_recipes_test)
  target_include_directories(cpp_recipes_test SYSTEM PRIVATE ${CMAKE_CURRENT_BINARY_DIR})
endif()

ram_snippets(docs/embedding/cpp.md cpp_guide_snippets.h)
if(TARGET ram_server)
  ram_test(NAME cpp_guide SOURCES cpp_guide_test.cc ../api/test_cluster.cc DEPENDS server MORE)
endif()
if(TARGET cpp_guide_test)
  target_include_directories(cpp_guide_test SYSTEM PRIVATE ${CMAKE_CURRENT_BINARY_DIR})
  # That sanitizer needs a free descriptor to check an object, as in ../api/files_test.cc.
  if(RAM_SANITIZE MATCHES "undefined")
    target_compile_definitions(cpp_guide_test PRIVATE RAM_NEEDS_DESCRIPTORS)
  endif()
endif()

# The C++ program of the page on fleets, with the service that tests/kubernetes gives it.
set(fleet ${PROJECT_SOURCE_DIR}/docs/embedding/fleet.md)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${fleet})
file(READ ${fleet} page)
string(REGEX MATCH "```cpp\n([^`]*)```" block "${page}")
file(GENERATE OUTPUT fleet_main.cc CONTENT "${CMAKE_MATCH_1}")
add_executable(fleet_service ${CMAKE_CURRENT_BINARY_DIR}/fleet_main.cc ../kubernetes/service.cc)
target_link_libraries(fleet_service PRIVATE ram_flags ram::ram)
ram_precompile(fleet_service ram_precompiled)
set_target_properties(fleet_service PROPERTIES RAM_MORE ON)

ram_script_test(NAME docs_marks
  COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_manual_runner.py Marks Commands
  LABELS quick TIMEOUT 60)
if(TARGET ram)
  ram_script_test(NAME docs_command_line
    COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_command_line.py
    LABELS process TIMEOUT 60)
  ram_script_test(NAME docs_tutorial
    COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_tutorials.py RedisCli Comparison
    LABELS process TIMEOUT 300)
  ram_script_test(NAME docs_transcripts
    COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_transcripts.py
    LABELS process TIMEOUT 120)
  ram_script_test(NAME docs_recipes
    COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_recipes.py
    LABELS process TIMEOUT 300)
  set(test_examples python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_client_examples.py)
  ram_script_test(NAME docs_client_examples COMMAND ${test_examples} LABELS process TIMEOUT 900)
  ram_script_test(NAME docs_client_examples_newest
    COMMAND env RAM_NEWEST=1 ${test_examples} LABELS process long TIMEOUT 1200)
  ram_script_test(NAME docs_recipes_with_reconnects
    COMMAND env RAM_RECONNECTS=1 ${test_examples} Recipes LABELS process long TIMEOUT 900)

  ram_script_test(NAME docs_sandbox
    COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_manual_runner.py Sandbox
    LABELS process TIMEOUT 300)
  # A session mostly waits, so two run at a time.
  set(test_manual python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_manual.py)
  foreach(mode IN ITEMS memory durable sharded)
    ram_script_test(NAME docs_manual_${mode}
      COMMAND ${test_manual} --jobs 2 --source none --mode ${mode} LABELS process TIMEOUT 600
      NEEDS ram example_leader)
  endforeach()
  foreach(source IN ITEMS redis7 redis8 valkey9)
    ram_script_test(NAME docs_migration_${source}
      COMMAND ${test_manual} --jobs 2 --source ${source} LABELS process TIMEOUT 600)
  endforeach()
  set_property(TEST docs_client_examples docs_manual_durable docs_manual_memory docs_manual_sharded
                    docs_migration_redis7 docs_recipes docs_sandbox APPEND PROPERTY LABELS more)
  set_property(TEST docs_migration_redis8 docs_migration_valkey9 APPEND PROPERTY LABELS long)

  # Needs the package celery, and Erlang. `./test long --only protocol` installs the first.
  find_program(RAM_ERL erl)
  if(RAM_ERL)
    set(nif ram_nif)
  endif()
  ram_script_test(NAME docs_manual_long
    COMMAND ${test_manual} --long LABELS process long TIMEOUT 3300 NEEDS ram example_leader ${nif})
  ram_script_test(NAME docs_migration_long
    COMMAND ${test_manual} --step migrated LABELS process long TIMEOUT 3300)
  set_property(TEST docs_migration_long APPEND PROPERTY ENVIRONMENT RAM_MIGRATION_KEYS=1000000)
endif()
