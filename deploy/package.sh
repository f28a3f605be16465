#!/bin/sh
# Builds the Debian package from a finished build, and prints its path. `./run package` calls it.
#
#   deploy/package.sh BUILD_DIRECTORY OUTPUT_DIRECTORY
#
# GW_PACKAGE_VERSION sets the version (default: gwd's, plus the time and hash of the last commit, so that a later
# commit is an upgrade). GW_PACKAGE_MAINTAINER sets the Maintainer field. Root is not needed.
set -eu
export LC_ALL=C
umask 022
[ $# -eq 2 ] || { echo "usage: package.sh BUILD_DIRECTORY OUTPUT_DIRECTORY" >&2; exit 2; }
build=$1 output=$2
here=$(cd "$(dirname "$0")" && pwd)

last_commit() { TZ=UTC git -C "$here" log -1 --date=format-local:%Y%m%d%H%M%S --format="$1" 2>/dev/null; }

version=$("$build/bin/gwd" --version | cut -d' ' -f2)
version=${GW_PACKAGE_VERSION:-$version$(last_commit +git%cd.%h || :)}
dpkg --validate-version "$version" 2>/dev/null ||
    { echo "package: invalid version '$version': expected a Debian version such as 0.1.0+local1" >&2; exit 2; }
maintainer=${GW_PACKAGE_MAINTAINER:-Quorumgate maintainers <maintainers@quorumgate.invalid>}
architecture=$(dpkg --print-architecture)
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(last_commit %ct || date +%s)}
export SOURCE_DATE_EPOCH

work=$(mktemp -d "${TMPDIR:-/tmp}/package.XXXXXX")
trap 'rm -rf "$work"' EXIT
trap 'exit 130' INT TERM
tree=$work/debian/quorumgate
doc=$tree/usr/share/doc/quorumgate
DESTDIR=$tree cmake --install "$build" --prefix /usr --strip >/dev/null

# Debian's conventions. The copyright file refers to the licence texts that every Debian system has.
strip --remove-section=.comment --remove-section=.note "$tree"/usr/bin/*
mv "$tree/usr/share/zsh/site-functions" "$tree/usr/share/zsh/vendor-completions"
rm "$doc/LICENSE" "$doc/LICENSE.libraft"
printf 'quorumgate (%s) unstable; urgency=medium\n\n  * Built from source. docs/operations/upgrades.md lists the changes.\n\n -- %s  %s\n' \
    "$version" "$maintainer" "$(date -uR -d "@$SOURCE_DATE_EPOCH")" >"$doc/changelog"
gzip -9n "$doc/changelog" "$tree"/usr/share/man/man?/*

mkdir "$tree/DEBIAN"
install -m 755 "$here/debian/postinst" "$here/debian/prerm" "$here/debian/postrm" "$tree/DEBIAN/"
printf 'Source: quorumgate\n\nPackage: quorumgate\nArchitecture: any\n' >"$work/debian/control"
libraries=$(cd "$work" && dpkg-shlibdeps -O debian/quorumgate/usr/bin/*)
{
    printf 'Package: quorumgate\nVersion: %s\nArchitecture: %s\nMaintainer: %s\n' "$version" "$architecture" "$maintainer"
    printf 'Installed-Size: %s\n' "$(du -sk --apparent-size "$tree/usr" | cut -f1)"
    printf 'Depends: %s, passwd, tzdata\n' "${libraries#shlibs:Depends=}"
    cat "$here/debian/control"
} >"$tree/DEBIAN/control"
(cd "$tree" && find usr -type f -print0 | sort -z | xargs -0 md5sum >DEBIAN/md5sums)

package=quorumgate_${version#*:}_$architecture.deb
dpkg-deb --root-owner-group --build "$tree" "$work/$package" >/dev/null
# Only the latest package stays, so that `apt install ./build/package/*.deb` names one file.
mkdir -p "$output"
rm -f "$output"/quorumgate_*.deb
mv "$work/$package" "$output/"
echo "$output/$package"
