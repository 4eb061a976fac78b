# Included after project() when released.py builds version 0.1.0. That version's sources stay as
# they are; a precompiled header and no debug information shorten its build.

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
cmake_language(DEFER CALL ram_precompile_released)
