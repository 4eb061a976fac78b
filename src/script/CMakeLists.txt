ram_layer(NAME script
  SOURCES bit.cc budget.cc cjson.cc cmsgpack.cc inside.cc interpreter.cc json_decoder.cc
          json_encoder.cc pattern.cc program.cc redis.cc replies.cc sandbox.cc strings.cc struct.cc
          tables.cc
  DEPENDS base
  PRIVATE_THIRD_PARTY lua openssl)

foreach(test IN ITEMS interpreter libraries limits)
  ram_test(NAME script_${test}_test SOURCES ${test}_test.cc DEPENDS script THIRD_PARTY lua)
endforeach()
