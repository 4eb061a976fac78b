# What the tests of the release artefacts share. They source it.

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
repo=$(cd "$here/../.." && pwd)

fail() {
  printf '%s\n' "$*" >&2
  exit 1
}

skip() {
  printf 'SKIPPED: %s\n' "$*"
  exit 0
}

# Takes the test's arguments. Sets $build, and $scratch to a directory that is removed at exit.
begin() {
  local usage="usage: tests/package/${0##*/} BUILD_DIRECTORY"
  case ${1:-} in
    -h | --help) printf '%s\n\n' "$usage"; sed -n '2,/^$/s/^# \?//p' "$0"; exit 0 ;;
    -* | '') echo "$usage" >&2; exit 2 ;;
  esac
  (($# == 1)) || { echo "$usage" >&2; exit 2; }
  build=$(realpath -m "$1")
  scratch=$(mktemp -d)
  trap 'rm -rf "$scratch"' EXIT
}

# Installs conda-forge's packages $2... into build/tools/$1, once, and puts them on the PATH.
use_conda_tools() {
  local tools=$repo/build/tools/$1
  if [[ $(cat "$tools/complete" 2>/dev/null) != "${*:2}" ]]; then
    command -v micromamba >/dev/null || skip "this needs micromamba, to install ${*:2}"
    rm -rf "$tools"
    micromamba create --yes --quiet --prefix "$tools" --override-channels --channel conda-forge \
      "${@:2}"
    echo "${*:2}" >"$tools/complete"
  fi
  PATH=$tools/bin:$PATH
}

use_manifest_tools() {
  use_conda_tools manifests docker-compose kubernetes-{server,client}=1.34 kubernetes-helm=4 etcd
}

# Sets the array $offline to a prefix that runs a command without a network, or skips the test.
prepare_offline() {
  offline=(unshare --net)
  ((EUID == 0)) || offline+=(--map-root-user)
  # The code layout trains on loopback.
  offline+=(sh -c 'ip link set lo up && exec "$@"' -)
  "${offline[@]}" true 2>/dev/null || skip 'an offline build needs a network namespace'
}

# Fails unless folder $1 has the tree's notices, and every licence text that they link to.
check_notices() {
  local text texts
  cmp "$repo/THIRD_PARTY_NOTICES.md" "$1/THIRD_PARTY_NOTICES.md"
  texts=$(grep -oE 'licenses/[A-Za-z0-9.-]+\.txt' "$repo/THIRD_PARTY_NOTICES.md")
  for text in licenses/{libraft,GPL-3.0,LGPL-3.0}.txt $texts; do
    cmp "$repo/$text" "$1/$text"
  done
}

# Fails unless the server $1 is hardened, has its function names, and can unwind its stack.
check_server() {
  local elf mark
  elf=$(readelf --wide --program-headers --dynamic --symbols "$1")
  for mark in 'Flags:.* PIE' GNU_RELRO 'GNU_STACK.* RW ' GNU_EH_FRAME 'FUNC.*run_serve'; do
    grep -q "$mark" <<<"$elf" || fail "$1 has no '$mark'"
  done
  if grep ' RWE ' <<<"$elf"; then
    fail "$1 has a segment that is writable and executable"
  fi
  "$1" --help >/dev/null # CLI11 throws for this
  local stripped
  stripped=$(mktemp)
  strip -o "$stripped" "$1" && chmod +x "$stripped"
  LD_LIBRARY_PATH=${1%/*}/../lib "$stripped" --help >/dev/null || fail "strip corrupts $1"
  rm "$stripped"
}
