# Lays out the server's code by a profile, as a step after linking: scripts/lay_out.py.

include(CheckSymbolExists)

# Links the static form of the pkg-config library NAME, so that its hot code is packed with ram's.
# The shared one is then not needed, and stays only if none of the archives in ARGN exists.
function(ram_link_for_layout target name)
  find_library(archive NAMES ${ARGN} PATHS "${ram_pc_${name}_LIBDIR}" NO_DEFAULT_PATH NO_CACHE)
  if(archive)
    target_link_options(${target} PRIVATE
      "LINKER:--whole-archive,${archive},--no-whole-archive,--as-needed")
    set_property(TARGET ${target} APPEND PROPERTY LINK_DEPENDS "${archive}")
  endif()
endfunction()

function(ram_lay_out target)
  # The linker's output, which exists only while the server beside it is the rewritten one.
  add_custom_command(TARGET ${target} PRE_LINK VERBATIM
                     COMMAND "${CMAKE_COMMAND}" -E rm -f "${PROJECT_BINARY_DIR}/ram-plain")
  if(NOT RAM_LAYOUT OR NOT CMAKE_BUILD_TYPE STREQUAL "Release" OR RAM_SANITIZE
     OR NOT CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64" OR CMAKE_CROSSCOMPILING)
    return()
  endif()
  check_symbol_exists(__GLIBC__ features.h RAM_HAS_GLIBC)
  if(NOT RAM_HAS_GLIBC)
    return()
  endif()

  # Debian 12 also has version 16, which does not work on ram.
  find_program(RAM_BOLT llvm-bolt-19 DOC "BOLT 19, for RAM_LAYOUT")
  find_program(RAM_LAYOUT_PYTHON python3 HINTS /usr/bin DOC "Python 3, for RAM_LAYOUT")
  if(RAM_BOLT AND RAM_LAYOUT_PYTHON)
    set(script "${PROJECT_SOURCE_DIR}/scripts/lay_out.py")
    # BOLT needs the relocations to move functions.
    target_link_options(${target} PRIVATE LINKER:--emit-relocs)
    set_property(TARGET ${target} APPEND PROPERTY LINK_DEPENDS "${script}")
    # Ninja shows the script's progress only in this pool.
    set_property(TARGET ${target} PROPERTY JOB_POOL_LINK console)
    ram_link_for_layout(${target} libuv libuv_a.a libuv.a)
    if(RAM_JEMALLOC)
      ram_link_for_layout(${target} jemalloc libjemalloc_pic.a)
      # The script workers look it up with dlsym.
      target_link_options(${target} PRIVATE LINKER:--export-dynamic-symbol=mallctl)
    endif()
    set(step "${RAM_LAYOUT_PYTHON}" "${script}" "${RAM_BOLT}" $<TARGET_FILE:${target}>)
  else()
    set(step "${CMAKE_COMMAND}" -E echo
        "layout: keeping the plain binary, which uses more CPU: llvm-bolt-19 or python3 is missing")
  endif()
  add_custom_command(TARGET ${target} POST_BUILD COMMAND ${step} VERBATIM)
endfunction()
