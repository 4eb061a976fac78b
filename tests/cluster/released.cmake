# Included after project() when released.py builds the last release. Its sources stay as they are;
# larger unity batches and no debug information shorten its build.

add_compile_options(-g0 -w)

# The release's sanitized builds use this size, so it is known to compile.
function(ram_enlarge_batches)
  get_directory_property(directories SUBDIRECTORIES)
  foreach(directory IN LISTS directories)
    get_directory_property(targets DIRECTORY "${directory}" BUILDSYSTEM_TARGETS)
    foreach(target IN LISTS targets)
      set_target_properties(${target} PROPERTIES UNITY_BUILD_BATCH_SIZE 48)
    endforeach()
  endforeach()
endfunction()

# The release defines this program only with its tests, which are turned off.
function(ram_add_embedded_server)
  if(NOT TARGET embedded_server)
    add_executable(embedded_server tests/cluster/embedded_server.cc)
    target_link_libraries(embedded_server PRIVATE ram_flags ram::server)
  endif()
endfunction()

cmake_language(DEFER CALL ram_enlarge_batches)
cmake_language(DEFER CALL ram_add_embedded_server)
