ram_layer(NAME script
  SOURCES bit.cc block_arena.cc budget.cc cjson.cc cmsgpack.cc inside.cc interpreter.cc
          json_decoder.cc json_encoder.cc library.cc lua_hooks.cc number_argument.cc pattern.cc
          program.cc redis.cc replies.cc sandbox.cc strings.cc struct.cc tables.cc
  DEPENDS base
  PRIVATE_THIRD_PARTY ram::lua openssl xxhash)

ram_test(NAME script
  SOURCES block_arena_test.cc interpreter_test.cc libraries_test.cc limits_test.cc
  DEPENDS script THIRD_PARTY ram::lua)
