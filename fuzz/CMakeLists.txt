# One target per decoder. Without libFuzzer (preset fuzz) each replays its corpus and then runs
# inputs mutated from it, the same ones every time.
if(RAM_TESTS AND NOT RAM_FUZZ)
  add_library(ram_fuzz_driver OBJECT EXCLUDE_FROM_ALL ${PROJECT_SOURCE_DIR}/cmake/fuzz_driver.cc)
  ram_target_basics(ram_fuzz_driver)
endif()

# access and resp call a node, so their programs link api, too.
foreach(target IN ITEMS
    access_rules:access:api
    authorization:http:api
    collections:machine
    config:cli
    frame:net
    hyperloglog:value
    load_commands:cli
    machine_record:machine
    machine_state:machine
    message_codec:consensus
    peer_message:node
    place:changes
    rdb:resp:api
    replication:cli
    resp_parser:resp:api
    script:script
    secrets:tls
    tls_session:tls)
  string(REPLACE ":" ";" layers ${target})
  list(POP_FRONT layers name)
  ram_fuzz(NAME fuzz_${name} SOURCES ${name}_fuzz.cc DEPENDS ${layers} CORPUS corpus/${name})
endforeach()
ram_fuzz(NAME fuzz_data_directory
  SOURCES data_directory_fuzz.cc ${PROJECT_SOURCE_DIR}/src/disk/testing/simulated_file_system.cc
  DEPENDS node CORPUS corpus/data_directory)

if(TARGET fuzz_frame AND NOT RAM_FUZZ)
  add_test(NAME fuzz_frame_long_inputs
           COMMAND fuzz_frame --bytes-max 50000 ${CMAKE_CURRENT_SOURCE_DIR}/corpus/frame)
  ram_test_properties(fuzz_frame_long_inputs "quick;more" "" fuzz_frame)
endif()
