# The page, /metrics and the probes of real nodes. Debian's Python has Debian's parser of metrics.
if(NOT TARGET ram OR NOT RAM_TESTS)
  return()
endif()
find_program(RAM_SYSTEM_PYTHON python3 PATHS /usr/bin NO_DEFAULT_PATH REQUIRED)
foreach(part IN ITEMS web page monitoring readme)
  ram_script_test(NAME http_${part}
    COMMAND ${RAM_SYSTEM_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_${part}.py
    LABELS process TIMEOUT 300)
endforeach()
# They need Chromium, and Prometheus.
set_property(TEST http_page http_monitoring PROPERTY SKIP_REGULAR_EXPRESSION "(^|\n)SKIPPED: ")
