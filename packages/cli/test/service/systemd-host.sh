#!/bin/bash
# Usage: systemd-host.sh FOLDER CGROUP REPOSITORY NODE, in mount, network and PID namespaces of its own (systemd-host.ts).
# Boots a copy of this host's files under its systemd, once for each line of standard input, and prints "off" after each shutdown.
set -euo pipefail
folder=$1 cgroup=$2 repository=$3 node=$4
root=$folder/root

if [ "${5:-}" = boot ]; then
  mount --bind "$root" "$root"
  cd "$root"
  # systemd gets no device, no setting and no module of the kernel to change.
  mount -t proc proc proc
  mount --bind -o ro proc/sys proc/sys
  mount -t sysfs -o ro sysfs sys
  mount -t cgroup2 cgroup2 sys/fs/cgroup
  for name in dev run tmp root; do mount -t tmpfs -o mode=755 tmpfs $name; done
  chmod 1777 tmp
  for name in null zero full random urandom; do touch dev/$name && mount --bind /dev/$name dev/$name; done
  # The kernel stays the same, so its id of the boot would too.
  cat /proc/sys/kernel/random/uuid > run/boot_id
  mount --bind run/boot_id proc/sys/kernel/random/boot_id
  mkdir -p ".$repository" mnt
  mount --bind -o ro "$repository" ".$repository"
  mount --bind -o ro "$node" usr/local/bin/node
  pivot_root . mnt
  umount --lazy /mnt
  exec env -i container=dwcp-test setpriv --bounding-set -sys_module,-sys_time,-sys_rawio,-sys_boot,-mknod,-syslog,-audit_control,-audit_read \
    /lib/systemd/systemd --unit=multi-user.target
fi

ip link set lo up
mount -t tmpfs tmpfs "$folder"
mkdir "$folder"/{upper,work,root}
mount -t overlay overlay -o "lowerdir=/,upperdir=$folder/upper,workdir=$folder/work" "$root"
# None of this host's services starts, not even D-Bus, which a small Debian lacks. Only the journal does.
chroot "$root" bash -euc '
  rm -rf /etc/systemd/system /lib/systemd/system/*.wants /lib/systemd/system-{generators,shutdown} /etc/fstab /var/log/journal
  rm -rf /etc/dwcp /var/lib/dwcp /etc/machine-id /usr/local/bin/{node,dwcp}
  mkdir -p /etc/systemd/system/sysinit.target.wants /var/log/journal
  ln -s /lib/systemd/system/systemd-{journald,journal-flush}.service /etc/systemd/system/sysinit.target.wants
  echo 0123456789abcdef0123456789abcdef > /etc/machine-id
  touch /usr/local/bin/node /etc/dwcp-test-host
  ln -s "$0/packages/cli/dist/main.js" /usr/local/bin/dwcp' "$repository"

for ((boot = 1; ; boot++)); do
  read -r || exit 0
  mkdir "$cgroup/$boot"
  # Only systemd enters the cgroup, since one with other processes could give no controller to its units.
  unshare --mount --pid --fork --uts --ipc sh -ec 'echo 0 > "$0/cgroup.procs"; exec unshare --cgroup bash "$@" boot' \
    "$cgroup/$boot" "$0" "$@" < /dev/null >&2 || true
  echo off
done
