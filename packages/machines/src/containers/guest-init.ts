// What runs in the guest of an image. docs/internals/wire/machines.md describes the disk that it finds.

import { INSIDE } from '../qemu/exec/enter-image.js'
import { KEEP_TIME } from './guest-clock.js'
import { RUN_COMMAND } from './guest-command.js'
import { MOUNT_LAYERS } from './guest-layers.js'
import { NOTE_RESTARTS, withRestarts } from './guest-restarts.js'
import { CHOOSE_VERSION, END_TRIAL, WATCH_TRIAL } from './guest-trial.js'
import { FILE_SYSTEMS, MOUNT_VOLUMES } from './guest-volumes.js'

/** The sector that says where the script with the settings is, as two numbers. */
export const POINTER_OFFSET: number = 64 << 10

/** An image's machine has no keyboard and one serial port, and looking for more takes time. */
export const COMMAND_LINE = 'console=ttyS0 quiet loglevel=3 panic=10 no_timer_check cryptomgr.notests 8250.nr_uarts=1'

/** Typed on the console, this line makes the guest kill its command and shut down. */
export const KILL_LINE = 'dwcp-kill'

/** The first process. It mounts the image, runs the command, and turns the machine off when that has ended. */
export const INIT: string = String.raw`#!/bin/busybox sh
/bin/busybox --install -s /bin
export PATH=/bin
mkdir -p /proc /sys /dev /disk /new
mount -t proc proc /proc; mount -t sysfs sys /sys; mount -t devtmpfs dev /dev
for module in /modules/*; do insmod "$module"; done
rm -r /modules

say() { echo "[$1 \"\"] dwcp: $2"; }
${NOTE_RESTARTS}
off() {
  forget_restarts
  cd /; sync; umount -l /new 2>/dev/null; for folder in /disk /volumes/*; do mount -o remount,ro $folder 2>/dev/null; done
  # This waits until the console has sent everything.
  stty onlcr </dev/ttyS0
  echo 0 >/proc/sys/kernel/printk
  boot_former
  poweroff -f
}
# A stop takes the disks away from a boot that is under way, which says nothing about the image.
fail() { [ -e /stopping ] || { say error "$1"; take_back "$1"; }; off; }
part() { dd if=/dev/vda bs=1M iflag=skip_bytes,count_bytes skip="$1" count="$2" status=none; }
${INSIDE}
tool() { name=$1; shift; "$tools/ld-linux-x86-64.so.2" --library-path "$tools" "$tools/$name" "$@"; }

mkdir /dev/.dwcp /dev/shm /dev/pts
cp /bin/busybox /dev/.dwcp
part $(part ${POINTER_OFFSET} 64) >/dev/.dwcp/settings
${CHOOSE_VERSION}
. /dev/.dwcp/settings
stop() {
  : >/stopping
  read -r pid </pid || { say info 'stopped before the command began'; off; }
  kill -s "$1" $pid
}
${KEEP_TIME}
stty -echo </dev/ttyS0
while read -r line; do
  [ "$line" != ${KILL_LINE} ] || { say warn 'the command has not ended in time, and is killed'; stop KILL; }
done </dev/ttyS0 2>/dev/null &
(
  for name in /sys/class/input/event*; do read -r text <$name/device/name; [ "$text" = 'Power Button' ] && cd $name; done
  dd if=/dev/input/$(basename $PWD) of=/dev/null bs=24 count=1 status=none || exit
  stop "$stop_signal" || stop KILL
) 2>/dev/null &

${FILE_SYSTEMS}
${MOUNT_LAYERS}
cd /new
mkdir -p proc sys dev
[ -e tmp ] || [ -L tmp ] || mkdir -m 1777 tmp
mount -t tmpfs shm /dev/shm; mount -t devpts -o gid=5,mode=620,ptmxmode=666 pts /dev/pts
ln -s /proc/self/fd /dev/fd; ln -s fd/0 /dev/stdin; ln -s fd/1 /dev/stdout; ln -s fd/2 /dev/stderr
mount -t proc proc proc; mount -t sysfs sys sys; mount -o rbind /dev dev
${MOUNT_VOLUMES}

ip link set lo up; ip link set eth0 up; ip address add 10.0.2.15/24 dev eth0; ip route add default via 10.0.2.2
echo "$hostname" >/proc/sys/kernel/hostname
echo 1 >/proc/sys/vm/overcommit_memory
echo 0 >/proc/sys/net/ipv4/ip_unprivileged_port_start
inside sh -c 'mkdir -p "$(readlink -f /etc)" && cd /etc || exit
  rm -f hostname hosts resolv.conf mtab
  ln -s /proc/mounts mtab
  echo "$0" >hostname
  printf "127.0.0.1 localhost\n::1 localhost\n10.0.2.15 %s\n" "$0" >hosts
  echo nameserver 10.0.2.3 >resolv.conf' "$hostname"

${WATCH_TRIAL}
${withRestarts([RUN_COMMAND, END_TRIAL].join('\n'))}
off
`
