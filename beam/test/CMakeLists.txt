# The Erlang and Elixir application. Build the targets ram and ram_nif before these tests.

# A VM cannot load a sanitized library.
if(NOT RAM_TESTS OR RAM_SANITIZE)
  return()
endif()
find_program(RAM_ERL erl)
find_program(RAM_ELIXIR elixir)
if(NOT RAM_ERL OR NOT RAM_ELIXIR)
  ram_script_test(NAME beam_build NEEDS
    COMMAND ${CMAKE_COMMAND} -E echo "SKIPPED: needs Erlang and Elixir")
  return()
endif()

ram_script_test(NAME beam_build TIMEOUT 600 NEEDS ram_nif
  COMMAND ${PROJECT_SOURCE_DIR}/beam/build --from ${PROJECT_BINARY_DIR})
set_tests_properties(beam_build PROPERTIES FIXTURES_SETUP beam COST 1000)

file(GLOB suites CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *_SUITE.erl)
list(TRANSFORM suites REPLACE "[.]erl$" "")
set(needs_of_ram_cluster_SUITE ram broken_sync)
set(needs_of_ram_ets_cluster_SUITE ram)
set(needs_of_ram_fleet_SUITE ram)
set(labels_of_dialyzer more)
set(labels_of_ram_SUITE more)
foreach(suite IN ITEMS applications backlog barriers cluster codec deploy ets_cluster faults fleet)
  set(labels_of_ram_${suite}_SUITE more)
endforeach()
set(labels_of_ram_copies_SUITE long)
set(labels_of_ram_ets_history_SUITE more)
set(labels_of_ram_ets_index_history_SUITE long)
set(labels_of_ram_ets_index_SUITE more)
set(labels_of_ram_ets_late_index_SUITE more)
set(labels_of_ram_ets_reads_SUITE more)
set(labels_of_ram_history_SUITE long)
set(labels_of_ram_large_values_SUITE more)
set(labels_of_ram_life_SUITE long)
set(labels_of_ram_outage_SUITE long)
set(labels_of_ram_porting_SUITE more)
set(labels_of_ram_round_trips_SUITE more)
set(labels_of_ram_sessions_SUITE more)
set(labels_of_ram_starts_SUITE more)
foreach(part IN ITEMS dialyzer elixir tutorial ${suites})
  ram_script_test(NAME beam_${part} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run ${part} TIMEOUT 600
                  LABELS process ${labels_of_${part}} NEEDS ${needs_of_${part}})
  set_tests_properties(beam_${part} PROPERTIES FIXTURES_REQUIRED beam)
endforeach()
# Its 3,000 callers need half a second of CPU time within one default timeout.
set_tests_properties(beam_ram_large_values_SUITE PROPERTIES RUN_SERIAL ON)
set_property(TEST beam_ram_cluster_SUITE APPEND PROPERTY
  ENVIRONMENT RAM_BROKEN_SYNC=$<TARGET_FILE:broken_sync>)

ram_script_test(NAME beam_bugs LABELS process long TIMEOUT 1800 NEEDS
  COMMAND python3 ${PROJECT_SOURCE_DIR}/sim/mutants/check_beam.py)
set_tests_properties(beam_bugs PROPERTIES FIXTURES_REQUIRED beam)

foreach(part IN ITEMS deploy outage sessions)
  ram_script_test(NAME beam_${part}_long LABELS process long TIMEOUT 1800 NEEDS
    COMMAND ${CMAKE_COMMAND} -E env RAM_LONG=1 ${CMAKE_CURRENT_SOURCE_DIR}/run ram_${part}_SUITE)
  set_tests_properties(beam_${part}_long PROPERTIES FIXTURES_REQUIRED beam COST 500)
endforeach()
