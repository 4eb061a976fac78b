# Small programs over the public interface alone; ctest runs them.
foreach(example IN ITEMS feature_flags keep leader lock registry seats)
  add_executable(example_${example} ${example}.cc)
  target_include_directories(example_${example} PRIVATE "${PROJECT_SOURCE_DIR}")
  target_link_libraries(example_${example} PRIVATE ram_flags ram::ram)
  ram_precompile(example_${example} ram_precompiled)
  if(RAM_TESTS)
    add_dependencies(unit_tests example_${example})
  endif()
endforeach()

if(RAM_TESTS)
  # rooms/ is a project of its own, which the tutorial's test builds. This gives the linters and
  # editors its compile commands.
  add_library(example_rooms OBJECT EXCLUDE_FROM_ALL rooms/main.cc rooms/rooms_test.cc)
  target_include_directories(example_rooms PRIVATE rooms "${PROJECT_SOURCE_DIR}/include")
  target_link_libraries(example_rooms PRIVATE ram_flags)

  # These end by themselves.
  foreach(example IN ITEMS feature_flags keep seats)
    add_test(NAME example_${example} COMMAND example_${example})
    ram_test_properties(example_${example} quick 30 example_${example})
  endforeach()
endif()
