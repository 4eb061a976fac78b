ram_folder(
  SOURCES changes_call.cc
          commands_acl.cc commands_client.cc commands_cluster.cc commands_config.cc
          commands_connection.cc commands_dump.cc commands_introspection.cc commands_latency.cc
          commands_memory.cc commands_messages.cc commands_ram.cc commands_scripts.cc
          commands_sentinel.cc commands_server.cc commands_slowlog.cc commands_subscriptions.cc
          commands_tracking.cc commands_transactions.cc commands_watches.cc health.cc metrics.cc
          commands_functions.cc reference_pages.cc server_info.cc
          commands_redis_cluster.cc encoding_settings.cc error_reference.cc shard.cc topology.cc
          commands_persistence.cc commands_slot_stats.cc
  TESTS changes_call_test.cc
        commands_dump_test.cc commands_own_test.cc commands_sentinel_test.cc commands_test.cc
        commands_persistence_test.cc metrics_test.cc)
