# Real processes: tests in Python, and the programs they use.
if(NOT TARGET ram_sim OR NOT TARGET ram OR NOT RAM_TESTS)
  return()
endif()
add_executable(check_history check_history.cc ${PROJECT_SOURCE_DIR}/sim/checkers/linearizable.cc)
ram_target_basics(check_history)
ram_link(check_history PRIVATE base "")
add_executable(packet_switch packet_switch.cc)
ram_target_basics(packet_switch)
add_executable(hand_off hand_off.cc)
ram_target_basics(hand_off)
target_link_libraries(hand_off PRIVATE Threads::Threads)
add_executable(embedded_server embedded_server.cc)
target_link_libraries(embedded_server PRIVATE ram_flags ram::server)
ram_precompile(embedded_server ram_precompiled)
find_package(Python3 REQUIRED COMPONENTS Interpreter)

# ram_cluster_test(PART [LABELS ...] [TIMEOUT seconds] [ENVIRONMENT name=value ...] [FILE part]
#                  [CASES class ...] [NEEDS target ...])
#
# test_PART.py, or test_FILE.py, as the test cluster_PART. With CASES, only those classes run. NEEDS
# names the programs that it runs beside `ram` and the three small ones below.
function(ram_cluster_test part)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "FILE;TIMEOUT" "LABELS;ENVIRONMENT;CASES;NEEDS")
  if(NOT arg_FILE)
    set(arg_FILE ${part})
  endif()
  if(NOT arg_TIMEOUT)
    set(arg_TIMEOUT 600)
  endif()
  ram_script_test(NAME cluster_${part}
    COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_${arg_FILE}.py ${arg_CASES}
    LABELS process ${arg_LABELS} TIMEOUT ${arg_TIMEOUT}
    NEEDS ram check_history packet_switch hand_off ${arg_NEEDS})
  set_property(TEST cluster_${part} APPEND PROPERTY ENVIRONMENT
    "RAM_CHECK_HISTORY=$<TARGET_FILE:check_history>"
    "RAM_PACKET_SWITCH=$<TARGET_FILE:packet_switch>"
    "RAM_HAND_OFF=$<TARGET_FILE:hand_off>" ${arg_ENVIRONMENT})
endfunction()

foreach(part IN ITEMS
    misuse crowd addresses names recovery faults leaving splits hand_off
    operating signals memory output typed probe scans dump load settings bench owned
    blocking pipelines ordered streams tls systemd votes contention large_strings ways_out)
  ram_cluster_test(${part})
endforeach()
ram_cluster_test(controlled)
ram_cluster_test(starts CASES Restarts Readiness LABELS more)
ram_cluster_test(starts_long FILE starts CASES LateQuestions WaysOut SlowJoins LABELS long)
ram_cluster_test(stops CASES BesideADeadVoter LastCopy LABELS more)
ram_cluster_test(stops_long FILE stops CASES LeaveBesideADeadVoter HastyRollout SlowSuccessor
                 LABELS long)
ram_cluster_test(pair CASES Heals LABELS more)
ram_cluster_test(pair_long FILE pair CASES Heals JustAfterACrash NoProof LABELS long
                 ENVIRONMENT RAM_PAIR_ROUNDS=10)
ram_cluster_test(clones LABELS more)
ram_cluster_test(copies CASES Clone RestoredVolumes Moves LABELS more)
ram_cluster_test(copies_long FILE copies CASES CloneLong RestoredVolumesLong MovesLong LABELS long)
ram_cluster_test(training LABELS more)
ram_cluster_test(measures CASES Measures)
ram_cluster_test(ycsb FILE measures CASES Ycsb LABELS more NEEDS bench_ycsb
                 ENVIRONMENT "RAM_BENCH_YCSB=$<TARGET_FILE:bench_ycsb>")
ram_cluster_test(fleet_bench LABELS more NEEDS bench_fleet
                 ENVIRONMENT "RAM_BENCH_FLEET=$<TARGET_FILE:bench_fleet>")
ram_cluster_test(dns LABELS long)
ram_cluster_test(watchdog)
ram_cluster_test(host_flags)
ram_cluster_test(shell)
ram_cluster_test(configuring)
add_library(broken_sync MODULE broken_sync.cc)
ram_cluster_test(bad_disks NEEDS broken_sync ENVIRONMENT RAM_BROKEN_SYNC=$<TARGET_FILE:broken_sync>)
ram_cluster_test(durable_votes NEEDS broken_sync
  ENVIRONMENT RAM_BROKEN_SYNC=$<TARGET_FILE:broken_sync>)
add_library(stepped_clock MODULE stepped_clock.cc)
ram_cluster_test(clocks NEEDS stepped_clock
  ENVIRONMENT RAM_STEPPED_CLOCK=$<TARGET_FILE:stepped_clock>)
add_library(virtual_machine MODULE virtual_machine.cc)
ram_cluster_test(pauses LABELS more NEEDS virtual_machine
  ENVIRONMENT RAM_VIRTUAL_MACHINE=$<TARGET_FILE:virtual_machine>)
ram_cluster_test(guards LABELS more NEEDS virtual_machine
  ENVIRONMENT RAM_VIRTUAL_MACHINE=$<TARGET_FILE:virtual_machine>)
ram_cluster_test(faults_3_threads FILE faults
  LABELS more ENVIRONMENT RAM_IO_THREADS=3 RAM_FAULT_ROUNDS=1 RAM_STOPS=3)
foreach(part IN ITEMS blocking crowd owned tls)
  ram_cluster_test(${part}_3_threads FILE ${part} LABELS more ENVIRONMENT RAM_IO_THREADS=3)
endforeach()
ram_cluster_test(half_alive CASES Always)
ram_cluster_test(distant_node LABELS more)
ram_cluster_test(eviction)
ram_cluster_test(compaction CASES Short)
ram_cluster_test(shards)
ram_cluster_test(shard_backups)
foreach(case IN ITEMS Definitions Restores Contacts)
  ram_cluster_test(shard_tools_${case} FILE shard_tools CASES ${case})
endforeach()
ram_cluster_test(shard_contact)
ram_cluster_test(shard_moves)
ram_cluster_test(restore CASES Revisions Settings Losses FullNode)
ram_cluster_test(run)
ram_cluster_test(persistence)
ram_cluster_test(disk_recovery)
ram_cluster_test(identity)
ram_cluster_test(rollbacks LABELS more)
ram_cluster_test(dump_directory)
ram_cluster_test(flushes)
ram_cluster_test(barriers LABELS more)
add_executable(every_read every_read.cc)
target_link_libraries(every_read PRIVATE ram_flags ram::ram)
ram_precompile(every_read ram_precompiled)
set_target_properties(every_read PROPERTIES RAM_MORE ON)
ram_cluster_test(every_read CASES Redis Cpp NEEDS every_read
  ENVIRONMENT RAM_EVERY_READ=$<TARGET_FILE:every_read>)
# A VM cannot load a sanitized library.
find_program(RAM_ERL erl)
find_program(RAM_ELIXIR elixir)
if(RAM_ERL AND RAM_ELIXIR AND NOT RAM_SANITIZE)
  ram_cluster_test(every_read_erlang FILE every_read CASES Erlang LABELS more)
  set_tests_properties(cluster_every_read_erlang PROPERTIES FIXTURES_REQUIRED beam)
endif()
ram_cluster_test(disk_upkeep)
ram_cluster_test(full_disks NEEDS stepped_clock
  ENVIRONMENT RAM_STEPPED_CLOCK=$<TARGET_FILE:stepped_clock>)
ram_cluster_test(idle_disk CASES Stamps)
ram_cluster_test(idle_followers)
ram_cluster_test(idle_polls)
ram_cluster_test(stored_dumps)
ram_cluster_test(stored_directories CASES Level3 SingleNodes)
ram_cluster_test(stored_levels FILE stored_directories CASES Level4 Level5 NoSnapshot FromLevel0
                 LABELS more)
ram_cluster_test(stored_splits FILE stored_directories CASES SplitStopped SplitForked LABELS more)
ram_cluster_test(host_limits)
ram_cluster_test(light_rest CASES Short)
ram_cluster_test(light_peak CASES Large.test_unread_replies Cache.test_changing_sizes
                 Cache.test_dump LABELS long)
ram_cluster_test(light_snapshot FILE light_peak CASES Everything.test_snapshot LABELS more)
# Writers do not wait for a receiver that is silent for an election timeout, and a small log is soon
# overrun. So a receiver that other tests starve would start again and again.
set_tests_properties(cluster_light_snapshot PROPERTIES RUN_SERIAL ON)
ram_cluster_test(light_catch_up)
ram_cluster_test(slow_receiver CASES Voter LABELS more)
ram_cluster_test(slow_non_voter FILE slow_receiver CASES NonVoter LABELS long)
set_tests_properties(cluster_slow_non_voter PROPERTIES RUN_SERIAL ON)  # it measures the writes
ram_cluster_test(light_info)
ram_cluster_test(stalled_clients LABELS more)
ram_cluster_test(crowds CASES Generated Drawn Reported LABELS more)
ram_cluster_test(large_work LABELS long)
ram_cluster_test(crowds_parked FILE crowds CASES Parked LABELS long)
ram_cluster_test(crowds_long FILE crowds CASES Generated LABELS long TIMEOUT 3300
                 ENVIRONMENT RAM_CROWDS=3-100,42,1045,1047,2039,2051)
ram_cluster_test(crowds_drawn FILE crowds CASES Drawn LABELS long TIMEOUT 3300
                 ENVIRONMENT RAM_CROWDS=1-100,5016,5027,6055,7085)
ram_cluster_test(crowds_every_command FILE crowds CASES EveryCommand LABELS long TIMEOUT 3300)
# Other tests would starve the clients, which then look stalled.
set_tests_properties(cluster_crowds cluster_crowds_long cluster_crowds_drawn
                     cluster_crowds_every_command cluster_crowds_parked PROPERTIES RUN_SERIAL ON)
# Debian's Python has redis-py.
ram_script_test(NAME cluster_whole_pipelines LABELS process more TIMEOUT 600
  COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_whole_pipelines.py)
ram_script_test(NAME cluster_whole_pipelines_long LABELS process long TIMEOUT 600
  COMMAND env RAM_PIPELINE_GETS=1000000
          python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_whole_pipelines.py)
ram_cluster_test(resize LABELS more)
ram_cluster_test(shard_balance LABELS more)
ram_cluster_test(endurance LABELS long)
ram_cluster_test(embedded NEEDS embedded_server example_leader
  ENVIRONMENT RAM_EMBEDDED=$<TARGET_FILE:embedded_server>)
ram_cluster_test(advice_Encodings FILE advice CASES Encodings)
ram_cluster_test(security CASES Peers Clients)
ram_cluster_test(local_users LABELS more)
ram_cluster_test(mistakes CASES MemoryOptions Leave Stop)
foreach(case IN ITEMS Rejections Authorities Limits FullDisks SlowHandshakes)
  ram_cluster_test(advice_${case} FILE advice CASES ${case} LABELS more)
endforeach()
ram_cluster_test(released)
# These run the last release, which the steps `more` and `gate-upgrade` build first.
foreach(case IN ITEMS MemoryOnly Durable Moved Sharded)
  ram_cluster_test(upgrade_${case} FILE upgrade CASES ${case} LABELS more upgrade TIMEOUT 1800
                   NEEDS embedded_server ENVIRONMENT RAM_EMBEDDED=$<TARGET_FILE:embedded_server>)
endforeach()
foreach(case IN ITEMS RunningMembers Newcomers Frozen Partitioned)
  ram_cluster_test(upgrade_${case} FILE upgrade_old_members CASES ${case} LABELS more upgrade
                   TIMEOUT 1800)
endforeach()
ram_cluster_test(upgrade_pair FILE pair CASES WithTheRelease LABELS more upgrade TIMEOUT 1800)
# These take about ten seconds or more. `systemd` needs that package.
foreach(part IN ITEMS
    bad_disks bench blocking configuring contention controlled disk_recovery disk_upkeep dump
    durable_votes every_read flushes full_disks hand_off host_limits identity large_strings leaving
    light_catch_up light_info light_rest load measures memory mistakes misuse names
    operating owned persistence recovery restore security shard_backups shard_contact shard_moves
    shard_tools_Contacts shard_tools_Definitions shard_tools_Restores shards shell signals splits
    streams systemd tls votes watchdog)
  set_property(TEST cluster_${part} APPEND PROPERTY LABELS more)
endforeach()

# ram_long_cluster_test(PART MINUTES ...), for `./test long`; the logs have figures.
#
# MINUTES is an estimate for one core, by which ctest starts the longest first. Two run at a time,
# so keep the sum under 80: they then take about 45 minutes, and the crowds 20 more.
function(ram_long_cluster_test part minutes)
  ram_cluster_test(${part} LABELS long TIMEOUT 3300 ${ARGN})
  math(EXPR seconds "60 * ${minutes}")
  set_tests_properties(cluster_${part} PROPERTIES COST ${seconds})
endfunction()

ram_long_cluster_test(splits_long 12 FILE splits
  ENVIRONMENT RAM_SPLIT_ROUNDS=15 RAM_SPLIT_KILLS=40 RAM_SPLIT_OPERATIONS=2000
              RAM_FLAP_SECONDS=120 RAM_FLAP_LONGEST_MS=10000)
ram_long_cluster_test(shard_faults 10 ENVIRONMENT RAM_SHARD_ROUNDS=20)
ram_long_cluster_test(chaos 9 ENVIRONMENT RAM_CHAOS_ROUNDS=150)
ram_long_cluster_test(hand_off_splits 9
  ENVIRONMENT RAM_HAND_OFF_ROUNDS=15 RAM_HAND_OFFS_BETWEEN=50000 RAM_BAD_NETWORK_SECONDS=60)
ram_long_cluster_test(big_state 8 ENVIRONMENT RAM_BIG_STATE_ROUNDS=15)
ram_long_cluster_test(leaving_long 6 FILE leaving ENVIRONMENT RAM_RESTART_ROUNDS=20)
ram_long_cluster_test(hand_off_long 6 FILE hand_off
  ENVIRONMENT RAM_HAND_OFFS=5000000 RAM_HAND_OFF_ROUNDS=20 RAM_HAND_OFFS_BETWEEN=50000)
ram_long_cluster_test(sequences 5 ENVIRONMENT RAM_SEQUENCE_ROUNDS=80)
ram_long_cluster_test(compaction_long 6 FILE compaction CASES Long)
ram_long_cluster_test(light_rest_long 2 FILE light_rest CASES Long)
ram_long_cluster_test(light_peak_long 10 FILE light_peak ENVIRONMENT RAM_LIGHT_MIB=128)
ram_long_cluster_test(light_peak_512 1 FILE light_peak CASES Strings.test_snapshot
  ENVIRONMENT RAM_LIGHT_MIB=512)
ram_long_cluster_test(dead_member 5)
ram_long_cluster_test(shard_sweep 3)
ram_long_cluster_test(idle_disk_long 1 FILE idle_disk CASES Scrubs)
ram_long_cluster_test(half_alive_long 2 FILE half_alive CASES Measured)
set_tests_properties(cluster_half_alive_long PROPERTIES RUN_SERIAL ON)  # it measures pauses
