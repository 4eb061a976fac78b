ram_folder(
  SOURCES client_address.cc connection.cc credentials.cc definitions.cc dial.cc failure.cc
          reply_reader.cc resp_client.cc shard_client.cc shard_walk.cc
  TESTS connection_test.cc failure_test.cc reply_reader_test.cc resp_client_test.cc)
