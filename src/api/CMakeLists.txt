ram_layer(NAME api
  SOURCES async.cc attempt.cc batch.cc blocking.cc list.cc list_edits.cc
          lock.cc memory_limit.cc moment.cc node.cc reads.cc
          reservation.cc snapshot.cc table.cc table_expiry.cc table_update.cc transact.cc
          set.cc shard_calls.cc sorted_set.cc watch.cc
          collection.cc commit_queue.cc flushed_by.cc frozen_keys.cc detail.cc hash.cc
          moment_ranges.cc table_ranges.cc write_grouper.cc staged_parts.cc deferred_values.cc
  DEPENDS runtime options node machine value store changes channels owners base)
# Alone, its helpers have one caller each and are inlined: tests/cost, "encode a SET".
set_source_files_properties(batch.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
ram_test(NAME api SOURCES batch_test.cc call_waiter_test.cc write_grouper_test.cc DEPENDS api)
