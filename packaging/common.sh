# What the packaging scripts share. They source it, and define usage().

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
version=$(sed -n 's/^project(ram VERSION \([0-9.]*\).*/\1/p' "$root/CMakeLists.txt")

# Packed files are readable by everyone, whatever the caller's umask.
umask 022

fail() {
  printf '%s: %s\n' "${0##*/}" "$*" >&2
  exit 1
}

# Reads `[--output DIRECTORY] [BUILD_DIRECTORY]` into $output and $build, as absolute paths.
# $build is empty if none was given.
parse_arguments() {
  output=$root/build/packages
  build=''
  while (($#)); do
    case $1 in
      -h | --help) usage; exit 0 ;;
      --output) (($# > 1)) || { usage >&2; exit 2; }; output=$2; shift ;;
      -* | '') usage >&2; exit 2 ;;
      *) [[ -z $build ]] || { usage >&2; exit 2; }; build=$1 ;;
    esac
    shift
  done
  output=$(realpath --canonicalize-missing "$output")
  [[ -z $build ]] || build=$(realpath --canonicalize-missing "$build")
}

# Fails unless $build has a server of this tree's version.
check_build() {
  [[ -x $build/ram && -f $build/CMakeCache.txt ]] ||
    fail "$build has no built server; build it there, or name no build directory"
  grep -qxF "CMAKE_PROJECT_VERSION:STATIC=$version" "$build/CMakeCache.txt" ||
    fail "$build is not a build of version $version; build it again"
  ! grep -qx 'RAM_PREVIEW:BOOL=ON' "$build/CMakeCache.txt" ||
    fail "$build is the unoptimised build of ./run --preview; run ./run build, and name" \
      'build/release'
  [[ ! -s $build/edited_sources.txt ]] ||
    fail "./test --only has left $build with edits that its server may lack;" \
      'run ./run build'
}

# Sets $scratch to a directory that is removed at exit.
make_scratch() {
  scratch=$(mktemp -d)
  trap 'rm -rf "$scratch"' EXIT
}

# Packs the folder $scratch/$1 as $output/$1.tar.gz, and prints that path.
write_archive() {
  mkdir -p "$output"
  tar --create --directory "$scratch" --sort=name --owner=0 --group=0 --numeric-owner \
    --mode=u+w,go-w,a+rX "$1" | gzip --no-name >"$scratch/archive"
  mv "$scratch/archive" "$output/$1.tar.gz"
  printf '%s\n' "$output/$1.tar.gz"
}
