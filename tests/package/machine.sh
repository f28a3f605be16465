# shellcheck shell=bash
# Test machines: a minimal Debian booted by its own systemd, in its own namespaces. Source it after tap.sh and
# cluster.sh, then call machines_open. One machine runs at a time.
#
#   machine_start SUITE     boots bookworm or trixie; the root is made once and cached in ~/.cache/quorumgate/roots
#   machine_stop            ends it and discards its changes
#   inside COMMAND...       runs a command in the machine, which has only a loopback interface
#   online COMMAND...       the same with the host's network, for apt
#   beside COMMAND...       runs a program of the host on the machine's network, so the machine needs no test tools
#   page_in HOW NAME        runs a block of the docs (tests/lib/pages.sh) in the machine, as root; HOW is inside or online
#   put PATH                writes standard input to a file in the machine
# shellcheck disable=SC2154 # dir is set by cluster_open

machine_pid='' machine_parent='' machine_cgroup='' application_pid=''

machines_open() { # TEST: skips the test where no machine can run
    local why=''
    cgroups=$(awk '$3 == "cgroup2" { print $2; exit }' /proc/mounts)
    unshare --mount --pid --net --fork true 2>/dev/null || why='cannot create namespaces'
    [ -w "$cgroups" ] || why='no writable cgroup2 file system'
    grep -qw overlay /proc/filesystems || why='no overlay file system'
    command -v debootstrap >/dev/null || why='debootstrap is not installed'
    [ "$(id -u)" = 0 ] || why='needs root'
    [ -z "$why" ] || { skip "$1" "$why"; exit 0; }
    cluster_open
    trap 'machine_stop; cluster_close' EXIT
}

machine_root() { # SUITE: prints the cached root
    local root=${XDG_CACHE_HOME:-$HOME/.cache}/quorumgate/roots/$1
    mkdir -p "${root%/*}"
    (
        flock 9
        [ ! -d "$root" ] || exit 0
        rm -rf --one-file-system "$root.new"
        "$GW_ROOT/deploy/debian-root.sh" "$1" "$root.new" systemd systemd-sysv && mv "$root.new" "$root"
    ) 9>"$root.lock" && echo "$root"
}

machine_enter() { # NSENTER_OPTION COMMAND...
    nsenter --target "$machine_pid" --mount --pid --uts --ipc "$1" env -i HOME=/root DEBIAN_FRONTEND=noninteractive \
        PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin ${http_proxy:+"http_proxy=$http_proxy"} "${@:2}"
}
inside() { machine_enter --net "$@"; }
online() { machine_enter -- "$@"; }
beside() { nsenter --target "$machine_pid" --net "$@"; }
# shellcheck disable=SC2016 # the inner shell expands it
put() { inside sh -c 'mkdir -p "${1%/*}" && cat >"$1"' put "$1"; }
# The machine has no sudo, and console blocks have prompts.
page_in() {
    expect 0 "${suite:?}: the documented commands '$2' succeed" \
        "$1" bash -ec "cd; sudo() { \"\$@\"; }; $(page_text "$2" | sed 's/^\$ //')"
}

machine_has_booted() {
    machine_pid=$(pgrep -x -P "$machine_parent" systemd) &&
        inside systemctl is-system-running 2>/dev/null | grep -qxE 'running|degraded'
}

machine_start() { # SUITE
    local root
    root=$(machine_root "$1") || { not_ok "$1: a root is made"; return 1; }
    machine_cgroup=$cgroups/quorumgate-test.$$
    mkdir "$dir/machine" "$machine_cgroup"
    unshare --mount --propagation private --pid --net --uts --ipc --fork --kill-child \
        "$GW_ROOT/tests/package/boot.sh" "$root" "$dir/machine" "$machine_cgroup" >"$dir/boot.log" 2>&1 </dev/null &
    machine_parent=$!
    wait_until 60 machine_has_booted && return 0
    not_ok "$1: systemd boots"
    sed 's/^/#   /' "$dir/boot.log"
    return 1
}

machine_cgroup_remove() { find "$machine_cgroup" -depth -type d -exec rmdir {} + 2>/dev/null; }

machine_stop() {
    [ -n "$machine_parent" ] || return 0
    if [ "$tap_failed" -ne 0 ] && [ -n "$machine_pid" ]; then
        inside journalctl -u gwd -o cat --no-pager | grep -av '^{"ts"' | tail -n 60 | sed 's/^/#   /'
    fi
    {
        kill -KILL "${machine_pid:-$machine_parent}" ${application_pid:+"$application_pid"}
        wait "$machine_parent" ${application_pid:+"$application_pid"}
    } 2>/dev/null
    wait_until 10 machine_cgroup_remove
    rm -rf --one-file-system "$dir/machine"
    machine_pid='' machine_parent='' application_pid=''
}

# The application behind the gateway, on port 3000 of the machine.
application_start() {
    nsenter --target "$machine_pid" --net "$GW_BIN/upstream" --listen 127.0.0.1:3000 --name my-app >/dev/null 2>&1 &
    application_pid=$!
    wait_until 10 beside curl -sf -o /dev/null http://127.0.0.1:3000/healthz
}
application_is_served() { # [HOST]
    beside curl -sf --noproxy '*' --max-time 5 -H "host: ${1:-app.example}" http://127.0.0.1:80/hello | grep -q my-app
}

unit_property() { inside systemctl show --property "$1" --value gwd; }
unit_is() { [ "$(unit_property ActiveState)" = "$1" ]; }
