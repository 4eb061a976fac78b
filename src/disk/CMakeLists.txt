ram_layer(NAME disk
  SOURCES directory.cc format.cc loader.cc log_queue.cc log_reader.cc log_writer.cc manifest.cc
          posix_file_system.cc segment.cc snapshot_file.cc thread_jobs.cc
  DEPENDS base PRIVATE_THIRD_PARTY xxhash)
