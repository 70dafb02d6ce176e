/**
 * The first process of the guest. It starts the servers, and then writes files to the disk for as long as /rate names a size. Their
 * checksums stay in memory, so a write that the disk has lost is found even if the file is whole in an older version.
 */
const INIT = `#!/bin/busybox sh
/bin/busybox --install -s /bin
export PATH=/bin
mount -t proc proc /proc; mount -t sysfs sys /sys; mount -t devtmpfs dev /dev
for module in /modules/*; do insmod "$module"; done
ip link set lo up; ip link set eth0 up; ip address add 10.0.2.15/24 dev eth0; ip route add default via 10.0.2.2
mkdir -p /etc; echo nameserver 10.0.2.3 >/etc/resolv.conf
if [ -b /dev/vda ] && ! mount -t ext4 /dev/vda /data 2>/dev/null; then
  mke2fs -b 4096 -i 65536 /dev/vda >/dev/null && mount -t ext4 /dev/vda /data || poweroff -f
fi
echo 1 >/proc/sys/vm/overcommit_memory
echo 0 >/rate
if [ -d /data/sums ]; then cp /data/sums/* /sums; rm -r /data/sums; fi
/await-power-button &
appendonly=no; [ ! -d /data/appendonlydir ] || appendonly=yes
redis-server --dir /data --protected-mode no --save '' --appendonly $appendonly --appendfsync always --loglevel warning >/dev/null &
until echo PING | nc 127.0.0.1 6379 2>/dev/null | grep -q PONG; do sleep 0.1; done
httpd -h /www
echo READY
count=0
while :; do
  sleep 0.2
  read -r kib </rate
  [ "\${kib:-0}" -gt 0 ] || { [ "$kib" != 0 ] || : >/idle; continue; }
  count=$((count + 1))
  name=written-$((count % 200))
  dd if=/dev/urandom of="/data/$name" bs="\${kib}k" count=1 iflag=fullblock conv=fsync status=none
  md5sum "/data/$name" >"/sums/$name"
done
`

/** Shuts the guest down when its power button is pressed. Redis's records and the checksums go to the disk, where the next boot finds them. */
const AWAIT_POWER_BUTTON = `#!/bin/sh
button=$(grep -l '^Power Button' /sys/class/input/event*/device/name | cut -d/ -f5 | tail -n 1)
dd if="/dev/input/$button" of=/dev/null bs=24 count=1 status=none || exit
echo 0 >/rate
rm -f /idle
until [ -e /idle ]; do sleep 0.05; done
printf 'SAVE\\nQUIT\\n' | nc 127.0.0.1 6379 >/dev/null
cp -r /sums /data/sums
mount -o remount,ro /data
poweroff -f
`

/** Runs the query as a script, with the request's body as its input. The last line of the answer is its exit status. */
const RUN = `#!/bin/sh
printf '\\r\\n'
(eval "$(httpd -d "$QUERY_STRING")") 2>&1
printf '\\nexit %s' $?
`

/** Holds the writer, empties the page cache, and reads each file from the disk again. It prints how many are right, and of how many. */
export const CHECK_FILES = `read -r kib </rate
echo 0 >/rate
rm -f /idle
until [ -e /idle ]; do sleep 0.05; done
sync; echo 3 >/proc/sys/vm/drop_caches
cat /sums/* >/all-sums 2>/dev/null
echo "$(md5sum -c /all-sums 2>/dev/null | grep -c ': OK$') $(wc -l </all-sums)"
echo "$kib" >/rate`

/** Has Redis write all its records to a log, which it syncs before each answer from then on. The next boot finds that log. */
export const SYNC_WRITES = `ask() { printf '%s\\nQUIT\\n' "$1" | nc 127.0.0.1 6379; }
ask 'CONFIG SET appendonly yes' >/dev/null
until [ "$(ask 'INFO persistence' | grep -cE '^aof_(enabled:1|rewrite_(in_progress|scheduled):0)')" = 3 ]; do sleep 0.1; done
sync`

/** The scripts of the guest, by their paths in it. */
export const GUEST_SCRIPTS: Readonly<Record<string, string>> = {
  init: INIT,
  'await-power-button': AWAIT_POWER_BUTTON,
  'www/cgi-bin/run': RUN,
}
