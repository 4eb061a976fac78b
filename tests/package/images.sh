# Builds container images with buildah, without Docker and without a registry. Source it after
# common.sh. The images are kept in $SCRATCH.

. /etc/os-release
export BUILDAH_ISOLATION=chroot
# vfs, because the overlay driver can leave a mount that keeps the folder from being removed.
images() { buildah --storage-driver vfs --root "$SCRATCH/images" --runroot "$SCRATCH/run" "$@"; }

# Writes a minimal system of this machine's Debian release, from this machine's mirror, to the
# archive or folder $1. The other arguments are mmdebstrap's.
# Like debian:slim, it drops documents, translations and apt's caches.
make_debian() {
  local mirrors=(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian'
    "Codename: $VERSION_CODENAME")
  [[ -n $("${mirrors[@]}") ]] || apt-get update -q
  mmdebstrap --variant=minbase --dpkgopt='path-exclude /usr/share/doc/*' \
    --dpkgopt='path-include /usr/share/doc/*/copyright' \
    --dpkgopt='path-exclude /usr/share/locale/*' \
    --aptopt='Dir::Cache { pkgcache ""; srcpkgcache ""; }' "${@:2}" \
    "$VERSION_CODENAME" "$1" "$("${mirrors[@]}" | sed -n 1p)"
}

# Makes the archive $1 of make_debian the image that the Dockerfiles start from.
import_base() {
  local base
  base=$(images from scratch)
  images add --quiet "$base" "$1" /
  images commit --quiet --rm "$base" "docker.io/library/debian:$VERSION_ID-slim"
}

# Builds the image `ram`. The arguments are those of `buildah build`.
build_image() { images build --pull-never --build-arg "DEBIAN=$VERSION_ID" --tag ram "$@"; }
