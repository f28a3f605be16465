#!/bin/bash
# Plain CMake for a user that has never built libraft, and GW_RAFT_SOURCE on a machine without apt.
set -u
# shellcheck source=tests/lib/tap.sh
. "$GW_ROOT/tests/lib/tap.sh"
# shellcheck source=tests/lib/cluster.sh
. "$GW_ROOT/tests/lib/cluster.sh"
# shellcheck source=tests/lib/pages.sh
. "$GW_ROOT/tests/lib/pages.sh"
cluster_open
pages_open cmake
unset GW_RAFT_SOURCE

grep -qx ID=debian /etc/os-release || { skip "plain CMake" "libraft's source is fetched only on Debian"; exit 0; }
expect 0 "cmake fetches and builds libraft" env XDG_CACHE_HOME="$dir/fetched" cmake -S "$GW_ROOT" -B "$dir/default"
check "the default build is optimized" grep -qx CMAKE_BUILD_TYPE:STRING=RelWithDebInfo "$dir/default/CMakeCache.txt"
tarball=$(echo "$dir"/fetched/quorumgate/raft-*/raft_*.tar.*)

# From here on, apt and dpkg fail.
mkdir "$dir/bin" "$dir/source"
for tool in apt-get dpkg dpkg-source; do ln -s /bin/false "$dir/bin/$tool"; done
without_apt() { PATH=$dir/bin:$PATH XDG_CACHE_HOME=$dir/cache "$@"; }

expect 1 "cmake fails without a source of libraft" without_apt cmake -S "$GW_ROOT" -B "$dir/build"
says "the error names GW_RAFT_SOURCE" GW_RAFT_SOURCE
# Debug compiles faster, and the other tests build the optimized programs.
expect 0 "cmake accepts a tarball as GW_RAFT_SOURCE" \
    without_apt cmake -S "$GW_ROOT" -B "$dir/build" -DGW_RAFT_SOURCE="$tarball" -DCMAKE_BUILD_TYPE=Debug
# The documented commands reuse that configuration, and what they do as root goes to $dir/root.
sudo() {
    case $1 in
    systemd-sysusers) cat "$dir"/root/usr/local/lib/sysusers.d/*.conf ;;
    *) DESTDIR=$dir/root "$@" ;;
    esac
}
cmake() {
    local argument arguments=()
    for argument in "$@"; do
        case $argument in .) arguments+=("$GW_ROOT") ;; *) arguments+=("$argument") ;; esac
    done
    command cmake "${arguments[@]}"
}
cd "$dir" || exit 1
without_apt page 0 plain
says "the installation defines user gw" '^u +gw '
check "the programs are installed in /usr/local" test -x "$dir/root/usr/local/bin/gwd"
check "only the product is built" test ! -e "$dir/build/tests" -a ! -e "$dir/build/bin/demo"
expect 0 "cmake --install succeeds" without_apt cmake --install "$dir/build" --prefix "$dir/prefix"
expect 0 "the installed gwd runs" "$dir/prefix/bin/gwd" --version

tar -xf "$tarball" -C "$dir/source" --strip-components 1
expect 0 "./run accepts a directory as GW_RAFT_SOURCE" without_apt env GW_RAFT_SOURCE="$dir/source" "$GW_ROOT/run" setup install
expect 0 "later verbs do not need the variable" without_apt "$GW_ROOT/run" setup install --no-install
sed -i 's/^#define RAFT_VERSION_MINOR .*/#define RAFT_VERSION_MINOR 18/' "$dir/source/include/raft.h.in"
expect 1 "another version of libraft is refused" without_apt cmake -S "$GW_ROOT" -B "$dir/build" -DGW_RAFT_SOURCE="$dir/source"
says "the error names both versions" "'0.18.1': expected version 0.22.1"
pages_done
tap_end
