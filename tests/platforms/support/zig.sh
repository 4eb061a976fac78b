# shellcheck shell=bash disable=SC2154
# Cross-compiling with conda-forge's zig, which has clang, libc++ and the headers of other systems.
# Source it after start() of common.sh.

zig=$PWD/build/platforms/zig
prefix=$work/prefix # the compilers and libraries for the target
export ZIG_GLOBAL_CACHE_DIR=$zig/cache ZIG_LOCAL_CACHE_DIR=$zig/cache
export PKG_CONFIG_LIBDIR=$prefix/lib/pkgconfig PKG_CONFIG_PATH=

# Writes a program $1 that runs zig with the other arguments.
zig_tool() {
  local file=$prefix/bin/$1 text
  shift
  text=$(printf '#!/bin/sh\nexec %s"$@"' "$(printf '%q ' "$zig/bin/zig" "$@")")
  [[ -e $file && $(<"$file") == "$text" ]] || echo "$text" >"$file"
  chmod +x "$file"
}

# Tells pkg-config of module $1, with the compiler flags $2 and the linker flags $3.
declare_module() {
  printf '%s\n' "Name: $1" "Description: $1" 'Version: 0' "Cflags: ${2:-}" "Libs: ${3:-}" \
    >"$PKG_CONFIG_LIBDIR/$1.pc"
}

# Sets up the compilers for zig's target $1, and the libraries that need only their headers. Sets
# `cross` to the arguments for CMake.
use_zig() {
  command -v micromamba >/dev/null || skip "${0##*/} needs micromamba"
  if [[ ! -x $zig/bin/zig ]]; then
    step 'conda-forge packages'
    micromamba create --yes --quiet --prefix "$zig" --override-channels --channel conda-forge \
      zig=0.15.2
  fi
  mkdir -p "$prefix"/{bin,include} "$PKG_CONFIG_LIBDIR"
  local flags=(-target "$1" -g0 -fno-sanitize=undefined -isystem "$prefix/include")
  zig_tool cc cc "${flags[@]}"
  zig_tool c++ c++ "${flags[@]}"
  zig_tool ar ar
  zig_tool ranlib ranlib
  ln -sf /usr/include/xxhash.h "$prefix/include/"
  declare_module libxxhash
  # shellcheck disable=SC2034
  cross=(
    -G Ninja "-DCMAKE_C_COMPILER=$prefix/bin/cc" "-DCMAKE_CXX_COMPILER=$prefix/bin/c++"
    "-DCMAKE_AR=$prefix/bin/ar" "-DCMAKE_RANLIB=$prefix/bin/ranlib" -DCMAKE_BUILD_TYPE=None
    -DRAM_CCACHE=OFF "-DCMAKE_PROJECT_ram_INCLUDE=$support/zig.cmake"
    "-DRAM_DOWNLOAD_DIR=$PWD/build/downloads" -DRAM_WERROR=ON --no-warn-unused-cli
  )
}
