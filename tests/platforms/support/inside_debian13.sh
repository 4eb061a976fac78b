# shellcheck shell=bash
# The part of tests/platforms/debian13 that runs inside its chroot.

set -euo pipefail
cd /ram
. tests/platforms/support/common.sh
work=/ram/build

step 'packages'
need_packages libgtest-dev libgmock-dev
g++ --version
[[ $(g++ -dumpversion) == 14 ]] || fail 'this is not GCC 14'
build
check
