# What browsers, Prometheus and probes see.
set(page "${CMAKE_CURRENT_BINARY_DIR}/page.cc")
add_custom_command(OUTPUT "${page}"
  COMMAND "${CMAKE_COMMAND}" -D "TO=${page}" -P "${CMAKE_CURRENT_SOURCE_DIR}/join_page.cmake"
  DEPENDS join_page.cmake page.html page.css words.js chart.js page.js data.html data.css
          data.js
  VERBATIM)
ram_layer(NAME http
  SOURCES authorization.cc connection_limiter.cc data_view.cc event_log.cc metrics.cc overview.cc
          query.cc server.cc site.cc status_snapshot.cc tls_gateway.cc value_page.cc "${page}"
  DEPENDS access resp value net tls base
  PRIVATE_THIRD_PARTY libmicrohttpd)
ram_test(NAME http SOURCES site_test.cc DEPENDS http resp_fake)
