ram_layer(NAME base
  SOURCES cgroup.cc check.cc cpu_count.cc followed_files.cc glob.cc hex.cc home_process.cc host.cc
          json_writer.cc large_pages.cc line_writer.cc log_format.cc memory_room.cc saved_text.cc
          named_thread.cc retry_policy.cc
          sized_thread.cc status.cc stderr_log.cc text.cc typed_address.cc watchdog.cc
  PRIVATE_THIRD_PARTY spdlog)
ram_test(NAME base
  SOURCES ascii_test.cc codec_test.cc cpu_count_test.cc glob_test.cc headroom_buffer_test.cc
          host_test.cc json_writer_test.cc large_pages_test.cc line_writer_test.cc
          memory_room_test.cc pieces_test.cc retry_policy_test.cc saved_text_test.cc text_test.cc
          timeouts_test.cc typed_address_test.cc
  DEPENDS base)
