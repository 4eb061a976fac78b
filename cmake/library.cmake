# ram::ram, the library that users link: libram.a, or libram.so with BUILD_SHARED_LIBS. It holds the
# objects of the library's layers and of libraft, and exposes only include/.
#
# A top-level build also installs it, with what find_package(ram) and pkg-config need.

set(ram_library_objects ${ram_libraft_objects})
set(ram_library_needs "")
foreach(layer IN LISTS ram_library_layers)
  list(APPEND ram_library_objects $<TARGET_OBJECTS:ram_${layer}>)
  get_property(third_party GLOBAL PROPERTY RAM_THIRD_PARTY_${layer})
  list(APPEND ram_library_needs ${third_party})
endforeach()
list(REMOVE_DUPLICATES ram_library_needs)

add_library(ram_library ${ram_library_objects})
add_library(ram::ram ALIAS ram_library)
# Only source compatibility is promised, so each minor version has its own soname.
string(REGEX MATCH "^[0-9]+[.][0-9]+" ram_soversion "${PROJECT_VERSION}")
set_target_properties(ram_library PROPERTIES
  OUTPUT_NAME ram VERSION ${PROJECT_VERSION} SOVERSION ${ram_soversion} LINKER_LANGUAGE CXX)
target_include_directories(ram_library INTERFACE "${PROJECT_SOURCE_DIR}/include")
target_compile_features(ram_library INTERFACE cxx_std_20)
target_link_options(ram_library PUBLIC ${ram_sanitize_options})
target_link_libraries(ram_library PUBLIC Threads::Threads)
ram_link(ram_library PRIVATE "" "${ram_library_needs}")
# Mach-O has no version scripts; hidden visibility alone limits the exports there.
if(BUILD_SHARED_LIBS AND NOT APPLE)
  set(ram_exports "${PROJECT_SOURCE_DIR}/cmake/exports.map")
  target_link_options(ram_library PRIVATE "LINKER:--version-script=${ram_exports}")
  set_target_properties(ram_library PROPERTIES LINK_DEPENDS "${ram_exports}")
endif()

if(NOT PROJECT_IS_TOP_LEVEL)
  return()
endif()

include(CMakePackageConfigHelpers)
include(GNUInstallDirs)

# Users of the static library link what it needs themselves.
set(ram_package_requires "")
if(BUILD_SHARED_LIBS)
  set(ram_package_type SHARED)
  set(ram_package_file libram.so.${PROJECT_VERSION})
else()
  set(ram_package_type STATIC)
  set(ram_package_file libram.a)
  foreach(name IN LISTS ram_library_needs)
    list(APPEND ram_package_requires ${ram_module_of_${name}})
  endforeach()
  list(JOIN ram_package_requires " " ram_package_requires)
endif()
set_target_properties(ram_library PROPERTIES
  ARCHIVE_OUTPUT_DIRECTORY "${PROJECT_BINARY_DIR}/package"
  LIBRARY_OUTPUT_DIRECTORY "${PROJECT_BINARY_DIR}/package")

set(ram_package_cmake_dir "${CMAKE_INSTALL_LIBDIR}/cmake/ram")
configure_package_config_file(
  "${PROJECT_SOURCE_DIR}/cmake/ramConfig.cmake.in" "${PROJECT_BINARY_DIR}/package/ramConfig.cmake"
  INSTALL_DESTINATION "${ram_package_cmake_dir}"
  PATH_VARS CMAKE_INSTALL_INCLUDEDIR CMAKE_INSTALL_LIBDIR)
write_basic_package_version_file("${PROJECT_BINARY_DIR}/package/ramConfigVersion.cmake"
                                 COMPATIBILITY AnyNewerVersion)
# ram.pc finds the package from its own location, so the package can be moved. A directory that
# was given as an absolute path stays as it is.
set(ram_package_prefix "${CMAKE_INSTALL_PREFIX}")
if(NOT IS_ABSOLUTE "${CMAKE_INSTALL_LIBDIR}")
  file(RELATIVE_PATH ram_package_up "/prefix/${CMAKE_INSTALL_LIBDIR}/pkgconfig" "/prefix")
  set(ram_package_prefix "\${pcfiledir}/${ram_package_up}")
endif()
cmake_path(APPEND ram_package_libdir "\${prefix}" "${CMAKE_INSTALL_LIBDIR}")
cmake_path(APPEND ram_package_includedir "\${prefix}" "${CMAKE_INSTALL_INCLUDEDIR}")
configure_file("${PROJECT_SOURCE_DIR}/cmake/ram.pc.in" "${PROJECT_BINARY_DIR}/package/ram.pc" @ONLY)

install(TARGETS ram_library)
install(DIRECTORY "${PROJECT_SOURCE_DIR}/include/ram" DESTINATION "${CMAKE_INSTALL_INCLUDEDIR}"
        FILES_MATCHING PATTERN "*.h")
install(FILES "${PROJECT_BINARY_DIR}/package/ramConfig.cmake"
              "${PROJECT_BINARY_DIR}/package/ramConfigVersion.cmake"
        DESTINATION "${ram_package_cmake_dir}")
install(FILES "${PROJECT_BINARY_DIR}/package/ram.pc"
        DESTINATION "${CMAKE_INSTALL_LIBDIR}/pkgconfig")
