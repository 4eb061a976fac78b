ram_layer(NAME base
  SOURCES check.cc followed_files.cc glob.cc hex.cc home_process.cc host.cc large_pages.cc
          line_writer.cc memory_room.cc saved_text.cc status.cc stderr_log.cc text.cc
          typed_address.cc
  PRIVATE_THIRD_PARTY spdlog)
ram_test(NAME base_ascii_test SOURCES ascii_test.cc DEPENDS base)
ram_test(NAME base_glob_test SOURCES glob_test.cc DEPENDS base)
ram_test(NAME base_host_test SOURCES host_test.cc DEPENDS base)
ram_test(NAME base_codec_test SOURCES codec_test.cc DEPENDS base)
ram_test(NAME base_saved_text_test SOURCES saved_text_test.cc DEPENDS base)
ram_test(NAME base_text_test SOURCES text_test.cc DEPENDS base)
ram_test(NAME base_typed_address_test SOURCES typed_address_test.cc DEPENDS base)
ram_test(NAME base_large_pages_test SOURCES large_pages_test.cc DEPENDS base)
ram_test(NAME base_line_writer_test SOURCES line_writer_test.cc DEPENDS base)
ram_test(NAME base_memory_room_test SOURCES memory_room_test.cc DEPENDS base)
ram_test(NAME base_parcel_test SOURCES parcel_test.cc DEPENDS base)
ram_test(NAME base_pieces_test SOURCES pieces_test.cc DEPENDS base)
