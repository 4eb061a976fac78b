ram_folder(
  SOURCES operations.cc status.cc status_report.cc table_sizes.cc
          shard_changes.cc shard_status.cc shard_verb.cc
  TESTS status_report_test.cc)
