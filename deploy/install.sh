#!/bin/sh
# The steps of `./run install` that touch the prefix.
#
#   deploy/install.sh check PREFIX        fail with one line unless this user can install into PREFIX
#   deploy/install.sh copy FROM PREFIX    copy the staged tree FROM into PREFIX: all files, or none
#
# After a copy into /usr or /usr/local as root, it also creates the service's user and reloads systemd's units.
set -eu
export LC_ALL=C
umask 022

refuse() { # CAUSE
    echo "install: cannot install into '$prefix': $1; fix that, or choose a writable directory with --prefix" >&2
    exit 1
}

# Fails unless DIRECTORY is writable or can be created. It tries, because test -w is true for root almost everywhere.
check_directory() { # DIRECTORY
    existing=$1
    while [ ! -e "$existing" ] && [ ! -L "$existing" ]; do existing=$(dirname "$existing"); done
    [ -d "$existing" ] || refuse "'$existing' is not a directory"
    probe=$(mktemp -d "$existing/.quorumgate.XXXXXX" 2>&1) || refuse "'$existing' is not writable (${probe##*: })"
    rmdir "$probe"
}

check() {
    for directory in bin libexec/quorumgate lib/systemd/system lib/sysusers.d share/quorumgate share/doc/quorumgate \
        share/man/man1 share/man/man5 share/man/man8 share/bash-completion/completions share/zsh/site-functions \
        share/fish/vendor_completions.d; do
        check_directory "${prefix%/}/$directory"
    done
}

make_directory() { # DIRECTORY: like mkdir -p, and records what it creates
    [ ! -d "$1" ] || return 0
    make_directory "$(dirname "$1")"
    cause=$(mkdir "$1" 2>&1) || refuse "cannot create '$1' (${cause##*: })"
    created="$1
$created"
}

roll_back() {
    echo "$files" | while read -r file; do rm -f "$prefix/$file$suffix" 2>/dev/null || :; done
    echo "$created" | while read -r directory; do [ -z "$directory" ] || rmdir "$directory"; done
}

# Files get their names only after all are written. A rename also replaces a program safely while it runs.
copy() { # FROM
    files=$(cd "$1" && find . -type f | cut -c3-)
    created='' suffix=.new.$$
    trap roll_back EXIT
    trap 'exit 130' INT TERM
    while read -r file; do
        make_directory "$(dirname "$prefix/$file")"
        [ ! -d "$prefix/$file" ] || refuse "'$prefix/$file' is a directory"
        cause=$(cp "$1/$file" "$prefix/$file$suffix" 2>&1) || refuse "cannot write '$prefix/$file' (${cause##*: })"
    done <<FILES
$files
FILES
    trap '' INT TERM
    echo "$files" | while read -r file; do mv -f "$prefix/$file$suffix" "$prefix/$file"; done
    trap - EXIT INT TERM
}

prepare_service() {
    if command -v systemd-sysusers >/dev/null 2>&1; then systemd-sysusers "$prefix/lib/sysusers.d/quorumgate.conf" >&2; fi
    if [ -d /run/systemd/system ]; then systemctl daemon-reload; fi
}

case ${1:-}:$# in
check:2)
    prefix=$2
    check
    ;;
copy:3)
    prefix=$3
    copy "$2"
    case $(id -u):$prefix in 0:/usr | 0:/usr/local) prepare_service ;; esac
    ;;
*)
    echo "usage: install.sh check PREFIX | copy FROM PREFIX" >&2
    exit 2
    ;;
esac
