# ram_nif.so. Part of ram's own build where Erlang is installed, and of beam/CMakeLists.txt.

find_program(RAM_ERL erl)
if(NOT RAM_ERL)
  return()
endif()
if(NOT EXISTS "${RAM_ERTS_INCLUDE}/erl_nif.h")
  execute_process(
    COMMAND "${RAM_ERL}" +S 1 -noshell -eval "io:put_chars(code:root_dir()), halt()."
    OUTPUT_VARIABLE erlang_root)
  set(RAM_ERTS_INCLUDE "${erlang_root}/usr/include" CACHE PATH "The folder of erl_nif.h" FORCE)
endif()

cmake_path(SET root NORMALIZE "${CMAKE_CURRENT_SOURCE_DIR}/../..")
add_library(ram_nif MODULE
  barriers.cc call.cc cluster.cc codec.cc definition.cc external.cc instance.cc key.cc
  key_decoder.cc lookups.cc module.cc reads.cc reservations.cc row.cc row_filter.cc traversals.cc
  watches.cc writes.cc)
target_include_directories(ram_nif PRIVATE "${root}" "${root}/src")
target_include_directories(ram_nif SYSTEM PRIVATE "${RAM_ERTS_INCLUDE}")
target_link_libraries(ram_nif PRIVATE ram::ram ram_flags ${CMAKE_DL_LIBS})
if(APPLE)
  # The VM supplies the enif_ functions when it loads the library.
  target_link_options(ram_nif PRIVATE LINKER:-undefined,dynamic_lookup)
else()
  # A read makes about ten short calls into the VM.
  target_compile_options(ram_nif PRIVATE -fno-plt)
  target_link_options(ram_nif PRIVATE
    "LINKER:--version-script=${CMAKE_CURRENT_SOURCE_DIR}/exports.map" LINKER:--as-needed)
  set_target_properties(ram_nif PROPERTIES BUILD_RPATH "$ORIGIN")
endif()
set_target_properties(ram_nif PROPERTIES
  PREFIX "" LIBRARY_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}"
  CXX_VISIBILITY_PRESET hidden UNITY_BUILD ${RAM_UNITY} UNITY_BUILD_BATCH_SIZE 0)
