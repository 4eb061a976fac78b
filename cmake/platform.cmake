# Refuses, before anything is downloaded or compiled, the systems on which ram cannot work.

set(ram_supported "ram runs on 64-bit Linux (docs/operating/install.md).")
set(ram_use_container "Remedy: build and run it in a Linux container or virtual machine.")

if(CMAKE_SYSTEM_NAME STREQUAL "Darwin")
  if(RAM_SERVER)
    message(FATAL_ERROR "macOS is not supported by the server. Only the library, as part of "
      "another CMake project, and the Erlang application compile there "
      "(docs/operating/install.md).\n${ram_use_container}")
  endif()
  set(RAM_PORTABLE ON)
elseif(NOT CMAKE_SYSTEM_NAME STREQUAL "Linux")
  message(FATAL_ERROR
    "${CMAKE_SYSTEM_NAME} is not supported: ${ram_supported}\n${ram_use_container}")
endif()

if(NOT CMAKE_SIZEOF_VOID_P EQUAL 8)
  message(FATAL_ERROR "32-bit systems are not supported: ${ram_supported}")
endif()
