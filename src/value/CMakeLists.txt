ram_layer(NAME value
  SOURCES answer.cc cell.cc key.cc key_events.cc now.cc owned_rows.cc string.cc transaction_codec.cc
          list.cc set.cc sorted_set.cc
          stream.cc stream_editor.cc stream_groups.cc stream_rows.cc stream_view.cc stream_walk.cc
          editor.cc generic.cc inline_collection.cc operation_families.cc views.cc work.cc
          collection_prefetch.cc hash.cc
          hyperloglog.cc ordered_tables.cc value_condition.cc
          bits.cc paged_string.cc patch.cc transaction_reader.cc
  DEPENDS tree base
  PRIVATE_THIRD_PARTY xxhash)

ram_test(NAME value
  SOURCES answer_test.cc decimal_test.cc key_events_test.cc key_test.cc operation_table_test.cc
          list_test.cc sets_test.cc string_test.cc transaction_codec_test.cc
          editor_test.cc
  DEPENDS value)
