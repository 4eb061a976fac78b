# The NIF as beam/build makes it for mix and rebar3: with the library, and without the server.

cmake_minimum_required(VERSION 3.25)
project(ram_nif LANGUAGES C CXX)

# A release must run where spdlog and fmt are not installed, so both are compiled in. ram uses this
# target instead of looking for the shared libraries.
find_package(PkgConfig REQUIRED)
pkg_check_modules(spdlog QUIET spdlog)
if(spdlog_FOUND)
  list(FILTER spdlog_CFLAGS EXCLUDE REGEX "_SHARED|_COMPILED_LIB")
  add_library(spdlog::spdlog INTERFACE IMPORTED GLOBAL)
  target_compile_options(spdlog::spdlog INTERFACE ${spdlog_CFLAGS} -DFMT_HEADER_ONLY)
endif()

add_subdirectory(.. ram EXCLUDE_FROM_ALL)
set(CMAKE_CXX_FLAGS_RELEASE -O2)
add_subdirectory(c_src)
