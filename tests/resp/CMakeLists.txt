# Real clients and hostile ones against real nodes. Debian's Python has Debian's python3-redis.
if(NOT TARGET ram OR NOT RAM_TESTS)
  return()
endif()

# ram_resp_test(PART [FILE part] [LABELS ...] [CASES ...])
#
# test_PART.py, or test_FILE.py, with one I/O thread and with three. The label `io-threads` marks
# what `./test checks` also runs under the thread sanitizer.
function(ram_resp_test part)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "FILE" "LABELS;CASES")
  if(NOT arg_FILE)
    set(arg_FILE ${part})
  endif()
  set(command python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_${arg_FILE}.py ${arg_CASES})
  ram_script_test(NAME resp_${part} COMMAND env RAM_IO_THREADS=1 ${command}
    LABELS process ${arg_LABELS} TIMEOUT 300)
  ram_script_test(NAME resp_${part}_3_threads COMMAND env RAM_IO_THREADS=3 ${command}
    LABELS process io-threads ${arg_LABELS} TIMEOUT 300)
endfunction()

foreach(part IN ITEMS access transcripts clients deadlines events import ioredis hashes
                      listeners messages migration own scripts sentinel sets three_nodes tracking
                      lists watches functions hyperloglog newer_commands admin roles)
  ram_resp_test(${part})
endforeach()
ram_resp_test(differential CASES Differential)
ram_resp_test(generated CASES Generated)
ram_resp_test(monitor)
ram_resp_test(redis_cluster CASES Protocol Members)
ram_resp_test(redis_cluster_failover FILE redis_cluster CASES LeaderFaults)
ram_resp_test(redis_cluster_long FILE redis_cluster CASES SlowFaults LABELS long)
ram_resp_test(shard_features CASES Split Memory)
ram_resp_test(shard_large_results FILE shard_features CASES LargeResults LABELS long)
# The libraries have timeouts of their own, which a busy machine can exceed.
ram_script_test(NAME resp_shard_clients
  COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_shard_clients.py
  LABELS process long TIMEOUT 600)
set(every_write ${RAM_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_every_write.py)
set(large_results ${RAM_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_large_results.py)
ram_script_test(NAME resp_every_write COMMAND ${every_write} Short TIMEOUT 300)
ram_script_test(NAME resp_large_results COMMAND ${large_results} Results TIMEOUT 300)
add_library(ram_step_timer MODULE EXCLUDE_FROM_ALL step_timer.cc)
target_link_libraries(ram_step_timer PRIVATE ${CMAKE_DL_LIBS})
ram_script_test(NAME resp_every_write_long
  COMMAND env RAM_STEP_TIMER=$<TARGET_FILE:ram_step_timer> ${every_write} Long
  LABELS process long TIMEOUT 3300)
ram_script_test(NAME resp_large_results_long COMMAND env RAM_MEMBERS=1000000 ${large_results}
  LABELS process long TIMEOUT 600)
ram_script_test(NAME resp_io_threads
  COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_io_threads.py
  LABELS process io-threads TIMEOUT 300)
ram_script_test(NAME resp_follow
  COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_follow.py
  LABELS process TIMEOUT 900)
ram_script_test(NAME resp_load_files
  COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_load_files.py
  LABELS process TIMEOUT 600)
ram_script_test(NAME resp_generated_long
  COMMAND env RAM_SEEDS=1000 ${RAM_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_generated.py
          Generated
  LABELS process long TIMEOUT 3300)

ram_script_test(NAME resp_differential_newer
  COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_differential.py Redis8 Valkey9
  LABELS process TIMEOUT 600)
ram_script_test(NAME resp_generated_newer
  COMMAND env RAM_SEEDS=2 RAM_IO_THREADS=3 ${RAM_PYTHON} -B
          ${CMAKE_CURRENT_SOURCE_DIR}/test_generated.py Redis8.test_all_families Redis8.test_streams
          Redis8.test_field_ttls Valkey9.test_field_ttls
          Redis8.test_sorted_sets Valkey9.test_all_families Valkey9.test_streams
          Redis8.test_geo Redis8.test_increx Valkey9.test_geo
  LABELS process TIMEOUT 600)
ram_script_test(NAME resp_generated_newer_long
  COMMAND env RAM_SEEDS=100 ${RAM_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_generated.py
          Redis8 Valkey9
  LABELS process long TIMEOUT 3300)

ram_resp_test(field_expiry FILE field_ttls CASES Expiry)
ram_script_test(NAME resp_field_ttls
  COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_field_ttls.py Alone Redis8 Valkey9
  LABELS process TIMEOUT 600)
foreach(part IN ITEMS command_cases compact_forms geo rdb_export stream_deletions)
  ram_script_test(NAME resp_${part}
    COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_${part}.py LABELS process TIMEOUT 600)
endforeach()

ram_script_test(NAME resp_round_trip
  COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_round_trip.py
  LABELS process TIMEOUT 300)
ram_script_test(NAME resp_round_trip_long
  COMMAND env RAM_SEEDS=200 ${RAM_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_round_trip.py
  LABELS process long TIMEOUT 3300)
