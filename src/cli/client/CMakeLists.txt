ram_folder(
  SOURCES client_address.cc connection.cc credentials.cc dial.cc resp_client.cc resp_reader.cc
  TESTS connection_test.cc resp_client_test.cc)
