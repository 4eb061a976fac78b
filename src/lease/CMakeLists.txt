ram_layer(NAME lease
  SOURCES clock_watch.cc election_wait.cc follower_lease.cc grant_length.cc leader_lease.cc
          pause_witness.cc peer_clocks.cc
  DEPENDS base)
ram_test(NAME lease
  SOURCES clock_watch_test.cc kernel_test.cc lease_test.cc majority_wait_test.cc
          pause_witness_test.cc peer_clocks_test.cc
  DEPENDS lease)
