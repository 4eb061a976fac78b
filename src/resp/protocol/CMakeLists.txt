ram_folder(
  SOURCES parser.cc redis_string.cc reply.cc words.cc
  TESTS args_test.cc input_test.cc parser_test.cc redis_string_test.cc reply_test.cc)
