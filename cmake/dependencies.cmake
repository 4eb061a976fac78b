# The libraries that ram takes from the system. Their targets are visible in ram's directories only,
# so a parent project can find or build its own copies.

set(THREADS_PREFER_PTHREAD_FLAG ON)
find_package(Threads REQUIRED)
find_package(PkgConfig REQUIRED)

set(ram_missing "")

# ram_dependency(NAME DEBIAN package [MODULE pkg-config-module] [TARGET target FIND arguments...])
#
# Finds a library with find_package(FIND...) if TARGET is given, or else with pkg-config. The
# installed package names MODULE as its requirement.
macro(ram_dependency name)
  cmake_parse_arguments(ram_arg "" "DEBIAN;MODULE;TARGET" "FIND" ${ARGN})
  if(NOT ram_arg_TARGET)
    set(ram_arg_TARGET PkgConfig::ram_pc_${name})
    pkg_check_modules(ram_pc_${name} QUIET IMPORTED_TARGET ${ram_arg_MODULE})
  elseif(NOT TARGET ${ram_arg_TARGET})
    find_package(${ram_arg_FIND} QUIET)
  endif()
  if(NOT TARGET ${ram_arg_TARGET})
    list(APPEND ram_missing "${name} (Debian package: ${ram_arg_DEBIAN})")
  endif()
  set(ram_target_of_${name} ${ram_arg_TARGET})
  set(ram_module_of_${name} ${ram_arg_MODULE})
endmacro()

ram_dependency(libuv DEBIAN libuv1-dev MODULE libuv)
ram_dependency(openssl DEBIAN libssl-dev MODULE openssl TARGET OpenSSL::SSL FIND OpenSSL 3)
ram_dependency(xxhash DEBIAN libxxhash-dev MODULE libxxhash)
if(RAM_SERVER)
  ram_dependency(liblzf DEBIAN liblzf-dev MODULE liblzf)
  ram_dependency(libmicrohttpd DEBIAN libmicrohttpd-dev MODULE libmicrohttpd)
endif()
# For the `ram` binary alone.
if(PROJECT_IS_TOP_LEVEL)
  ram_dependency(cli11 DEBIAN libcli11-dev TARGET CLI11::CLI11 FIND CLI11)
  # Built with Meson, toml++ has a pkg-config file; built with CMake, it has only a CMake package.
  pkg_check_modules(ram_pc_tomlplusplus QUIET tomlplusplus)
  if(ram_pc_tomlplusplus_FOUND)
    ram_dependency(tomlplusplus DEBIAN libtomlplusplus-dev MODULE tomlplusplus)
  else()
    ram_dependency(tomlplusplus DEBIAN libtomlplusplus-dev
                   TARGET tomlplusplus::tomlplusplus FIND tomlplusplus)
  endif()
endif()

if(ram_missing)
  list(JOIN ram_missing "\n  " ram_missing)
  message(FATAL_ERROR "ram needs libraries that are not installed:\n  ${ram_missing}\n"
    "Remedy: on Debian, install the packages above with apt-get; for other distributions "
    "docs/operating/install.md lists the libraries.")
endif()

# xxHash is compiled inline. Unless GCC unrolls its inner loop, a long input takes twice the time.
set_property(TARGET ${ram_target_of_xxhash} APPEND PROPERTY INTERFACE_COMPILE_OPTIONS
             $<$<CXX_COMPILER_ID:GNU>:-fpeel-loops>)

# Sets `out` to the CMake target for `name`: a library above, or a target already.
function(ram_third_party name out)
  if(DEFINED ram_target_of_${name})
    set(${out} ${ram_target_of_${name}} PARENT_SCOPE)
  elseif(TARGET "${name}")
    set(${out} "${name}" PARENT_SCOPE)
  else()
    message(FATAL_ERROR "THIRD_PARTY ${name} is neither a target nor a known library.\n"
      "Remedy: add it to cmake/dependencies.cmake.")
  endif()
endfunction()
