# trees.cc must share the first unity batch with blocks.cc and store.cc, for inlining (tests/cost).
ram_layer(NAME store
  SOURCES blocks.cc entry.cc epoch.cc frozen_view.cc hash.cc hash_index.cc hash_index_read.cc
          limbo.cc slabs.cc store.cc store_expiry.cc store_slot.cc store_tables.cc trees.cc
          store_field_expiry.cc
          table_directory.cc store_sweep.cc upkeep.cc key_usage.cc compaction.cc
          compaction_ceiling.cc
  DEPENDS tree base
  PRIVATE_THIRD_PARTY xxhash)
if(RAM_TEST_SWITCHES)  # else readers and the writer have no places to step in
  set(steps store_step_test.cc)
endif()
ram_test(NAME store
  SOURCES limbo_test.cc same_bytes_test.cc slabs_test.cc store_expiry_test.cc store_model_test.cc
          store_tables_test.cc store_test.cc time_estimate_test.cc ${steps}
  OPTIMISED epoch_test.cc store_readers_test.cc trees_test.cc key_usage_test.cc compaction_test.cc
            compaction_ceiling_test.cc
  DEPENDS store
  MORE_SUITES StoreModel)
