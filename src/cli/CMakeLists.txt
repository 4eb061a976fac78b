ram_layer(NAME cli
  SOURCES allocator.cc bench/bench.cc bench/bench_report.cc bench/crew.cc bench/histogram.cc
          bench/popularity.cc bench/reply_reader.cc bench/server_usage.cc bench/workload.cc
          bench_verb.cc client_address.cc config_file.cc connection.cc credentials.cc departure.cc
          descriptors.cc dial.cc dump.cc dump_founding.cc environment.cc flags.cc live_options.cc
          load.cc load_advice.cc load_commands.cc load_deadlines.cc load_redis.cc
          load_redis_check.cc load_survey.cc load_tables.cc load_target.cc load_transaction.cc
          load_users.cc log_lines.cc machine_share.cc misuse.cc operations.cc output.cc
          password_file.cc port_check.cc progress.cc resp_client.cc resp_reader.cc serve.cc
          serve_flags.cc status.cc status_report.cc stop_signals.cc stop_wish.cc told_options.cc
          version.cc
  DEPENDS options http resp access api tls base
  THIRD_PARTY cli11
  PRIVATE_THIRD_PARTY tomlplusplus)
ram_binary(NAME ram SOURCES main.cc DEPENDS cli)
ram_use_jemalloc(ram)
ram_test(NAME cli
  SOURCES bench/histogram_test.cc bench/popularity_test.cc bench/reply_reader_test.cc
          bench/workload_test.cc config_file_test.cc connection_test.cc descriptors_test.cc
          dump_founding_test.cc environment_test.cc live_options_test.cc load_commands_test.cc
          load_survey_test.cc port_check_test.cc resp_client_test.cc status_report_test.cc
          ../tls/test_certificates.cc
  DEPENDS cli THIRD_PARTY openssl)
