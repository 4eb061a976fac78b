# Calls are inlined only within a unity batch, so keep the files of a connection together, and those
# of a pipeline. tests/cost notices if a batch ends among them.
ram_folder(
  SOURCES acl_cache.cc connection.cc connection_input.cc connection_memory.cc connection_push.cc
          direct_reads.cc execution.cc front.cc front_memory.cc login.cc node_calls.cc
          socket_buffers.cc
          pipeline.cc pipeline_replies.cc pipeline_requests.cc pipeline_transactions.cc
          pipeline_blocks.cc pipeline_groups.cc pipeline_memory.cc pipeline_shards.cc
          pipeline_tracking.cc expected_reply.cc reply_buffer.cc
          monitors.cc redirect.cc server_state.cc shard_router.cc shard_view.cc
          client_memory.cc dump_keys.cc dump_rows.cc dump_stream.cc tracking_barrier.cc
          pipeline_bursts.cc burst.cc pipeline_unconfirmed.cc
  TESTS reply_buffer_test.cc
        access_test.cc blocked_command_test.cc connection_test.cc dump_stream_test.cc
        node_calls_test.cc output_limit_test.cc server_state_test.cc
        shard_router_test.cc shared_commits_test.cc direct_reads_test.cc
        send_results_test.cc client_memory_test.cc crowd_test.cc pipeline_bursts_test.cc
        large_work_test.cc burst_test.cc pipeline_unconfirmed_test.cc pipeline_outages_test.cc
        parked_test.cc)
