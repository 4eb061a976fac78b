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
          fallible_test.cc
  DEPENDS api TIMEOUT 120)

# One entry each: they mostly wait, so they run side by side.
foreach(example IN ITEMS lock leader registry seats rollout)
  string(REPLACE rollout feature_flags program ${example})
  ram_script_test(NAME example_processes_${example} TIMEOUT 300 NEEDS example_${program}
    COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_examples.py -k ${example})
endforeach()
