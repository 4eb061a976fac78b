# The programs that link resp link api too; its own tests put a stand-in there (fake_node.h).
ram_layer(NAME resp
  SOURCES access_request.cc bits.cc cached_keys.cc channels.cc command_arguments.cc
          command_categories.cc command_help.cc command_stats.cc command_table.cc commands_acl.cc
          commands_bitfield.cc commands_bits.cc commands_client.cc commands_cluster.cc
          commands_config.cc commands_connection.cc commands_dump.cc commands_expiry.cc
          commands_float.cc commands_introspection.cc commands_keys.cc commands_latency.cc
          commands_lcs.cc commands_markdown.cc commands_memory.cc commands_messages.cc
          commands_object.cc commands_once.cc commands_ram.cc commands_ranges.cc commands_rename.cc
          commands_restore.cc commands_scripts.cc commands_sentinel.cc commands_server.cc
          commands_set.cc commands_slowlog.cc commands_strings.cc commands_subscriptions.cc
          commands_tracking.cc commands_transactions.cc commands_watches.cc completions.cc
          connection.cc connection_attempt.cc connection_exec.cc connection_identity.cc
          connection_replies.cc connection_requests.cc connection_scripts.cc denials.cc
          dump_stream.cc edits.cc
          end_words.cc facts.cc front.cc guard.cc health.cc key_uses.cc master_news.cc
          missing_commands.cc on_attempt.cc other_forms.cc parser.cc process_memory.cc pulse.cc
          redis_string.cc reply.cc script_commands.cc script_group.cc script_host.cc
          script_runner.cc script_sources.cc script_turns.cc script_worker.cc server.cc
          server_info.cc slow_log.cc tracking.cc transaction.cc watchers.cc words.cc
  DEPENDS access script net tls base
  PRIVATE_THIRD_PARTY liblzf)

# It has no runtime, so of the api layer only what does without.
ram_layer(NAME resp_fake
  SOURCES fake_cluster.cc fake_node.cc ${PROJECT_SOURCE_DIR}/src/api/attempt.cc
          ${PROJECT_SOURCE_DIR}/src/api/batch.cc ${PROJECT_SOURCE_DIR}/src/api/moment.cc
          ${PROJECT_SOURCE_DIR}/src/node/report/names.cc
  DEPENDS machine value store changes channels owners base
  THIRD_PARTY Threads::Threads)
set_target_properties(ram_resp_fake PROPERTIES EXCLUDE_FROM_ALL ON)

ram_test(NAME resp
  SOURCES access_test.cc channels_test.cc command_arguments_test.cc command_stats_test.cc
          command_table_test.cc commands_dump_test.cc commands_expiry_test.cc commands_lcs_test.cc
          commands_own_test.cc commands_sentinel_test.cc commands_test.cc completions_test.cc
          connection_test.cc facts_test.cc fake_cluster_test.cc input_test.cc key_events_test.cc
          parser_test.cc redis_string_test.cc rejection_log_test.cc reply_test.cc
          script_runner_test.cc script_worker_test.cc server_test.cc slow_log_test.cc
          tracking_model_test.cc tracking_test.cc transactions_test.cc watchers_test.cc
  DEPENDS resp resp_fake)

# Writes docs/commands.md; the test fails when it is stale. It calls no node: the stand-in will do.
if(RAM_TESTS)
  add_executable(ram-resp-docs resp_docs.cc)
  ram_target_basics(ram-resp-docs)
  target_link_libraries(ram-resp-docs PRIVATE ram_resp ram_resp_fake)
  add_dependencies(unit_tests ram-resp-docs)
  ram_script_test(NAME resp_docs_are_fresh LABELS quick
    COMMAND ram-resp-docs --check ${PROJECT_SOURCE_DIR}/docs/commands.md)
endif()
