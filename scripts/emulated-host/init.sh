#!/bin/busybox sh
# The first process of the emulated host. Its root is the real one, read-only, under a layer in memory that takes what it writes.
set -e
/bin/busybox --install -s /bin
mount -t devtmpfs dev /dev
for module in /modules/*; do insmod "$module"; done
options=trans=virtio,version=9p2000.L,msize=512000
mount -t 9p -o "$options,cache=loose,ro" host /host
mount -t tmpfs changes /changes
mkdir /changes/upper /changes/work
mount -t overlay -o lowerdir=/host,upperdir=/changes/upper,workdir=/changes/work root /new
mount --move /dev /new/dev
mount -t proc proc /new/proc
mount -t sysfs sys /new/sys
mount -t tracefs trace /new/sys/kernel/tracing
mkdir /new/dev/shm
mount -t tmpfs shm /new/dev/shm
mount -t tmpfs run /new/run
mkdir /new/run/job
mount -t 9p -o "$options" job /new/run/job
ln -s /proc/self/fd /new/dev/fd
ip link set lo up
ulimit -l unlimited
status=0
chroot /new /bin/bash /run/job/command < /new/dev/null || status=$?
echo "$status" > /new/run/job/status
poweroff -f
