ram_layer(NAME lease
  SOURCES clock_watch.cc election_wait.cc follower_lease.cc grant_length.cc leader_lease.cc
  DEPENDS base)
ram_test(NAME lease SOURCES clock_watch_test.cc lease_test.cc DEPENDS lease)
