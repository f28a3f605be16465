#!/bin/bash
# Plain CMake for a user that has never built libraft, and GW_RAFT_SOURCE on a machine without apt.
set -u
# shellcheck source=tests/lib/tap.sh
. "$GW_ROOT/tests/lib/tap.sh"
# shellcheck source=tests/lib/cluster.sh
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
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
expect 0 "cmake --build succeeds" without_apt cmake --build "$dir/build" --parallel "$(nproc)"
check "only the product is built" test ! -e "$dir/build/tests" -a ! -e "$dir/build/bin/demo"
expect 0 "cmake --install succeeds" without_apt cmake --install "$dir/build" --prefix "$dir/prefix"
expect 0 "the installed gwd runs" "$dir/prefix/bin/gwd" --version

tar -xf "$tarball" -C "$dir/source" --strip-components 1
expect 0 "./run accepts a directory as GW_RAFT_SOURCE" without_apt env GW_RAFT_SOURCE="$dir/source" "$GW_ROOT/run" setup install
expect 0 "later verbs do not need the variable" without_apt "$GW_ROOT/run" setup install --no-install
sed -i 's/^#define RAFT_VERSION_MINOR .*/#define RAFT_VERSION_MINOR 18/' "$dir/source/include/raft.h.in"
expect 1 "another version of libraft is refused" without_apt cmake -S "$GW_ROOT" -B "$dir/build" -DGW_RAFT_SOURCE="$dir/source"
says "the error names both versions" "'0.18.1': expected version 0.22.1"
tap_end
