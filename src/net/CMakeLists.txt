ram_layer(NAME net
  SOURCES address.cc bell.cc clock_boot.cc dialler.cc frame.cc hello.cc inbound.cc link.cc
          listener.cc listening_socket.cc loop.cc out_queue.cc peer_security.cc resolver.cc
          stranger_log.cc stream.cc text.cc timer.cc unread_buffer.cc
  DEPENDS tls base
  PRIVATE_THIRD_PARTY libuv)

ram_test(NAME net_timer_test SOURCES timer_test.cc DEPENDS net)
ram_test(NAME net_loop_test SOURCES loop_test.cc DEPENDS net)
ram_test(NAME net_buffers_test SOURCES buffers_test.cc DEPENDS net)
ram_test(NAME net_text_test SOURCES text_test.cc DEPENDS net)
ram_test(NAME net_address_test SOURCES address_test.cc DEPENDS net)
ram_test(NAME net_stream_test SOURCES stream_test.cc DEPENDS net)
ram_test(NAME net_dialler_test SOURCES dialler_test.cc DEPENDS net)
ram_test(NAME net_listener_test SOURCES listener_test.cc DEPENDS net)
ram_test(NAME net_stranger_log_test SOURCES stranger_log_test.cc DEPENDS net)
ram_test(NAME net_frame_test SOURCES frame_test.cc DEPENDS net)
ram_test(NAME net_inbound_test SOURCES inbound_test.cc DEPENDS net)
ram_test(NAME net_peer_security_test SOURCES peer_security_test.cc DEPENDS net)
ram_test(NAME net_tampering_test SOURCES tampering_test.cc DEPENDS net TIMEOUT 300)
ram_test(NAME net_link_test SOURCES link_test.cc DEPENDS net)
ram_fuzz(NAME frame_fuzz SOURCES ${PROJECT_SOURCE_DIR}/fuzz/frame_fuzz.cc DEPENDS net
  CORPUS ${PROJECT_SOURCE_DIR}/fuzz/corpus/frame BYTES_MAX 50000)
