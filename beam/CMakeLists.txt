# The NIF as beam/build makes it for mix and rebar3: with the library, and without the server.

cmake_minimum_required(VERSION 3.22)
project(ram_nif LANGUAGES C CXX)

# The library is stripped, so debug information would only slow its build.
add_compile_options(-g0)
add_subdirectory(.. ram EXCLUDE_FROM_ALL)
set(CMAKE_CXX_FLAGS_RELEASE -O2)
add_subdirectory(c_src)
