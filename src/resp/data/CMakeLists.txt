ram_folder(
  SOURCES bits.cc commands_bitfield.cc commands_bits.cc commands_expiry.cc commands_float.cc
          commands_keys.cc commands_lcs.cc commands_object.cc commands_ranges.cc commands_rename.cc
          combination.cc commands_combinations.cc commands_sets.cc commands_sorted_set_ranges.cc
          commands_sorted_sets.cc sorted_set_pops.cc
          commands_stream_groups.cc commands_stream_info.cc commands_streams.cc stream_reads.cc
          commands_import.cc result_memory.cc staged_value.cc streams.cc
          commands_field_ttls.cc
          commands_geo.cc geo.cc geo_search.cc commands_increx.cc
          commands_restore.cc commands_strings.cc commands_strings_set.cc edits.cc expiry_args.cc
          commands_lists.cc commands_lists_read.cc commands_sort.cc list_pops.cc
          collections.cc commands_hashes.cc element_replies.cc floats.cc
          commands_compare.cc commands_hyperloglog.cc commands_ordered.cc common_replies.cc
  TESTS commands_expiry_test.cc commands_lcs_test.cc floats_test.cc)
