#!/bin/sh
# Builds the image of deploy/Dockerfile, even if no image can be pulled and builds cannot reach Debian's packages.
#
#   deploy/image.sh [TAG]          default: quorumgate:dev, which docker-compose.yml uses
#   deploy/image.sh prometheus     quorumgate-prometheus:dev for the profile obs: Debian's Prometheus, by debootstrap
#
# 1. Gets the base debian:trixie-slim: the local image, else a pull, else debootstrap under that name (about 30 seconds).
# 2. Builds on the host network, because a bridge network may have no outside access.
# 3. If containers still cannot fetch packages, creates base images that contain them with debootstrap, and builds again.
#
# The images are kept for the next run: debian:trixie-slim, and from step 3 quorumgate-builder and quorumgate-runtime.
# GW_IMAGE_SEALED=yes skips to step 3. The steps that use debootstrap require root.
set -eu
export LC_ALL=C
cd "$(dirname "$0")/.."
tag=${1:-quorumgate:dev}
base=debian:trixie-slim

say() { printf 'image: %s\n' "$*" >&2; }
die() { say "$*"; exit 2; }

command -v docker >/dev/null 2>&1 || die "docker is missing; install docker.io, or Docker's own packages"
docker info >/dev/null 2>&1 || die "cannot reach the Docker daemon; start it, or get permission to use it"

work=
trap '[ -z "$work" ] || rm -rf --one-file-system "$work"' EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

has() { docker image inspect "$1" >/dev/null 2>&1; }

# make NAME PACKAGE...: an image of a minimal Debian and these packages.
make() {
    image=$1
    shift
    say "making $image with debootstrap"
    work=$(mktemp -d "${TMPDIR:-/tmp}/image.XXXXXX")
    deploy/debian-root.sh trixie "$work/root" "$@" || die "$image could not be made"
    # Docker supplies its own copies of the first two files. Slim images omit the rest.
    rm -rf "$work"/root/etc/hosts "$work"/root/etc/resolv.conf "$work"/root/var/cache/apt/archives/*.deb \
        "$work"/root/usr/share/doc/* "$work"/root/usr/share/man/* "$work"/root/usr/share/locale/*
    [ "$image" != quorumgate-builder:trixie ] || libraft_into "$work/root"
    tar -C "$work/root" -c . | docker import --change 'CMD ["bash"]' - "$image" >/dev/null || die "$image could not be imported"
    rm -rf --one-file-system "$work"
    work=
}

# Builds libraft inside the root, against its C library, but with the host's network.
libraft_into() { # ROOT
    mkdir -p "$1/tmp/deploy"
    cp deploy/libraft.sh "$1/tmp/deploy/"
    cat /etc/resolv.conf >"$1/etc/resolv.conf"
    cat /etc/hosts >"$1/etc/hosts"
    chroot "$1" env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root \
        sh -c 'apt-get -q update >/dev/null && /tmp/deploy/libraft.sh' >&2 || die "libraft could not be built"
    rm -rf "$1/tmp/deploy" "$1"/etc/resolv.conf "$1"/etc/hosts
}

if [ "$tag" = prometheus ]; then
    has quorumgate-prometheus:dev || make quorumgate-prometheus:dev prometheus
    say "quorumgate-prometheus:dev is ready"
    exit 0
fi

if ! has "$base"; then
    say "pulling $base"
    timeout 120 docker pull -q "$base" >/dev/null 2>&1 || make "$base"
fi

build() { # NETWORK ARGUMENTS...
    network=$1
    shift
    docker build --network "$network" -f deploy/Dockerfile -t "$tag" "$@" . >&2
}

# If packages are reachable, the build failed for another reason, and prepared base images would not help.
packages_reached() { docker run --rm --network host "$base" apt-get -q update >/dev/null 2>&1; }

sealed=${GW_IMAGE_SEALED:-}
if [ "$sealed" != yes ] && ! build host; then
    ! packages_reached || die "the build failed; its messages are above"
    sealed=yes
fi
if [ "$sealed" = yes ]; then
    say "containers cannot fetch packages; using base images that contain them"
    has quorumgate-runtime:trixie || make quorumgate-runtime:trixie \
        iproute2 libcares2 libcrypt1 libidn2-0 libjansson4 liblmdb0 libnghttp2-14 libpcre2-8-0 libssl3t64 liburing2 libuv1t64 libxxhash0 libyaml-0-2 tzdata zlib1g
    has quorumgate-builder:trixie || make quorumgate-builder:trixie \
        cmake ninja-build gcc binutils pkgconf libc6-dev libuv1-dev libssl-dev libmsgpack-c-dev liblmdb-dev libyaml-dev \
        libcrypt-dev libidn2-dev libjansson-dev libc-ares-dev libpcre2-dev zlib1g-dev libxxhash-dev libnghttp2-dev liburing-dev dpkg-dev patch xz-utils debian-archive-keyring
    build none --build-arg BUILDER=quorumgate-builder:trixie --build-arg RUNTIME=quorumgate-runtime:trixie ||
        die "the build failed; its messages are above"
fi
say "$tag is built"
