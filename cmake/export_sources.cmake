# Writes the verified, unchanged sources of libraft and Lua to DIR/libraft and DIR/lua:
#
#   cmake -D DESTINATION=DIR [-D RAM_DOWNLOAD_DIR=DIR] -P cmake/export_sources.cmake

cmake_minimum_required(VERSION 3.22)
if(NOT DESTINATION)
  message(FATAL_ERROR "usage: cmake -D DESTINATION=DIR -P cmake/export_sources.cmake")
endif()
cmake_path(ABSOLUTE_PATH DESTINATION)
if(NOT RAM_DOWNLOAD_DIR)
  set(RAM_DOWNLOAD_DIR "${CMAKE_CURRENT_LIST_DIR}/../build/downloads")
endif()

include("${CMAKE_CURRENT_LIST_DIR}/sources.cmake")
foreach(name IN ITEMS libraft lua)
  ram_copy_source(${name} "${DESTINATION}/${name}")
endforeach()
