ram_layer(NAME machine
  SOURCES attempt.cc digest.cc machine.cc parameters.cc record.cc reply_chunk.cc sessions.cc
          snapshot_codec.cc snapshot_loader.cc staging.cc tables.cc
  DEPENDS value store base
  THIRD_PARTY boost
  PRIVATE_THIRD_PARTY xxhash)

ram_test(NAME machine_attempt_test SOURCES attempt_test.cc DEPENDS machine)
ram_test(NAME machine_test SOURCES machine_test.cc DEPENDS machine)
ram_test(NAME machine_ends_test SOURCES ends_test.cc DEPENDS machine)
ram_test(NAME machine_model_test SOURCES machine_model_test.cc DEPENDS machine)
ram_test(NAME machine_parameters_test SOURCES parameters_test.cc DEPENDS machine)
ram_test(NAME machine_portions_test SOURCES portions_test.cc DEPENDS machine)
ram_test(NAME machine_record_test SOURCES record_test.cc DEPENDS machine)
ram_test(NAME machine_sessions_test SOURCES sessions_test.cc DEPENDS machine)
ram_test(NAME machine_snapshot_codec_test SOURCES snapshot_codec_test.cc DEPENDS machine)
