# Refuses, before anything is downloaded or compiled, the systems on which ram cannot work.

set(ram_supported "ram runs on 64-bit Linux with glibc (docs/operating/build.md).")
set(ram_use_container "Remedy: build and run it in a Linux container or virtual machine.")

if(APPLE)
  message(FATAL_ERROR "macOS is not supported: ${ram_supported}\n${ram_use_container}")
elseif(NOT CMAKE_SYSTEM_NAME STREQUAL "Linux")
  message(FATAL_ERROR
    "${CMAKE_SYSTEM_NAME} is not supported: ${ram_supported}\n${ram_use_container}")
endif()

include(CheckSymbolExists)
check_symbol_exists(__GLIBC__ features.h RAM_HAS_GLIBC)
if(NOT RAM_HAS_GLIBC)
  message(FATAL_ERROR "musl and other C libraries are not supported: ${ram_supported}\n"
    "Remedy: use a distribution or base image with glibc, such as Debian.")
endif()
if(NOT CMAKE_SIZEOF_VOID_P EQUAL 8)
  message(FATAL_ERROR "32-bit systems are not supported: ${ram_supported}")
endif()
