foreach(folder IN ITEMS common client load backup follow serve admin bench watch)
  add_subdirectory(${folder})
endforeach()

# CLI11 is slow to compile. The sources that include it come first, so they share one unity batch.
set(command_lines
  admin/operations.cc admin/shard_verb.cc admin/status.cc backup/dump.cc bench/bench_verb.cc
  client/credentials.cc common/usage_error.cc load/load.cc serve/serve.cc serve/serve_flags.cc
  version.cc watch/watch_verb.cc)
list(TRANSFORM command_lines PREPEND "${CMAKE_CURRENT_SOURCE_DIR}/")
list(REMOVE_ITEM ram_folder_sources ${command_lines})

ram_layer(NAME cli
  SOURCES ${command_lines} ${ram_folder_sources}
  DEPENDS server options http resp access api tls base
  THIRD_PARTY cli11
  PRIVATE_THIRD_PARTY tomlplusplus)
ram_binary(NAME ram SOURCES main.cc DEPENDS cli)
ram_use_jemalloc(ram)
ram_lay_out(ram)
# It costs no compilation, and a build of `ram` and the library can then be installed.
add_dependencies(ram ram_server_library)
# The server without the code layout, which takes a minute. `./test --only TEST` runs this one.
if(RAM_TESTS)
  ram_binary(NAME ram_linked SOURCES main.cc DEPENDS cli)
  ram_use_jemalloc(ram_linked)
  target_link_options(ram_linked PRIVATE ${ram_test_link_options})
  set_target_properties(ram_linked PROPERTIES EXCLUDE_FROM_ALL ON OUTPUT_NAME ram
                        RUNTIME_OUTPUT_DIRECTORY "${PROJECT_BINARY_DIR}/linked")
endif()
ram_test(NAME cli
  SOURCES ${ram_folder_tests} ../tls/testing/test_certificates.cc
  DEPENDS cli THIRD_PARTY openssl)
