# shellcheck shell=bash
# The released version, built from git history for upgrade tests. GW_RELEASED_BIN names a
# directory with its gwd and gwctl instead.

released_commit=4d0d101

released_is_available() { [ -n "${GW_RELEASED_BIN:-}" ] || git -C "$GW_ROOT" cat-file -e "$released_commit^{commit}" 2>/dev/null; }

# The libraft that the current build uses: its own copy, a given directory, or the shared one.
released_raft_dir() {
    if [ -f "$GW_BIN/../libraft/lib/libraft.a" ]; then
        realpath "$GW_BIN/../libraft"
    else
        sed -n 's/^GW_RAFT_DIR:PATH=//p' "$GW_BIN/../CMakeCache.txt" | grep . || "$GW_ROOT/deploy/libraft.sh" --print
    fi
}

# released_build: prints the directory of the programs. The build's output goes to stderr.
released_build() (
    [ -z "${GW_RELEASED_BIN:-}" ] || { echo "$GW_RELEASED_BIN"; return; }
    cache=$GW_ROOT/build/released-$released_commit
    mkdir -p "$cache/source" && exec 9>"$cache/lock" && flock 9 || return
    if [ ! -x "$cache/bin/gwd" ]; then
        {
            git -C "$GW_ROOT" archive "$released_commit" | tar -x -C "$cache/source" &&
                cmake -S "$cache/source" -B "$cache/work" -G Ninja -DCMAKE_BUILD_TYPE=Debug -DCMAKE_C_FLAGS_DEBUG=-O0 \
                    -DGW_TESTS=OFF -DGW_RAFT_DIR="$(released_raft_dir)" &&
                CCACHE_BASEDIR=$cache cmake --build "$cache/work" --target gwd gwctl &&
                mv -T "$cache/work/bin" "$cache/bin"
        } >&2 || return
    fi
    rm -rf "$cache/source" "$cache/work"
    echo "$cache/bin"
)
