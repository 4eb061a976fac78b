ram_folder(
  SOURCES cluster_nodes.cc flags.cc interrupt.cc output.cc progress.cc usage_error.cc
  TESTS cluster_nodes_test.cc)
