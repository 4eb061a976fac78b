# Real clients and hostile ones against real nodes. Debian's Python has Debian's python3-redis.
if(NOT TARGET ram OR NOT RAM_TESTS)
  return()
endif()

# ram_resp_entry(NAME FILE [CASES ...] [ENVIRONMENT NAME=value ...] [LABELS ...] [TIMEOUT seconds])
#
# One ctest entry, resp_NAME, which runs test_FILE.py.
function(ram_resp_entry name file)
  cmake_parse_arguments(PARSE_ARGV 2 arg "" "TIMEOUT" "CASES;ENVIRONMENT;LABELS")
  ram_no_leftovers(ram_resp_entry "${arg_UNPARSED_ARGUMENTS}")
  if(NOT arg_TIMEOUT)
    set(arg_TIMEOUT 600)
  endif()
  ram_script_test(NAME resp_${name}
    COMMAND env ${arg_ENVIRONMENT} python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_${file}.py
            ${arg_CASES}
    LABELS process ${arg_LABELS} TIMEOUT ${arg_TIMEOUT})
endfunction()

# ram_resp_test(PART [FILE part] [CASES ...] [ENVIRONMENT NAME=value ...] [LABELS ...]
#               [NO_TSAN])
#
# test_PART.py, or test_FILE.py, in four variants: on memory-only and on durable nodes, with one I/O
# thread and with three. The suites take turns in the order of these calls: one variant of each runs
# in CI, and the others have the labels `long` and `variants`.
#
# The label `io-threads` selects what runs under the thread sanitizer: the memory-only variant with
# three threads. NO_TSAN is for a suite that would take too long there.
set(variant_suffixes "" _3_threads _durable _durable_3_threads)
set(variant_threads 1 3 1 3)
set(variant_durable 0 0 1 1)
set(turn 0)
function(ram_resp_test part)
  cmake_parse_arguments(PARSE_ARGV 1 arg "NO_TSAN" "FILE" "CASES;ENVIRONMENT;LABELS")
  ram_no_leftovers(ram_resp_test "${arg_UNPARSED_ARGUMENTS}")
  if(NOT arg_FILE)
    set(arg_FILE ${part})
  endif()
  foreach(variant RANGE 3)
    list(GET variant_suffixes ${variant} suffix)
    list(GET variant_threads ${variant} threads)
    list(GET variant_durable ${variant} durable)
    set(labels ${arg_LABELS})
    if(NOT variant EQUAL turn)
      list(APPEND labels long variants)
    endif()
    if(suffix STREQUAL "_3_threads" AND NOT arg_NO_TSAN)
      list(APPEND labels io-threads)
    endif()
    ram_resp_entry(${part}${suffix} ${arg_FILE} CASES ${arg_CASES} LABELS ${labels}
      ENVIRONMENT RAM_IO_THREADS=${threads} RAM_DURABLE=${durable} ${arg_ENVIRONMENT})
  endforeach()
  math(EXPR turn "(${turn} + 1) % 4")
  set(turn ${turn} PARENT_SCOPE)
endfunction()

ram_resp_test(large_results CASES Results LABELS more NO_TSAN)
ram_resp_test(every_write CASES Short LABELS more NO_TSAN)
ram_resp_test(differential CASES Differential)
ram_resp_test(redis_cluster CASES Protocol Members LABELS more)
ram_resp_test(generated CASES Generated LABELS more)
ram_resp_test(generated_newer FILE generated LABELS more ENVIRONMENT RAM_SEEDS=2
  CASES Redis8.test_all_families Redis8.test_streams Redis8.test_field_ttls Redis8.test_sorted_sets
        Redis8.test_geo Redis8.test_increx Valkey9.test_all_families Valkey9.test_streams
        Valkey9.test_field_ttls Valkey9.test_geo)
ram_resp_test(redis_cluster_failover FILE redis_cluster CASES LeaderFaults LABELS more)
ram_resp_test(shard_features CASES Split Memory LABELS more)
ram_resp_test(differential_newer FILE differential CASES Redis8 Valkey9 LABELS more)
ram_resp_test(script_numbers LABELS more)
ram_resp_test(field_expiry FILE field_ttls CASES Expiry)
ram_resp_test(field_ttls CASES Alone Redis8 Valkey9 LABELS more)
foreach(part IN ITEMS access clients import ioredis listeners migration round_trip sentinel sets
                      tracking)
  set(labels_of_${part} more)
endforeach()
foreach(part IN ITEMS access
                      lists sets clients compact_forms
                      hashes scripts deadlines events
                      round_trip transcripts import functions
                      command_cases three_nodes listeners messages
                      hyperloglog tracking migration own
                      geo monitor rdb_export watches
                      admin newer_commands stream_deletions roles
                      ioredis sentinel)
  ram_resp_test(${part} LABELS ${labels_of_${part}})
endforeach()
ram_resp_test(changes CASES Changes LABELS more)
ram_resp_entry(changes_crowd changes CASES Crowd)
ram_resp_entry(watch_command changes CASES WatchCommand Shards LABELS more)

# The label `asan-server` selects what runs against a server that is built with the address
# sanitizer.
set_property(TEST resp_scripts_3_threads resp_messages_durable_3_threads resp_tracking_3_threads
                  resp_access resp_import_durable resp_listeners_3_threads resp_lists
             APPEND PROPERTY LABELS asan-server)

ram_resp_entry(io_threads io_threads LABELS io-threads asan-server more)
ram_resp_entry(many_subscriptions many_subscriptions LABELS more)
# A source waits five seconds before each snapshot, so these are split to run side by side.
ram_resp_entry(follow follow CASES UnderWrites ImportMode)
ram_resp_entry(follow_cut_over follow CASES CutOver)
ram_resp_entry(follow_resuming follow CASES Resuming)
ram_resp_entry(follow_source follow_safety CASES EffectsOnTheSource Copy LABELS long)
ram_resp_entry(follow_states follow_safety CASES States LABELS long)
ram_resp_entry(follow_replicas follow_safety CASES Replicas LABELS long)
ram_resp_entry(follow_interrupted follow_interrupted CASES Sample)
ram_resp_entry(follow_interrupted_long follow_interrupted CASES Follow CutOver Abort LABELS long
  TIMEOUT 1800)
ram_resp_entry(follow_sentinel follow_failover CASES Sentinel)
ram_resp_entry(follow_successors follow_failover CASES Replicas LABELS long)
ram_resp_entry(follow_advice follow_failover CASES LeftBehind Advice)
ram_resp_entry(follow_stream follow_stream)
ram_resp_entry(follow_cluster follow_cluster CASES UnderWrites Refusals BesideValkey)
set_property(TEST resp_follow resp_follow_advice resp_follow_cluster resp_follow_cut_over
                  resp_follow_interrupted resp_follow_resuming resp_follow_sentinel
                  resp_follow_stream APPEND PROPERTY LABELS more)
# These mostly wait. They start first, while the linters use the cores.
set_tests_properties(resp_follow_resuming resp_follow_sentinel PROPERTIES COST 100)
ram_resp_entry(follow_cluster_long follow_cluster
  CASES Failovers RefusalsWithDefaults BesideValkeyWithDefaults LABELS long)
foreach(part IN ITEMS counters transactions)
  ram_resp_entry(${part} ${part})
endforeach()
foreach(part IN ITEMS import_status limits load_files way_back)
  ram_resp_entry(${part} ${part} LABELS more)
endforeach()

add_library(ram_step_timer MODULE EXCLUDE_FROM_ALL step_timer.cc)
target_link_libraries(ram_step_timer PRIVATE ${CMAKE_DL_LIBS})
ram_resp_entry(every_write_long every_write CASES Long LABELS long TIMEOUT 3300
  ENVIRONMENT RAM_STEP_TIMER=$<TARGET_FILE:ram_step_timer>)
# Its longest steps mostly wait for cache misses, so other tests would add to their CPU time.
set_tests_properties(resp_every_write_long PROPERTIES RUN_SERIAL ON)
set_property(TEST resp_every_write_long APPEND PROPERTY REQUIRED_FILES
             $<TARGET_FILE:ram_step_timer>)
ram_resp_entry(generated_long generated CASES Generated LABELS long TIMEOUT 3300
  ENVIRONMENT RAM_SEEDS=250)
ram_resp_entry(generated_newer_long generated CASES Redis8 Valkey9 LABELS long TIMEOUT 3300
  ENVIRONMENT RAM_SEEDS=100)
ram_resp_entry(round_trip_long round_trip ENVIRONMENT RAM_SEEDS=150 LABELS long TIMEOUT 3300)
ram_resp_entry(memory_pressure memory_pressure LABELS more
  CASES RedisPy.test_a_pipeline_that_must_wait_is_not_applied_twice)
ram_resp_entry(paused_upload memory_pressure LABELS more CASES Ioredis.test_cluster)
# The client has 10 ms to send the request behind its upload, so it must not wait for a core.
set_tests_properties(resp_paused_upload PROPERTIES RUN_SERIAL ON)
ram_resp_entry(memory_pressure_long memory_pressure LABELS long)
# Other tests would starve the clients, which then look stalled.
set_tests_properties(resp_memory_pressure_long PROPERTIES RUN_SERIAL ON)
ram_resp_entry(refused_results large_results CASES Refused)
ram_resp_entry(large_results_long large_results ENVIRONMENT RAM_MEMBERS=1000000 LABELS long)
ram_resp_entry(redis_cluster_long redis_cluster CASES SlowFaults LABELS long)
ram_resp_entry(shard_large_results shard_features CASES LargeResults LABELS long)
# The libraries have timeouts of their own, which a busy machine can exceed.
ram_resp_entry(shard_clients shard_clients LABELS long)
ram_resp_entry(ioredis_failovers_long ioredis CASES Failovers.test_failovers_in_a_row LABELS long
  TIMEOUT 3300 ENVIRONMENT RAM_FAILOVERS=1000)
ram_resp_entry(outages_long outages CASES LossOfQuorum LABELS long)
ram_resp_entry(cut_off_long outages CASES CutOff LABELS long
  ENVIRONMENT RAM_PACKET_SWITCH=$<TARGET_FILE:packet_switch>)
