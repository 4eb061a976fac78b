ram_folder(
  SOURCES dumped_shards.cc load_copy.cc load_file.cc load_flags.cc load_outcome.cc
          load.cc load_acl_check.cc load_commands.cc load_damaged_keys.cc load_deadlines.cc
          load_feed.cc load_line.cc load_logged.cc load_losses.cc load_manifest.cc load_positions.cc
          load_redis.cc load_redis_check.cc load_redis_values.cc load_rules.cc load_shards.cc
          load_sink.cc load_source.cc load_split.cc load_survey.cc load_tables.cc load_target.cc
          load_transaction.cc load_users.cc
  TESTS dumped_shards_test.cc
        load_commands_test.cc load_damaged_keys_test.cc load_split_test.cc load_survey_test.cc)
