# Installs the server. cmake/library.cmake installs the library.

install(TARGETS ram RUNTIME DESTINATION "${CMAKE_INSTALL_BINDIR}")

# Debug sections are most of `ram` and of the library. Function names stay, for core files.
install(CODE "
  file(GLOB files \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_BINDIR}/ram\"
       \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_LIBDIR}/${ram_package_file}\")
  execute_process(COMMAND \"${CMAKE_STRIP}\" --strip-debug \${files} COMMAND_ERROR_IS_FATAL ANY)")
