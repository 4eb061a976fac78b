ram_layer(NAME disk
  SOURCES directory.cc format.cc loader.cc log_queue.cc log_reader.cc log_writer.cc manifest.cc
          posix_file_system.cc scrubber.cc segment.cc snapshot_file.cc thread_jobs.cc
          read_only_file_system.cc rescue_reader.cc
  DEPENDS base PRIVATE_THIRD_PARTY xxhash)
if(RAM_PORTABLE)
  target_compile_definitions(ram_disk PRIVATE RAM_PORTABLE)
endif()
ram_test(NAME disk
  SOURCES damage_test.cc directory_test.cc real_files_test.cc upkeep_test.cc
  OPTIMISED crash_test.cc testing/simulated_file_system.cc
  DEPENDS disk
  MORE_SUITES Crashes)
