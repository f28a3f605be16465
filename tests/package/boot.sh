#!/bin/sh
# Process 1 of a test machine, started by machine.sh in new namespaces: boot.sh ROOT WORK CGROUP
#
# Runs systemd on an overlay of ROOT whose changes go to WORK. The host's kernel settings are read-only and its
# devices are absent. All mounts are private, so they end with this process.
set -eu
root=$2/root
mkdir "$2/upper" "$2/work" "$root"
mount -t overlay overlay -o "lowerdir=$1,upperdir=$2/upper,workdir=$2/work" "$root"
echo 0 >"$3/cgroup.procs"

cd "$root"
mount -t proc proc proc
mount --bind -o ro proc/sys proc/sys
mount -t sysfs -o ro sysfs sys
mount -t tmpfs -o mode=755 tmpfs dev
for device in null zero full random urandom tty; do
    touch "dev/$device"
    mount --bind "/dev/$device" "dev/$device"
done
mkdir dev/pts
mount -t devpts -o newinstance,ptmxmode=0666 devpts dev/pts
ln -s pts/ptmx dev/ptmx
ln -sf /dev/null etc/systemd/system/getty.target
ln -sf /dev/null etc/systemd/system/timers.target
cat /etc/resolv.conf >etc/resolv.conf
cat /etc/hosts >etc/hosts

pivot_root . mnt
umount -l /mnt
exec env -i PATH=/usr/sbin:/usr/bin container=quorumgate-test unshare --cgroup sh -c '
    mount -t cgroup2 cgroup2 /sys/fs/cgroup &&
        exec setpriv --bounding-set -sys_module,-sys_time,-sys_rawio /lib/systemd/systemd'
