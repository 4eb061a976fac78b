foreach(folder IN ITEMS protocol rdb registry data exec stats push session blocking admin)
  add_subdirectory(${folder})
endforeach()

# The programs that link resp link api too; its own tests use testing/fake_node.h instead.
ram_layer(NAME resp
  SOURCES ${ram_folder_sources} io_thread.cc port_prober.cc server.cc
  DEPENDS access script net tls base
  PRIVATE_THIRD_PARTY liblzf)

# It has no runtime, so of the api layer only what does without.
ram_layer(NAME resp_fake
  SOURCES testing/fake_cluster.cc testing/fake_node.cc ${PROJECT_SOURCE_DIR}/src/api/attempt.cc
          ${PROJECT_SOURCE_DIR}/src/api/batch.cc ${PROJECT_SOURCE_DIR}/src/api/moment.cc
          testing/fake_blocking.cc ${PROJECT_SOURCE_DIR}/src/api/list_edits.cc
          ${PROJECT_SOURCE_DIR}/src/api/deferred_values.cc
          ${PROJECT_SOURCE_DIR}/src/api/flushed_by.cc
          ${PROJECT_SOURCE_DIR}/src/api/frozen_keys.cc
          ${PROJECT_SOURCE_DIR}/src/api/write_grouper.cc
          ${PROJECT_SOURCE_DIR}/src/api/moment_ranges.cc
          ${PROJECT_SOURCE_DIR}/src/api/staged_parts.cc
          ${PROJECT_SOURCE_DIR}/src/node/report/names.cc
          ${PROJECT_SOURCE_DIR}/src/node/report/rejections.cc
          ${PROJECT_SOURCE_DIR}/src/node/report/verdict.cc
  DEPENDS machine value store changes channels owners base
  THIRD_PARTY Threads::Threads)
set_target_properties(ram_resp_fake PROPERTIES EXCLUDE_FROM_ALL ON)

ram_test(NAME resp
  SOURCES ${ram_folder_tests} server_test.cc testing/fake_cluster_test.cc
  DEPENDS resp resp_fake
  MORE_SUITES CrowdOfSubscribers Seeds/SeededCrowd ServerTest TrackingModelTest)
if(RAM_TESTS AND RAM_JEMALLOC AND NOT RAM_SANITIZE AND NOT RAM_FUZZ)
  ram_test(NAME measured_work SOURCES session/measured_work_test.cc DEPENDS resp resp_fake)
  ram_use_jemalloc(measured_work_test)
endif()

# Writes the generated pages of docs/reference; the test fails when one is stale. It calls no node,
# so it links the fake one.
if(RAM_TESTS)
  add_executable(ram-resp-docs admin/resp_docs.cc)
  ram_target_basics(ram-resp-docs)
  target_link_libraries(ram-resp-docs PRIVATE ram_resp ram_resp_fake)
  add_dependencies(unit_tests ram-resp-docs)
  ram_script_test(NAME resp_docs_are_fresh LABELS quick NEEDS ram-resp-docs
    COMMAND ram-resp-docs --check ${PROJECT_SOURCE_DIR}/docs/reference)
endif()
