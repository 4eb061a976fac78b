ram_folder(
  SOURCES parser.cc reply.cc scores.cc words.cc
  TESTS args_test.cc input_test.cc parser_test.cc reply_test.cc)
