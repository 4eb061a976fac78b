ram_layer(NAME store
  SOURCES blocks.cc entry.cc epoch.cc frozen_view.cc hash.cc hash_index.cc hash_index_read.cc
          limbo.cc slabs.cc store.cc store_ends.cc store_slot.cc store_tables.cc table_directory.cc
          upkeep.cc
  DEPENDS base
  PRIVATE_THIRD_PARTY xxhash)
ram_test(NAME store_epoch_test SOURCES epoch_test.cc DEPENDS store)
ram_test(NAME store_limbo_test SOURCES limbo_test.cc DEPENDS store)
ram_test(NAME store_same_bytes_test SOURCES same_bytes_test.cc DEPENDS store)
ram_test(NAME store_slabs_test SOURCES slabs_test.cc DEPENDS store)
ram_test(NAME store_test SOURCES store_test.cc DEPENDS store)
ram_test(NAME store_model_test SOURCES store_model_test.cc DEPENDS store)
ram_test(NAME store_readers_test SOURCES store_readers_test.cc DEPENDS store)
if(RAM_TEST_SWITCHES)  # else readers and the writer have no places to step in
  ram_test(NAME store_step_test SOURCES store_step_test.cc DEPENDS store)
endif()
ram_test(NAME store_tables_test SOURCES store_tables_test.cc DEPENDS store)
ram_test(NAME store_ends_test SOURCES store_ends_test.cc DEPENDS store)
