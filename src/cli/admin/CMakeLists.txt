ram_folder(
  SOURCES command_reach.cc operations.cc status.cc status_report.cc table_sizes.cc
          shard_attempts.cc shard_changes.cc shard_definitions.cc shard_each.cc shard_repair.cc
          shard_restore.cc shard_status.cc shard_verb.cc slot_keys.cc
          leader_plan.cc shard_balance.cc
  TESTS leader_plan_test.cc status_report_test.cc)
