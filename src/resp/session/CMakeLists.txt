ram_folder(
  SOURCES acl_cache.cc connection.cc connection_push.cc dump_keys.cc dump_rows.cc
          direct_reads.cc
          dump_stream.cc execution.cc front.cc login.cc node_calls.cc pipeline.cc
          pipeline_replies.cc pipeline_requests.cc pipeline_transactions.cc redirect.cc
          monitors.cc server_state.cc
          pipeline_blocks.cc pipeline_groups.cc
          pipeline_shards.cc shard_router.cc shard_view.cc
          reply_buffer.cc socket_buffers.cc
          client_memory.cc connection_input.cc connection_memory.cc expected_reply.cc
          front_memory.cc pipeline_memory.cc
          pipeline_tracking.cc tracking_barrier.cc
  TESTS reply_buffer_test.cc
        access_test.cc blocked_command_test.cc connection_test.cc dump_stream_test.cc
        node_calls_test.cc output_limit_test.cc server_state_test.cc
        shard_router_test.cc shared_commits_test.cc direct_reads_test.cc
        send_results_test.cc client_memory_test.cc crowd_test.cc)
