# include/ram/server.h, and what it shares with `ram serve`.
ram_layer(NAME server
  SOURCES descriptors.cc io_threads.cc password_file.cc plan.cc port_check.cc server.cc service.cc
  DEPENDS options http resp access api tls base)
ram_test(NAME server
  SOURCES descriptors_test.cc io_threads_test.cc port_check_test.cc server_test.cc
  DEPENDS server)
