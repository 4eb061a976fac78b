ram_folder(
  SOURCES descriptors.cc flags.cc interrupt.cc output.cc progress.cc usage_error.cc
  TESTS descriptors_test.cc)
