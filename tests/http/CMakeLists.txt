# The page, /metrics and the probes of real nodes. Debian's Python has Debian's parser of metrics.
if(NOT TARGET ram OR NOT RAM_TESTS)
  return()
endif()
foreach(part IN ITEMS web health log_format page data monitoring readme shard_probes verdict
                      https haproxy restarted_users warnings)
  ram_script_test(NAME http_${part}
    COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_${part}.py
    LABELS process TIMEOUT 300)
endforeach()
# The build for the thread sanitizer has neither the simulator nor the programs of tests/cluster.
if(TARGET ram_sim)
  ram_script_test(NAME http_incidents
    COMMAND env RAM_STEPPED_CLOCK=$<TARGET_FILE:stepped_clock>
            python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_incidents.py
    LABELS process more TIMEOUT 300 NEEDS ram stepped_clock)
endif()
foreach(part IN ITEMS web monitoring)
  ram_script_test(NAME http_${part}_3_threads
    COMMAND env RAM_IO_THREADS=3 python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_${part}.py
    LABELS process io-threads TIMEOUT 300)
endforeach()
set_property(TEST http_data http_haproxy http_monitoring http_page http_shard_probes http_warnings
                  http_web_3_threads APPEND PROPERTY LABELS more)
set_property(TEST http_monitoring_3_threads APPEND PROPERTY LABELS long variants)
