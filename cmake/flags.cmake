# Compiler settings. They apply to ram's own directories; only a top-level build writes the cache.

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_C_STANDARD 11)
set(CMAKE_UNITY_BUILD OFF)

if(PROJECT_IS_TOP_LEVEL)
  if(NOT CMAKE_BUILD_TYPE)
    set(CMAKE_BUILD_TYPE Release CACHE STRING "Release, RelWithDebInfo or Debug" FORCE)
  endif()
  find_program(RAM_CCACHE ccache)
  if(RAM_CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
    # Without the sloppiness, ccache caches nothing that uses a precompiled header. No object names
    # the checkout's path, so all clones share the cache.
    set(CMAKE_CXX_COMPILER_LAUNCHER
        env CCACHE_SLOPPINESS=pch_defines,time_macros
        "CCACHE_BASEDIR=${PROJECT_SOURCE_DIR}" CCACHE_NOHASHDIR=1 "${RAM_CCACHE}")
    set(CMAKE_C_COMPILER_LAUNCHER ${CMAKE_CXX_COMPILER_LAUNCHER})
    file(RELATIVE_PATH ram_source_from_build "${PROJECT_BINARY_DIR}" "${PROJECT_SOURCE_DIR}")
    add_compile_options("-ffile-prefix-map=${PROJECT_SOURCE_DIR}/=${ram_source_from_build}")
  endif()
else()
  # A parent project without a build type still gets an optimised library.
  add_compile_options($<$<CONFIG:>:-O2>)
endif()

# No NDEBUG: RAM_CHECK is on in every build, and so are libraft's assertions.
set(ram_release_flags "-O2 -g1")
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64" AND NOT CMAKE_CXX_FLAGS MATCHES "-m(arch|tune)=")
  # Runs on any such processor. Untuned, GCC clears small structs with `rep stos`, which takes
  # longer to start than most of our functions to run.
  string(APPEND ram_release_flags " -mtune=skylake")
endif()
set(CMAKE_C_FLAGS_RELEASE "${ram_release_flags}")
set(CMAKE_CXX_FLAGS_RELEASE "${ram_release_flags}")
if(PROJECT_IS_TOP_LEVEL)
  set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-O1 -g")
endif()

# Every object can go into a shared object, where only RAM_EXPORT is visible. -fPIC also for
# programs, where CMake's own switch would give -fPIE: they share the precompiled headers.
set(CMAKE_POSITION_INDEPENDENT_CODE OFF)
add_compile_options(-fPIC $<$<PLATFORM_ID:Linux>:-fno-semantic-interposition>)
set(CMAKE_C_VISIBILITY_PRESET hidden)
set(CMAKE_CXX_VISIBILITY_PRESET hidden)
set(CMAKE_VISIBILITY_INLINES_HIDDEN ON)

# BOLT requires this of GCC's code (cmake/layout.cmake). All targets get it, because they share the
# precompiled headers.
if(PROJECT_IS_TOP_LEVEL AND RAM_LAYOUT AND CMAKE_BUILD_TYPE STREQUAL "Release" AND NOT RAM_SANITIZE
   AND CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64" AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  add_compile_options(-fno-reorder-blocks-and-partition)
endif()

# All nodes must compute the same scores, whatever options a parent project passes down.
add_compile_options(-fno-fast-math -ffp-contract=off)

# For ram's own code, not for libraft and Lua.
add_library(ram_flags INTERFACE)
target_compile_features(ram_flags INTERFACE cxx_std_20)
target_compile_options(ram_flags INTERFACE
  # Not -Wpedantic: unsigned __int128 is wanted.
  -Wall -Wextra $<$<BOOL:${RAM_WERROR}>:-Werror> -Wvla -Wextra-semi
  -Wshadow -Wconversion -Wold-style-cast -Wnon-virtual-dtor -Woverloaded-virtual -Wundef
  -Wimplicit-fallthrough
  # {.field = value} is how option structs are written here.
  -Wno-missing-field-initializers
  $<$<CXX_COMPILER_ID:GNU>:-Wduplicated-cond -Wlogical-op>)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # These follow what the optimizer makes of std::string and std::variant; GCC 12 cries wolf.
  target_compile_options(ram_flags INTERFACE
    -Wno-restrict -Wno-error=array-bounds -Wno-error=stringop-overflow -Wno-error=stringop-overread
    -Wno-error=maybe-uninitialized -Wno-error=free-nonheap-object
    $<$<VERSION_LESS:$<CXX_COMPILER_VERSION>,13>:-Wno-array-bounds -Wno-stringop-overflow>)
  # Newer versions have such false alarms too, which users would take for buffer overflows.
  if(NOT RAM_WERROR AND CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 13)
    target_compile_options(ram_flags INTERFACE
      -Wno-array-bounds -Wno-stringop-overflow -Wno-stringop-overread -Wno-maybe-uninitialized)
  endif()
endif()
if(RAM_TEST_SWITCHES)
  target_compile_definitions(ram_flags INTERFACE RAM_TEST_SWITCHES=1)
endif()
if(RAM_SANITIZE)
  set(ram_sanitize_options -fsanitize=${RAM_SANITIZE} -fno-omit-frame-pointer)
  if(RAM_SANITIZE MATCHES "undefined")
    # Not what costs most to compile: a null pointer faults anyway, and the address sanitizer sees
    # an object that is gone.
    list(APPEND ram_sanitize_options -fno-sanitize-recover=all -fno-sanitize=null,vptr)
  endif()
  target_compile_options(ram_flags INTERFACE ${ram_sanitize_options})
  target_link_options(ram_flags INTERFACE ${ram_sanitize_options})
  # Half the time to compile of -O1 -g, for tests that take a little longer. xxhash insists on
  # inlining what -Og does not inline.
  target_compile_options(ram_flags INTERFACE $<$<CXX_COMPILER_ID:GNU>:-Og> -g1)
  target_compile_definitions(ram_flags INTERFACE XXH_NO_INLINE_HINTS=1)
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    # Sanitized code confuses the flow analysis; -Wtsan complains of every fence.
    target_compile_options(ram_flags INTERFACE -Wno-maybe-uninitialized -Wno-stringop-overflow
                           -Wno-array-bounds)
    # A call for each check compiles in two thirds of the time of inline code.
    target_compile_options(ram_flags INTERFACE --param=asan-instrumentation-with-call-threshold=0)
    if(RAM_SANITIZE MATCHES "thread")
      target_compile_options(ram_flags INTERFACE -Wno-tsan)
    endif()
  endif()
endif()
if(RAM_FUZZ)
  if(NOT CMAKE_CXX_COMPILER_ID MATCHES "Clang")
    message(FATAL_ERROR "RAM_FUZZ needs clang.\nRemedy: cmake --preset fuzz")
  endif()
  target_compile_options(ram_flags INTERFACE -fsanitize=fuzzer-no-link)
endif()
if(CMAKE_CXX_COMPILER_ID MATCHES "Clang")
  target_compile_options(ram_flags INTERFACE -Wno-gnu-zero-variadic-macro-arguments
                         -Wno-keyword-macro)
endif()
