ram_folder(
  SOURCES acl_cache.cc connection.cc connection_login.cc connection_replies.cc
          connection_requests.cc dump_stream.cc front.cc
  TESTS access_test.cc connection_test.cc)
