ram_folder(
  SOURCES parser.cc reply.cc scores.cc shard_messages.cc words.cc
  TESTS args_test.cc input_test.cc parser_test.cc reply_test.cc)
