# ram::libraft, the consensus engine: exactly libraft 0.22.1, linked statically. Only its core
# (raft_step) is used, which needs no other library. Only src/consensus includes raft.h.
#
# Sets ram_libraft_objects to what goes into libram.

# Compiles the pinned source. The result has the layout that RAM_LIBRAFT_ROOT takes, in
# third_party/libraft of the build directory.
function(ram_compile_libraft)
  ram_source(libraft root)
  set(sources
      byte client configuration convert election entry err heap legacy log membership message
      progress raft random recv recv_append_entries recv_append_entries_result
      recv_install_snapshot recv_request_vote recv_request_vote_result recv_timeout_now replication
      restore snapshot state timeout tracing trail)
  list(TRANSFORM sources REPLACE ".+" "${root}/src/\\0.c")
  add_library(ram_libraft STATIC ${sources})
  set_target_properties(ram_libraft PROPERTIES OUTPUT_NAME raft
                        ARCHIVE_OUTPUT_DIRECTORY "${root}/lib")
  target_include_directories(ram_libraft SYSTEM INTERFACE "${root}/include")
  # An empty RAFT_API keeps its functions out of what a shared object exports.
  target_compile_definitions(ram_libraft PRIVATE _GNU_SOURCE PUBLIC "RAFT_API=")
  ram_external_functions(names ${sources})
  list(APPEND names NoopTracer StderrTracer)
  list(TRANSFORM names REPLACE ".+" "\\0=ram_\\0" OUTPUT_VARIABLE renames)
  target_compile_definitions(ram_libraft PRIVATE ${renames})

  # The header has the new names too, so that it fits the archive in any build.
  list(FILTER names INCLUDE REGEX "^raft_")
  list(TRANSFORM names REPLACE ".+" "#define \\0 ram_\\0\n")
  list(JOIN names "" renames)
  set(enable_v0 yes)  # the default of libraft's own configure script, with which ram is tested
  file(READ "${root}/include/raft.h.in" header)
  string(CONFIGURE "${header}" header @ONLY)
  file(CONFIGURE OUTPUT "${root}/include/raft.h" CONTENT "@renames@@header@" @ONLY)

  # Its assertions stay in every build type: it is better to stop than to lose a write.
  target_compile_options(ram_libraft PRIVATE -UNDEBUG -w)
  set(ram_libraft_objects $<TARGET_OBJECTS:ram_libraft> PARENT_SCOPE)
endfunction()

# Takes raft.h and libraft.a from under RAM_LIBRAFT_ROOT. Its symbols keep their names.
function(ram_import_libraft root)
  set(remedy "Remedy: remove the option (-DRAM_LIBRAFT_ROOT=), and ram compiles libraft itself.")
  file(GLOB headers "${root}/usr/include/raft.h" "${root}/include/raft.h")
  file(GLOB archives "${root}/usr/lib/${CMAKE_LIBRARY_ARCHITECTURE}/libraft.a")
  if(NOT archives)
    file(GLOB archives "${root}/usr/lib/*/libraft.a" "${root}/usr/lib*/libraft.a"
                       "${root}/lib/*/libraft.a" "${root}/lib*/libraft.a")
  endif()
  if(NOT headers OR NOT archives)
    message(FATAL_ERROR "RAM_LIBRAFT_ROOT=${root} has no raft.h or no libraft.a. It names the "
      "directory above include/ or usr/include/; RAM_LIBRAFT_SOURCE names source code.\n${remedy}")
  endif()
  list(GET headers 0 header)
  list(GET archives 0 archive)

  # Commits after the tag kept its version number; `old_fields_` came with them.
  file(STRINGS "${header}" lines REGEX "^#define RAFT_VERSION_(MAJOR|MINOR|RELEASE) |old_fields_")
  list(TRANSFORM lines REPLACE "^#define RAFT_VERSION_[A-Z]+ +" "")
  if(NOT lines STREQUAL "0;22;1")
    message(FATAL_ERROR "${header} is not that of ${ram_libraft_title}. Other versions, and "
      "commits after that tag, lose writes or free memory differently.\n${remedy}")
  endif()
  message(STATUS "libraft: ${archive}")

  cmake_path(GET header PARENT_PATH include)
  add_library(ram_libraft STATIC IMPORTED GLOBAL)
  set_target_properties(ram_libraft PROPERTIES
    IMPORTED_LOCATION "${archive}" INTERFACE_INCLUDE_DIRECTORIES "${include}")

  # A static libram carries the archive's members. A shared one links those that it needs.
  if(NOT BUILD_SHARED_LIBS)
    set(members "${PROJECT_BINARY_DIR}/third_party/libraft-objects")
    file(REMOVE_RECURSE "${members}")
    file(MAKE_DIRECTORY "${members}")
    execute_process(COMMAND "${CMAKE_AR}" x "${archive}" WORKING_DIRECTORY "${members}"
                    COMMAND_ERROR_IS_FATAL ANY)
    file(GLOB objects "${members}/*.o")
    set(ram_libraft_objects ${objects} PARENT_SCOPE)
  endif()
endfunction()

if(RAM_LIBRAFT_ROOT)
  ram_import_libraft("${RAM_LIBRAFT_ROOT}")
else()
  ram_compile_libraft()
endif()
add_library(ram::libraft ALIAS ram_libraft)
