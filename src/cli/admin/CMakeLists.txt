ram_folder(
  SOURCES operations.cc status.cc status_report.cc table_sizes.cc
  TESTS status_report_test.cc)
