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
set(parts_with_a_server ram_cluster_SUITE ram_ets_cluster_SUITE)
foreach(part IN ITEMS dialyzer elixir tutorial ${suites})
  set(server "")
  if(part IN_LIST parts_with_a_server)
    set(server ram)
  endif()
  ram_script_test(NAME beam_${part} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run ${part} TIMEOUT 600
                  NEEDS ${server})
  set_tests_properties(beam_${part} PROPERTIES FIXTURES_REQUIRED beam)
endforeach()

ram_script_test(NAME beam_deploy_long LABELS process long TIMEOUT 1800 NEEDS
  COMMAND ${CMAKE_COMMAND} -E env RAM_LONG=1 ${CMAKE_CURRENT_SOURCE_DIR}/run ram_deploy_SUITE)
set_tests_properties(beam_deploy_long PROPERTIES FIXTURES_REQUIRED beam)
