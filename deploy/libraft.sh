#!/bin/sh
# Builds libraft 0.22.1 as a static library, unless it is up to date.
#
#   deploy/libraft.sh [--source DIR_OR_TARBALL] [--into DIR] [--check | --print]
#
#   --source   build from this source (default: $GW_RAFT_SOURCE, else Debian's source package)
#   --into     put include/ and lib/ there (default: quorumgate/raft-0.22.1 in the user's cache)
#   --check    only exit 0 if it is up to date, and 1 if not
#   --print    only print the directory
#
# The packaged libraries do not work: Debian 12 has 0.15.0, and Debian 13's 0.22.1 hides a function that the store
# needs (LegacyFireCompletedRequests) and is compiled with NDEBUG, which ignores failed steps.
#
# Without a given source, apt fetches trixie's source package from this machine's Debian mirror into a private
# directory. apt checks the archive's signature, and the tarball's SHA-256 is checked here. This needs no root and
# does not change apt's configuration.
set -eu
export LC_ALL=C

version=0.22.1
package_version=$version-1
orig_sha256=7e45b6f24f3671c9bfd5b146814493f87cb2e560712bd469c1f5969a4b94291a
keyring=/usr/share/keyrings/debian-archive-keyring.gpg
recipe=2 # raise it when flags or file lists change: an older build is then replaced

say() { printf 'libraft: %s\n' "$*" >&2; }
die() { say "$*"; exit 2; }

target=${XDG_CACHE_HOME:-${HOME:-/tmp}/.cache}/quorumgate/raft-$version
given=${GW_RAFT_SOURCE:-}
action=build
while [ $# -gt 0 ]; do
    case $1 in
    --check | --print) action=${1#--} ;;
    --source) given=${2:?--source needs a directory or a tarball}; shift ;;
    --into) target=${2:?--into needs a directory}; shift ;;
    *) die "unknown argument '$1': expected --source, --into, --check or --print" ;;
    esac
    shift
done

# A checksum of the given source, so that a changed source is built again.
fingerprint() {
    if [ -d "$given" ]; then
        cat "$given"/include/raft.h.in "$given"/src/*.[ch]
    else
        cat "$given"
    fi 2>/dev/null | sha256sum
}

is_built() {
    [ -f "$target/lib/libraft.a" ] && [ -f "$target/lib/libraft-asan.a" ] && [ -f "$target/include/raft.h" ] &&
        [ "$(cat "$target/recipe" 2>/dev/null)" = "$recipe" ] &&
        { [ -z "$given" ] || [ "$(cat "$target/source" 2>/dev/null)" = "$(fingerprint)" ]; }
}

case $action in
check) is_built && exit 0 || exit 1 ;;
print) printf '%s\n' "$target"; exit 0 ;;
esac
if is_built; then exit 0; fi
[ ! -e "$target" ] || [ -f "$target/recipe" ] || [ -z "$(ls -A "$target")" ] ||
    die "'$target' holds other files: remove it, or name another directory"

compiler=$(command -v gcc || command -v cc) || die "no C compiler found: install gcc"
for tool in ar nm tar sha256sum; do
    command -v "$tool" >/dev/null 2>&1 || die "'$tool' is missing: install it, or run ./run setup"
done

work=$(mktemp -d "${TMPDIR:-/tmp}/libraft.XXXXXX")
stage=
trap 'rm -rf "$work" ${stage:+"$stage"}' EXIT
trap 'exit 130' INT
trap 'exit 143' TERM
mkdir "$work/source" "$work/include" "$work/plain" "$work/asan"

private_apt() {
    apt-get -q -o Dir::Etc::SourceList="$work/trixie.sources" -o Dir::Etc::SourceParts=/dev/null \
        -o Dir::State::Lists="$work/lists" -o Dir::Cache="$work/cache" -o Acquire::Retries=3 \
        -o Acquire::AllowInsecureRepositories=false -o Acquire::Languages=none "$@" >>"$work/apt.log" 2>&1
}

# Sets $origin to the tarball of Debian's source package. That package has no patches.
fetch() {
    instead="or set GW_RAFT_SOURCE to the source of libraft $version (see docs/getting-started/install.md)"
    { command -v apt-get >/dev/null 2>&1 && [ -f "$keyring" ]; } ||
        die "cannot fetch the source without apt and debian-archive-keyring: install them, $instead"
    # The first source that is Debian's main archive. apt knows origin and label only after an update.
    # shellcheck disable=SC2016 # apt expands these
    uri=$(apt-get indextargets --format '$(REPO_URI)|$(ORIGIN)|$(LABEL)|$(COMPONENT)' 'Created-By: Packages' 2>/dev/null |
        awk -F'|' '$2 == "Debian" && $3 == "Debian" && $4 == "main" && !seen { print $1; seen = 1 }')
    [ -n "$uri" ] || die "apt knows no Debian archive: run apt-get update as root, $instead"

    chmod 755 "$work" # apt downloads as its own user
    mkdir -p "$work/lists/partial" "$work/cache/archives/partial" "$work/download"
    # The name must end in .sources, or apt reads it in the one-line format.
    printf 'Types: deb-src\nURIs: %s\nSuites: trixie\nComponents: main\nSigned-By: %s\n' "$uri" "$keyring" \
        >"$work/trixie.sources"
    say "fetching the source package raft $package_version from this machine's Debian mirror"
    if ! { private_apt update && (cd "$work/download" && private_apt source --download-only "raft=$package_version"); }; then
        cat "$work/apt.log" >&2
        die "cannot fetch the source package raft $package_version: fix the error above, $instead"
    fi
    origin=$(echo "$work"/download/raft_"$version".orig.tar.*z)
    sum=$(sha256sum "$origin" | cut -d' ' -f1)
    [ "$sum" = "$orig_sha256" ] || die "the tarball's SHA-256 is $sum: expected $orig_sha256"
}

origin=$given
[ -n "$origin" ] || fetch
if [ -d "$origin" ]; then
    source=$(cd "$origin" && pwd)
elif [ -f "$origin" ]; then
    tar -xf "$origin" -C "$work/source" --no-same-owner 2>/dev/null ||
        die "cannot unpack '$origin': expected a tarball of libraft $version"
    source=$work/source
    for directory in "$work"/source/*/; do
        [ ! -f "$directory/include/raft.h.in" ] || source=$directory
    done
else
    die "'$origin' does not exist: set GW_RAFT_SOURCE to a directory or a tarball of libraft $version"
fi

[ -f "$source/include/raft.h.in" ] || die "'$origin' has no include/raft.h.in: expected the source of libraft $version"
found=$(awk '/^#define RAFT_VERSION_(MAJOR|MINOR|RELEASE) / { printf "%s%s", dot, $3; dot = "." }' "$source/include/raft.h.in")
[ "$found" = "$version" ] || die "'$origin' is libraft '$found': expected version $version"

# The sources include "../include/raft.h", so they are copied next to the generated header. A given directory stays
# unchanged.
cp -R "$source/src" "$work/src"
chmod -R u+w "$work/src"
sed 's/@enable_v0@//' "$source/include/raft.h.in" >"$work/include/raft.h"

say "compiling: static, assertions on, once plain and once for AddressSanitizer"
# build DIRECTORY ARCHIVE FLAGS...: every source but the uv backend and the fixture, as one archive.
build() {
    directory=$1 archive=$2
    shift 2
    (cd "$directory" && printf '%s\n' ../src/*.c | grep -vE '/(uv|fixture)[^/]*$' |
        xargs -n 4 -P 4 "$compiler" -std=gnu11 -g -fPIC -UNDEBUG -fno-strict-aliasing -w -I../include "$@" -c) ||
        die "the source did not compile"
    ar rcs "$archive" "$directory"/*.o
    # Assertions are required: without them, a failed step silently stores nothing.
    nm "$archive" | grep -q ' U __assert_fail$' || die "the build has no assertions; refusing to use it"
    nm "$archive" | grep -q ' T LegacyFireCompletedRequests$' || die "the build lacks LegacyFireCompletedRequests"
}
build "$work/plain" "$work/libraft.a" -O2 -fstack-protector-strong -D_FORTIFY_SOURCE=2
build "$work/asan" "$work/libraft-asan.a" -O1 -fno-omit-frame-pointer -fsanitize=address

# Installed by one rename, so that an interrupted or a second concurrent run leaves a whole directory or none.
mkdir -p "$(dirname "$target")"
stage=$(mktemp -d "$target.new.XXXXXX")
mkdir -p "$stage/include" "$stage/lib"
cp "$work/include/raft.h" "$stage/include/"
cp "$work/libraft.a" "$work/libraft-asan.a" "$stage/lib/"
cp "$source/LICENSE" "$stage/"
if [ -n "$given" ]; then
    fingerprint >"$stage/source"
else
    cp "$origin" "$stage/" # usable as GW_RAFT_SOURCE on a machine without apt
fi
printf '%s\n' "$recipe" >"$stage/recipe"
chmod 755 "$stage"
if [ -e "$target" ]; then mv "$target" "$stage.old" && { mv -T "$stage" "$target"; rm -rf "$stage.old"; }
else mv -T "$stage" "$target"; fi
stage=
say "installed in $target"
