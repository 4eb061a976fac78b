ram_layer(NAME net
  SOURCES address.cc loop_wakeup.cc clock_boot.cc dialler.cc frame.cc hello.cc inbound.cc link.cc
          listener.cc listening_socket.cc loop.cc out_queue.cc peer_security.cc resolver.cc
          local_peers.cc stranger_log.cc stream.cc text.cc timer.cc unread_buffer.cc
  DEPENDS tls base
  PRIVATE_THIRD_PARTY libuv xxhash)

ram_test(NAME net
  SOURCES address_test.cc buffers_test.cc dialler_test.cc frame_test.cc inbound_test.cc link_test.cc
          listener_test.cc loop_test.cc peer_security_test.cc stranger_log_test.cc stream_test.cc
          local_peers_test.cc loop_visit_test.cc tampering_test.cc text_test.cc timer_test.cc
  DEPENDS net TIMEOUT 300
  MORE_SUITES Seeds/Tampering StreamTest)
