# machine.cc, tables.cc and staging*.cc must share the first unity batch, for inlining (tests/cost).
ram_layer(NAME machine
  SOURCES digest.cc machine.cc parameters.cc read_ahead.cc record.cc reply_chunk.cc sessions.cc
          staging.cc staging_apply.cc staging_pair.cc staging_series.cc tables.cc
          key_order.cc tables_ordered.cc snapshot_codec.cc snapshot_loader.cc snapshot_trees.cc
          attempt.cc dry_run.cc
          import_mode.cc shard_table.cc attempt_ranges.cc snapshot_salvage.cc no_op_check.cc
  DEPENDS value store base
  PRIVATE_THIRD_PARTY xxhash)

ram_test(NAME machine
  SOURCES attempt_test.cc expiry_test.cc machine_model_test.cc machine_test.cc parameters_test.cc
          field_ttls_test.cc level_three_test.cc level_four_test.cc level_five_test.cc
          portions_test.cc record_test.cc sessions_test.cc snapshot_codec_test.cc
          snapshot_trees_test.cc paged_strings_test.cc collections_test.cc streams_test.cc
          ordered_tables_test.cc read_ahead_test.cc level_two_test.cc short_paths_test.cc
          work_limits_test.cc shard_table_test.cc series_test.cc guarded_pops_test.cc
          no_op_check_test.cc
  DEPENDS machine
  MORE_SUITES MachineModel MachineShortPaths)
