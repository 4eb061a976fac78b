ram_folder(
  SOURCES operations.cc status.cc status_report.cc
  TESTS status_report_test.cc)
