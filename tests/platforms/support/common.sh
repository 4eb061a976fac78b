# shellcheck shell=bash
# What the scripts in tests/platforms share. They source it from the root of the tree.

support=$PWD/tests/platforms/support
jobs=${CMAKE_BUILD_PARALLEL_LEVEL:-$(nproc)}
export PYTHONPATH=$PWD/tests/cluster PYTHONDONTWRITEBYTECODE=1

# Handles the arguments of a platform's script and sets `work`, the folder that it may write to.
# The script's opening comment is its help.
start() {
  local name=${0##*/}
  if (($#)); then
    local code=2
    [[ $1 != -h && $1 != --help ]] || code=0
    printf 'usage: tests/platforms/%s\n\n' "$name"
    sed -n '2,/^$/s/^# \?//p' "tests/platforms/$name"
    exit $code
  fi
  work=$PWD/build/platforms/$name
  mkdir -p "$work"
  trap '(($? == 0)) || exit 1' EXIT
}

step() { printf '== %s (at %d s)\n' "$*" $SECONDS; }

fail() {
  printf 'FAILED: %s\n' "$*" >&2
  exit 1
}

skip() {
  printf 'SKIPPED: %s\n' "$*"
  exit 0
}

# Installs the packages of the build, and those named. A user who is not root may lack them.
need_packages() {
  local package also=()
  for package in python3 "$@"; do also+=(--also "$package"); done
  command -v apt-get >/dev/null || skip "${0##*/} needs Debian's packages"
  scripts/install_packages build "${also[@]}" && return
  ((EUID == 0)) || skip "${0##*/} needs packages that only root can install: $*"
  return 1
}

need_release_build() {
  [[ -x build/release/ram ]] || fail 'build/release is missing; run ./test --only build first'
}

# Prints the address of the Debian mirror that this machine uses for its own release.
debian_mirror() {
  local codename
  codename=$(. /etc/os-release && printf '%s' "${VERSION_CODENAME:-}")
  # shellcheck disable=SC2016
  apt-get indextargets --no-release-info --format '$(RELEASE) $(COMPONENT) $(REPO_URI)' \
    'Created-By: Packages' |
    awk -v names="^($codename|stable|oldstable)\$" '
      !found && $1 ~ names && $2 == "main" && $3 !~ /^cdrom:/ { print $3; found = 1 }
      END { exit !found }'
}

# Builds the server, the library, and the tests of the layers that depend on the platform, in
# $work/build, with warnings as errors. The arguments are CMake's.
build() {
  configure "$@"
  step 'build'
  cmake --build "$work/build" -j "$jobs" --target ram ram_library {base,store,value,disk}_test \
    -- -k 0
}

configure() {
  step 'configure'
  cmake --preset release -B "$work/build" -DRAM_WERROR=ON -DRAM_BENCH=OFF \
    -DRAM_HEADER_CHECK=OFF -DRAM_LAYOUT=OFF "$@"
}

# Names a suite of unit tests, $1, that check() is not to run, and says why.
left_out='^$'
leave_out() {
  left_out+="|^${1//./[.]}\$"
  printf 'SKIPPED IN PART: %s: %s\n' "$1" "$2"
}

# Runs those unit tests, and three nodes, even if the first fail. The arguments are an emulator's
# command line.
check() {
  local failed=()
  step 'unit tests'
  ctest --test-dir "$work/build" -R '^(base|store|value|disk)[.]' -E "$left_out" -j "$jobs" \
    --output-on-failure --no-tests=error || failed+=('unit tests')
  step 'three nodes'
  {
    echo '#!/usr/bin/env bash'
    printf 'exec %s"$@"\n' "$(printf '%q ' "$@" "$work/build/ram")"
  } >"$work/ram"
  chmod +x "$work/ram"
  RAM_BINARY=$work/ram python3 "$support/three_nodes.py" || failed+=('three nodes')
  ((${#failed[@]} == 0)) || fail "$(printf '%s; ' "${failed[@]}")see above"
  step 'passed'
}
