# Compiles the sources that a developer is editing outside their unity batches, so that the next
# edit compiles one file and not sixteen.
#
# edited_sources.txt in the build directory lists them. `./test --only TEST` fills it. ./run and the
# steps of ./test empty it, because the product's speed depends on inlining within the batches.

set(ram_edited_sources "")
if(PROJECT_IS_TOP_LEVEL AND RAM_UNITY)
  set(ram_edited_list "${PROJECT_BINARY_DIR}/edited_sources.txt")
  if(NOT EXISTS "${ram_edited_list}")
    file(TOUCH "${ram_edited_list}")
  endif()
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${ram_edited_list}")
  file(STRINGS "${ram_edited_list}" ram_edited_sources ENCODING UTF-8)
endif()

# An empty file takes each source's place in its batch, so that the other batches stay as they are.
function(ram_take_out_edited_sources target)
  get_target_property(sources ${target} SOURCES)
  set(batched "")
  set(alone "")
  foreach(source IN LISTS sources)
    cmake_path(ABSOLUTE_PATH source NORMALIZE OUTPUT_VARIABLE path)
    cmake_path(RELATIVE_PATH path BASE_DIRECTORY "${PROJECT_SOURCE_DIR}")
    if(path IN_LIST ram_edited_sources)
      get_source_file_property(is_alone "${source}" SKIP_UNITY_BUILD_INCLUSION)
      if(NOT is_alone)
        list(APPEND alone "${source}")
        set(source "${PROJECT_BINARY_DIR}/placeholders/${path}")
        file(CONFIGURE OUTPUT "${source}" CONTENT "")
      endif()
    endif()
    list(APPEND batched "${source}")
  endforeach()
  if(alone)
    set_property(TARGET ${target} PROPERTY SOURCES ${batched} ${alone})
    set_source_files_properties(${alone} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
  endif()
endfunction()

# Waits until the end of the target's CMakeLists.txt, which may still add sources or exempt some.
function(ram_compile_edited_sources_alone target)
  if(ram_edited_sources)
    cmake_language(EVAL CODE "cmake_language(DEFER CALL ram_take_out_edited_sources ${target})")
  endif()
endfunction()
