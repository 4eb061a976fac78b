# Included after project() when released.py builds a released version. Its sources stay as they are;
# a precompiled header, larger unity batches and no debug information shorten its build.

add_compile_options(-g0 -w)

function(ram_precompile_released)
  file(CONFIGURE OUTPUT "${PROJECT_BINARY_DIR}/standard.cc" CONTENT "")
  add_library(standard OBJECT "${PROJECT_BINARY_DIR}/standard.cc")
  target_link_libraries(standard PRIVATE ram_flags)
  target_precompile_headers(standard PRIVATE
    <algorithm> <atomic> <chrono> <deque> <functional> <future> <map> <memory> <mutex> <optional>
    <set> <span> <string> <thread> <unordered_map> <variant> <vector>)
  get_directory_property(directories SUBDIRECTORIES)
  foreach(directory IN LISTS directories)
    get_directory_property(targets DIRECTORY "${directory}" BUILDSYSTEM_TARGETS)
    foreach(target IN LISTS targets)
      get_target_property(type ${target} TYPE)
      if(type STREQUAL "STATIC_LIBRARY")
        target_precompile_headers(${target} REUSE_FROM standard)
      endif()
    endforeach()
  endforeach()
endfunction()

# The size with which the sanitized builds of 0.4.0 are known to compile.
function(ram_enlarge_batches)
  get_directory_property(directories SUBDIRECTORIES)
  foreach(directory IN LISTS directories)
    get_directory_property(targets DIRECTORY "${directory}" BUILDSYSTEM_TARGETS)
    foreach(target IN LISTS targets)
      set_target_properties(${target} PROPERTIES UNITY_BUILD_BATCH_SIZE 48)
    endforeach()
  endforeach()
endfunction()

if(PROJECT_VERSION VERSION_EQUAL 0.1.0)
  cmake_language(DEFER CALL ram_precompile_released)
elseif(PROJECT_VERSION VERSION_GREATER_EQUAL 0.4.0)
  cmake_language(DEFER CALL ram_enlarge_batches)
endif()
