ram_folder(
  SOURCES abort.cc any_member.cc follow.cc follower.cc hand_over.cc import_position.cc
          migration.cc source_fence.cc importer.cc replica_link.cc
          replication_reader.cc source_control.cc left_behind.cc successor_search.cc
  TESTS import_position_test.cc replication_reader_test.cc successor_search_test.cc)
