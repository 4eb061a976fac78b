# Installs the server, the manual, the monitoring files and the third-party notices. They form the
# component `server`, which is what the tarball contains. The libraries install themselves.

# Removes the debug sections, which are most of an installed file. Function names stay, for reading
# a core dump. Further arguments go to install().
function(ram_strip_installed file)
  install(CODE "
    set(file \"${file}\")
    cmake_path(ABSOLUTE_PATH file BASE_DIRECTORY \"\${CMAKE_INSTALL_PREFIX}/\")
    execute_process(COMMAND \"${CMAKE_STRIP}\" --strip-debug \"\$ENV{DESTDIR}\${file}\"
                    COMMAND_ERROR_IS_FATAL ANY)"
    ${ARGN})
endfunction()

ram_strip_installed("${CMAKE_INSTALL_LIBDIR}/${ram_package_file}")
ram_strip_installed("${CMAKE_INSTALL_LIBDIR}/${ram_server_file}" COMPONENT server_library)
install(TARGETS ram RUNTIME DESTINATION "${CMAKE_INSTALL_BINDIR}" COMPONENT server)
ram_strip_installed("${CMAKE_INSTALL_BINDIR}/ram" COMPONENT server)

# The documents, and the files that they link to, keep their relative paths.
foreach(file IN ITEMS README.md CHANGELOG.md CONTRIBUTING.md THIRD_PARTY_NOTICES.md
                      deploy/kubernetes.yaml deploy/kubernetes-durable.yaml
                      deploy/kubernetes-shard.yaml examples/ram.toml
                      packaging/debian/ram.service packaging/debian/ram@.service)
  cmake_path(GET file PARENT_PATH directory)
  install(FILES "${file}" DESTINATION "${CMAKE_INSTALL_DOCDIR}/${directory}" COMPONENT server)
endforeach()
install(DIRECTORY docs bench DESTINATION "${CMAKE_INSTALL_DOCDIR}" COMPONENT server
        FILES_MATCHING PATTERN "*.md" PATTERN "*.png" PATTERN "*.svg")
install(DIRECTORY licenses monitoring DESTINATION "${CMAKE_INSTALL_DOCDIR}" COMPONENT server)
install(DIRECTORY deploy/chart DESTINATION "${CMAKE_INSTALL_DOCDIR}/deploy" COMPONENT server)

# The copy for Prometheus to read: minimal systems drop /usr/share/doc.
install(DIRECTORY monitoring DESTINATION "${CMAKE_INSTALL_DATADIR}/ram" COMPONENT server)
