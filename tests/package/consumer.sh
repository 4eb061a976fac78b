# What the tests of the library share. They source it after common.sh.

expect_blue() {
  local said
  said=$("$@")
  [[ $said == *'the sky is blue'* ]] || fail "$* printed: $said"
}

# Copies the project consumer/ to $scratch/$1 unless it is there, and configures it with the other
# arguments.
configure_consumer() {
  local project=$scratch/$1
  [[ -d $project ]] || cp -r "$here/consumer" "$project"
  cmake -S "$project" -B "$project/build" -G Ninja "${@:2}" >/dev/null
}

# The same; then builds it, and runs its program and its plug-in.
try_consumer() {
  local project=$scratch/$1
  configure_consumer "$@"
  cmake --build "$project/build" -j "${CMAKE_BUILD_PARALLEL_LEVEL:-$(nproc)}" >"$project/log" ||
    fail "$(tail -n 40 "$project/log")"
  expect_blue "$project/build/consumer"
  expect_blue "$project/build/plugin_host" "$project/build/libplugin.so"
}

# Fails if the project $scratch/$1 has looked for the libraries that only the server needs.
expect_no_server_dependencies() {
  if grep -E 'microhttpd|lzf' "$scratch/$1/build/CMakeCache.txt"; then
    fail "the plain library has looked for the server's dependencies"
  fi
}

# Sets the array $flags to what pkg-config says of module $2 (ram) that is installed under $1.
read_pkg_config() {
  PKG_CONFIG_PATH=$(dirname "$(find "$1" -name ram.pc)")${PKG_CONFIG_PATH:+:$PKG_CONFIG_PATH}
  export PKG_CONFIG_PATH
  read -ra flags <<<"$(pkg-config --cflags --libs "${2:-ram}")"
}
