# Declares the libraries whose headers zig.sh has put on the compiler's search path, so that CMake
# does not find those of the host.

add_library(CLI11::CLI11 INTERFACE IMPORTED GLOBAL)
if(APPLE)
  add_library(OpenSSL::SSL INTERFACE IMPORTED GLOBAL)
  # zig cannot link a bundle, so the NIF becomes a dynamic library.
  set(CMAKE_SHARED_MODULE_CREATE_CXX_FLAGS -shared PARENT_SCOPE)
endif()

# zig takes --version-script=FILE after -Wl, but not after -Xlinker.
set(CMAKE_CXX_LINKER_WRAPPER_FLAG -Wl,)
set(CMAKE_CXX_LINKER_WRAPPER_FLAG_SEP ,)
