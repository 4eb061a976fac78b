# A project that uses ram: a program, and a plug-in with its host.
#
# WAY says how it takes ram: `installed`, `fetch` (FROM a git URL) or `subdirectory` (FROM a
# folder). With SERVER it also has a program that uses ram::server.
#
# It sets no C++ standard, as ram::ram has to bring its own.

cmake_minimum_required(VERSION 3.22)
project(consumer LANGUAGES CXX)

# Sets `out` to the settings of this project that ram could change.
function(settings out)
  set(text "")
  foreach(name IN ITEMS
      CMAKE_BUILD_TYPE CMAKE_CXX_FLAGS CMAKE_CXX_FLAGS_RELEASE CMAKE_CXX_STANDARD
      CMAKE_CXX_COMPILER_LAUNCHER CMAKE_CXX_VISIBILITY_PRESET CMAKE_POSITION_INDEPENDENT_CODE
      CMAKE_UNITY_BUILD CMAKE_MODULE_PATH CMAKE_PROJECT_VERSION CMAKE_INSTALL_LIBDIR
      CMAKE_EXPORT_COMPILE_COMMANDS BUILD_SHARED_LIBS BUILD_TESTING)
    string(APPEND text "${name}=${${name}}\n")
  endforeach()
  set(${out} "${text}" PARENT_SCOPE)
endfunction()

if(SERVER)
  set(RAM_SERVER ON)
  set(components COMPONENTS server)
endif()

if(FAST_MATH)
  add_compile_options(-ffast-math)
  add_link_options(-ffast-math)
  add_executable(fast_math fast_math.cc)
  target_link_libraries(fast_math PRIVATE ram::ram)
endif()

settings(before)
if(WAY STREQUAL "fetch")
  include(FetchContent)
  FetchContent_Declare(ram GIT_REPOSITORY ${FROM} GIT_TAG main)
  FetchContent_MakeAvailable(ram)
elseif(WAY STREQUAL "subdirectory")
  add_subdirectory(${FROM} ram)
else()
  find_package(ram 0.1 REQUIRED ${components})
endif()
settings(after)
if(NOT before STREQUAL after)
  message(FATAL_ERROR "ram changed this project's settings from\n${before}to\n${after}")
endif()
# This project may want its own copy of a library that ram uses.
add_library(own_openssl INTERFACE)
add_library(OpenSSL::SSL ALIAS own_openssl)

add_executable(consumer main.cc)
target_link_libraries(consumer PRIVATE ram::ram)

if(SERVER)
  add_executable(server server.cc)
  target_link_libraries(server PRIVATE ram::server)
elseif(TARGET ram::server)
  message(FATAL_ERROR "ram::server exists, but this project has not asked for it")
endif()

add_library(plugin MODULE plugin.cc)
target_link_libraries(plugin PRIVATE ram::ram)
add_executable(plugin_host plugin_host.cc)
target_link_libraries(plugin_host PRIVATE ${CMAKE_DL_LIBS})
