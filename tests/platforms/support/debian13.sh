# shellcheck shell=bash
# A minimal Debian 13 in $work/root. Source it after common.sh.

# Runs the shell commands $1 in there, in the root of this tree.
run_in_debian13() {
  ((EUID == 0)) || skip "${0##*/} needs root, for debootstrap and chroot"
  unshare --mount --pid --fork true || skip "${0##*/} needs mount and PID namespaces"
  need_packages debootstrap debian-archive-keyring
  local mirror root=$work/root

  if [[ ! -e $work/bootstrapped ]]; then
    step 'debootstrap'
    mirror=$(debian_mirror) || skip "${0##*/} needs a Debian mirror in the apt sources"
    rm -rf --one-file-system "$root"
    # What debootstrap mounts disappears with the namespace, even if it is interrupted.
    unshare --mount debootstrap --variant=minbase trixie "$root" "$mirror" >"$work/log" 2>&1 ||
      fail "debootstrap: $(tail -n 20 "$work/log")"
    # Packages must start no daemons in there.
    printf '#!/bin/sh\nexit 101\n' >"$root/usr/sbin/policy-rc.d"
    chmod +x "$root/usr/sbin/policy-rc.d"
    touch "$work/bootstrapped"
  fi
  cp --dereference /etc/resolv.conf /etc/hosts "$root/etc/"
  mkdir -p "$root/ram" "$work/build"

  # Inside, /ram is this tree, read-only, with a build folder of its own. apt refuses to work until
  # dpkg has finished what an interrupted run has left.
  # shellcheck disable=SC2016
  unshare --mount --pid --fork --kill-child bash -euc '
    root=$1 build=$2 jobs=$3 script=$4
    mount --bind -o ro . "$root/ram"
    mount --bind "$build" "$root/ram/build"
    mount --rbind /dev "$root/dev"
    mount --rbind /sys "$root/sys"
    mount -t proc proc "$root/proc"
    chroot "$root" env -i HOME=/root PATH=/usr/sbin:/usr/bin CMAKE_BUILD_PARALLEL_LEVEL="$jobs" \
      bash -euc "dpkg --configure --pending; cd /ram; $script"
  ' debian13 "$root" "$work/build" "$jobs" "$1"
}
