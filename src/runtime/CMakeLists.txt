# `node` on a real loop, links and clock.
ram_layer(NAME runtime
  SOURCES directory.cc listening.cc node_options.cc peer_links.cc runtime.cc runtime_log.cc
          clock_device.cc data_directory.cc watchdog_contact.cc clone_check.cc peer_routes.cc
          machine_facts.cc
  DEPENDS options node disk net tls changes channels owners store base)
ram_test(NAME runtime
  SOURCES directory_test.cc mailbox_test.cc node_options_test.cc peer_links_test.cc runtime_test.cc
          runtime_visit_test.cc peer_routes_test.cc
  DEPENDS runtime MORE_SUITES PeerLinks)
