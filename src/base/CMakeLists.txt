set(platform_sources platform_linux.cc platform_sock_diag.cc watchdog.cc)
set(portable_sources platform_portable.cc watchdog_portable.cc)
if(RAM_PORTABLE)
  set(platform_sources ${portable_sources})
elseif(RAM_TESTS)
  # Not linked: this only keeps the fallbacks compiling.
  add_library(ram_portable OBJECT ${portable_sources})
  ram_target_basics(ram_portable)
endif()

ram_layer(NAME base
  SOURCES cgroup.cc check.cc cpu_count.cc followed_files.cc glob.cc hex.cc home_process.cc host.cc
          json_writer.cc large_pages.cc line_writer.cc log_format.cc memory_room.cc saved_text.cc
          named_thread.cc own_descriptors.cc platform.cc retry_policy.cc hash_slot.cc shard_rows.cc
          sized_thread.cc status.cc stderr_log.cc text.cc typed_address.cc ${platform_sources}
          long_hash.cc long_hash_avx2.cc memory_shares.cc revision_floor.cc
  PRIVATE_THIRD_PARTY xxhash)
set_source_files_properties(long_hash.cc long_hash_avx2.cc PROPERTIES
                            SKIP_UNITY_BUILD_INCLUSION ON SKIP_PRECOMPILE_HEADERS ON)
if(CMAKE_SYSTEM_PROCESSOR MATCHES "^(x86_64|amd64)$")
  set_source_files_properties(long_hash_avx2.cc PROPERTIES COMPILE_OPTIONS -mavx2)
endif()
ram_test(NAME base
  SOURCES ascii_test.cc codec_test.cc cpu_count_test.cc glob_test.cc headroom_buffer_test.cc
          host_test.cc json_writer_test.cc large_pages_test.cc line_writer_test.cc
          memory_room_test.cc pieces_test.cc retry_policy_test.cc saved_text_test.cc text_test.cc
          named_thread_test.cc platform_test.cc timeouts_test.cc typed_address_test.cc
          fields_test.cc long_hash_test.cc memory_shares_test.cc revision_floor_test.cc
          log_format_test.cc
  DEPENDS base THIRD_PARTY xxhash)
