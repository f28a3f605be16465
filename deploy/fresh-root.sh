#!/bin/sh
# Checks that a verb of ./run works on a freshly installed machine.
#
#   deploy/fresh-root.sh [--keep] bookworm|trixie [COMMAND...]
#
# Creates a minimal Debian of that suite in a temporary directory (debootstrap, only apt), and runs each COMMAND in its
# own copy of that root, with a clean clone. The default commands are:
#
#   './run demo --for 30s --json'  and  './run test'
#
# Prints the end of each command's output and one line "ok|not ok SUITE: COMMAND in N s"; exit 1 if any failed.
# Requires root, debootstrap and git. Uses this machine's mirror, proxies and name resolution. All mounts are made in a
# private mount namespace, and no host directory is mounted into the root. So no mount outlives the command, and deleting
# the root cannot delete host files. The commands also run in a PID namespace: processes that they leave running are
# reported and end with them.
set -eu
export LC_ALL=C
repository=$(cd "$(dirname "$0")/.." && pwd)

say() { printf 'fresh-root: %s\n' "$*" >&2; }
die() { say "$*"; exit 2; }

keep=
[ "${1:-}" != --keep ] || { keep=yes; shift; }
suite=${1:-}
case $suite in bookworm | trixie) shift ;; *) die "usage: fresh-root.sh [--keep] bookworm|trixie [COMMAND...]" ;; esac
[ $# -gt 0 ] || set -- './run demo --for 30s --json' './run test'

[ "$(id -u)" = 0 ] || die "needs root"
for tool in debootstrap git unshare; do
    command -v "$tool" >/dev/null 2>&1 || die "$tool is missing"
done

work=$(mktemp -d "${TMPDIR:-/tmp}/fresh-root.XXXXXX")
# The namespaces are gone when this runs; --one-file-system protects anything else that was mounted there.
cleanup() { if [ -n "$keep" ]; then say "kept in $work"; else rm -rf --one-file-system "$work"; fi; }
trap cleanup EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

say "making a minimal $suite"
"$repository/deploy/debian-root.sh" "$suite" "$work/base" || die "cannot create a minimal $suite"

# enter ROOT COMMAND: runs in new mount and process namespaces. Tests need /proc, terminals, and a root that is a mount
# point, to make namespaces of their own.
enter() {
    unshare --mount --propagation private --pid --fork --kill-child sh -c '
        mkdir -p "$1/dev/shm" "$1/dev/pts"
        mount --bind "$1" "$1" && mount -t proc proc "$1/proc" || exit 125
        mount -t devpts -o newinstance,ptmxmode=0666 devpts "$1/dev/pts" && ln -sf pts/ptmx "$1/dev/ptmx" || exit 125
        exec env -i PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin HOME=/root TERM=dumb \
            ${http_proxy:+http_proxy="$http_proxy"} ${https_proxy:+https_proxy="$https_proxy"} ${no_proxy:+no_proxy="$no_proxy"} \
            chroot "$1" sh -c "cd /srv/quorumgate && $2"
    ' enter "$1" "$2"
}

failed=0
number=0
for command in "$@"; do
    number=$((number + 1))
    root=$work/$number
    cp -a "$work/base" "$root"
    git clone -q --no-hardlinks "$repository" "$root/srv/quorumgate"
    say "$suite: $command"
    started=$(date +%s)
    status=0
    # After the command ends, list the processes that it left running in its namespace.
    enter "$root" "( $command ); status=\$?; for p in /proc/[0-9]*; do n=\${p#/proc/}; [ \$n = 1 ] || [ \$n = \$\$ ] || [ ! -s \$p/cmdline ] || echo \"left running: \$(tr '\\0' ' ' <\$p/cmdline)\"; done; exit \$status" \
        >"$work/$number.out" 2>"$work/$number.err" || status=$?
    took=$(($(date +%s) - started))
    echo "--- $suite: $command: last lines"
    tail -n 15 "$work/$number.err" | sed 's/^/  err  /'
    grep -E '^(not ok|== )' "$work/$number.out" | sed 's/^/  sum  /' || :
    # The JSON of the demo is its first line.
    { head -n 1 "$work/$number.out"; tail -n +2 "$work/$number.out" | tail -n 40; } | sed 's/^/  out  /'
    ! grep -q '^left running: ' "$work/$number.out" || status=99
    if [ "$status" = 0 ]; then echo "ok $suite: $command in $took s"; else echo "not ok $suite: $command: status $status after $took s"; failed=1; fi
    [ -n "$keep" ] || rm -rf --one-file-system "$root"
done
exit "$failed"
