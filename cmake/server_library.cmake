# ram::server, the optional library behind include/ram/server.h: libram-server.a, or .so with
# BUILD_SHARED_LIBS. It holds the objects of the server's layers and of Lua, and needs ram::ram.
#
# A top-level build installs it as the component `server_library`.

set(ram_server_objects $<TARGET_OBJECTS:ram_lua>)
set(ram_server_needs "")
foreach(layer IN LISTS ram_server_layers)
  list(APPEND ram_server_objects $<TARGET_OBJECTS:ram_${layer}>)
  get_property(third_party GLOBAL PROPERTY RAM_THIRD_PARTY_${layer})
  list(APPEND ram_server_needs ${third_party})
endforeach()
list(REMOVE_DUPLICATES ram_server_needs)
list(REMOVE_ITEM ram_server_needs ram::lua)

add_library(ram_server_library ${ram_server_objects})
add_library(ram::server ALIAS ram_server_library)
set_target_properties(ram_server_library PROPERTIES
  OUTPUT_NAME ram-server VERSION ${PROJECT_VERSION} SOVERSION ${ram_soversion} LINKER_LANGUAGE CXX)
target_link_libraries(ram_server_library PUBLIC ram_library)
ram_link(ram_server_library PRIVATE "" "${ram_server_needs}")
if(BUILD_SHARED_LIBS)
  # libram.so hides its lower layers, so this library gets its own copy of what it uses of them.
  # It reaches the node only through the public interface.
  ram_link(ram_server_library PRIVATE "options;net;tls;value;base" "")
  set(ram_server_exports "${PROJECT_SOURCE_DIR}/cmake/server_exports.map")
  target_link_options(ram_server_library PRIVATE "LINKER:--version-script=${ram_server_exports}")
  set_target_properties(ram_server_library PROPERTIES
    LINK_DEPENDS "${ram_server_exports}" INSTALL_RPATH "$ORIGIN")
endif()

if(NOT PROJECT_IS_TOP_LEVEL)
  return()
endif()

set(ram_server_requires "")
if(BUILD_SHARED_LIBS)
  set(ram_server_file libram-server.so.${PROJECT_VERSION})
else()
  set(ram_server_file libram-server.a)
  list(REMOVE_ITEM ram_server_needs ${ram_library_needs})
  foreach(name IN LISTS ram_server_needs)
    list(APPEND ram_server_requires ${ram_module_of_${name}})
  endforeach()
  list(JOIN ram_server_requires " " ram_server_requires)
endif()
set(ram_package "${PROJECT_BINARY_DIR}/package")
set_target_properties(ram_server_library PROPERTIES
  ARCHIVE_OUTPUT_DIRECTORY "${ram_package}" LIBRARY_OUTPUT_DIRECTORY "${ram_package}")

configure_package_config_file(
  "${PROJECT_SOURCE_DIR}/cmake/ramServer.cmake.in" "${ram_package}/ramServer.cmake"
  INSTALL_DESTINATION "${ram_package_cmake_dir}" PATH_VARS CMAKE_INSTALL_LIBDIR
  NO_SET_AND_CHECK_MACRO NO_CHECK_REQUIRED_COMPONENTS_MACRO)
configure_file("${PROJECT_SOURCE_DIR}/cmake/ram-server.pc.in" "${ram_package}/ram-server.pc" @ONLY)

install(TARGETS ram_server_library COMPONENT server_library)
install(FILES "${ram_package}/ramServer.cmake" DESTINATION "${ram_package_cmake_dir}"
        COMPONENT server_library)
install(FILES "${ram_package}/ram-server.pc" DESTINATION "${CMAKE_INSTALL_LIBDIR}/pkgconfig"
        COMPONENT server_library)
