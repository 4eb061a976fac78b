ram_folder(
  SOURCES acl_cache.cc connection.cc connection_login.cc connection_push.cc connection_replies.cc
          connection_requests.cc connection_transactions.cc dump_stream.cc execution.cc front.cc
  TESTS access_test.cc blocked_command_test.cc connection_test.cc output_limit_test.cc)
