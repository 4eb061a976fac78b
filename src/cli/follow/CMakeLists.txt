ram_folder(
  SOURCES any_member.cc follow.cc follower.cc import_position.cc importer.cc replica_link.cc
          replication_reader.cc source_control.cc
  TESTS replication_reader_test.cc)
