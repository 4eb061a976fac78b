ram_folder(
  SOURCES allocator.cc bootstrap_file.cc bootstrap_sink.cc config_file.cc dump_bootstrap.cc
          environment.cc leave_requests.cc live_options.cc log_lines.cc machine_limits.cc
          option_sources.cc purger.cc serve.cc serve_flags.cc stop_signals.cc systemd.cc
  TESTS config_file_test.cc dump_bootstrap_test.cc environment_test.cc live_options_test.cc
        room_watch_test.cc)
