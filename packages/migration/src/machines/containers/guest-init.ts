// What runs in the guest of an image. docs/reference/images.md describes the disk that it finds.

/** The sector that says where the script with the settings is, as two numbers. */
export const POINTER_OFFSET: number = 64 << 10

/** An image's machine has no keyboard and one serial port, and looking for more takes time. */
export const COMMAND_LINE = 'console=ttyS0 quiet loglevel=3 panic=10 no_timer_check cryptomgr.notests 8250.nr_uarts=1'

/** Typed on the console, this line makes the guest kill its command and shut down. */
export const KILL_LINE = 'dwcp-kill'

/**
 * The first process. At the first boot it makes a file system, and unpacks each layer into a folder of its own. Then it joins them with
 * overlayfs, as Docker does, runs the command, and turns the machine off when that has ended.
 */
export const INIT: string = String.raw`#!/bin/busybox sh
/bin/busybox --install -s /bin
export PATH=/bin
mkdir -p /proc /sys /dev /disk /new
mount -t proc proc /proc; mount -t sysfs sys /sys; mount -t devtmpfs dev /dev
for module in /modules/*; do insmod "$module"; done
rm -r /modules

say() { echo "[$1 \"\"] dwcp: $2"; }
off() {
  cd /; sync; umount -l /new 2>/dev/null; mount -o remount,ro /disk 2>/dev/null
  # This waits until the console has sent everything.
  stty onlcr </dev/ttyS0
  echo 0 >/proc/sys/kernel/printk
  poweroff -f
}
fail() { say error "$1"; off; }
part() { dd if=/dev/vda bs=1M iflag=skip_bytes,count_bytes skip="$1" count="$2" status=none; }
tool() { name=$1; shift; "$tools/ld-linux-x86-64.so.2" --library-path "$tools" "$tools/$name" "$@"; }

mkdir /dev/.dwcp /dev/shm /dev/pts
cp /bin/busybox /dev/.dwcp
part $(part ${POINTER_OFFSET} 64) >/dev/.dwcp/settings
. /dev/.dwcp/settings
stop() {
  : >/stopping
  read -r pid </pid || { say info 'stopped before the command began'; off; }
  kill -s "$1" $pid
}
stty -echo </dev/ttyS0
while read -r line; do
  [ "$line" != ${KILL_LINE} ] || { say warn 'the command has not ended in time, and is killed'; stop KILL; }
done </dev/ttyS0 2>/dev/null &
(
  for name in /sys/class/input/event*; do read -r text <$name/device/name; [ "$text" = 'Power Button' ] && cd $name; done
  dd if=/dev/input/$(basename $PWD) of=/dev/null bs=24 count=1 status=none || exit
  stop "$stop_signal" || stop KILL
) 2>/dev/null &

unpack() {
  part $tools_part | tar -x -C /
  tools=/tools
  # The file system has nothing but layers until it has the file "unpacked", so a boot that was cut short begins again.
  blkdiscard /dev/vda1 && tool mke2fs -q -F -t ext4 -b 4096 -m 0 -E nodiscard,assume_storage_prezeroed=1 /dev/vda1 || return
  mount -t ext4 /dev/vda1 /disk && cd /disk && mkdir changes work layers || return
  set -- $layers
  count=0
  while [ $# -gt 0 ]; do
    count=$((count + 1)); mkdir layers/$count
    part $1 $2 | tool tar -x -C layers/$count --numeric-owner --xattrs --xattrs-include='security.*' --xattrs-include='user.*' \
      --warning=no-timestamp --warning=no-unknown-keyword || return
    find layers/$count -name '.wh.*' -prune -print0 | while IFS= read -r -d '' mark; do
      folder=${'${mark%/*}'}; hidden=$folder/${'${mark##*/.wh.}'}
      rm -r "$mark"
      if [ "$mark" = "$folder/.wh..wh..opq" ]; then tool setfattr -n trusted.overlay.opaque -v y "$folder"
      elif [ -d "$hidden" ] && [ ! -L "$hidden" ]; then tool setfattr -n trusted.overlay.opaque -v y "$hidden"
      elif [ ! -e "$hidden" ] && [ ! -L "$hidden" ]; then mknod "$hidden" c 0 0
      fi || exit
    done || return
    lower=$count${'${lower:+:$lower}'}
    shift 2
  done
  mv /tools . && echo "$lower" >unpacked.part && sync && mv unpacked.part unpacked && sync
}
has_layers() { [ "$(part $layers_offset 7)" = layers: ]; }

if ! { mount -t ext4 /dev/vda1 /disk 2>/dev/null && [ -e /disk/unpacked ]; }; then
  umount /disk 2>/dev/null
  # The layers are discarded once they are unpacked. Without them, what is on the disk is the user's data.
  has_layers || fail 'the file system on the disk is damaged'
  say info 'unpacking the image'
  unpack || fail 'the image cannot be unpacked. If the disk is full, delete it, and run the image with a larger one'
fi
if has_layers; then
  # A copy of the disk may not hear of a discard, so the mark is overwritten too.
  cd / && umount /disk && dd if=/dev/zero of=/dev/vda bs=512 seek=$((layers_offset / 512)) count=1 conv=fsync status=none &&
    { blkdiscard -o $layers_offset -l $layers_length /dev/vda; mount -t ext4 /dev/vda1 /disk; } || fail 'the disk cannot be written'
fi
tools=/disk/tools
cd /disk/layers
read -r lower <../unpacked; read -r sectors </sys/class/block/vda1/size; read -r former 2>/dev/null <../sectors
[ "$sectors" = "$former" ] || { tool resize2fs /dev/vda1 >/dev/null 2>&1 && echo $sectors >../sectors; }
mount -t overlay -o lowerdir=$lower,upperdir=../changes,workdir=../work,redirect_dir=on overlay /new || fail 'the layers cannot be mounted'
cd /new
mkdir -p proc sys dev etc
[ -e tmp ] || [ -L tmp ] || mkdir -m 1777 tmp
mount -t tmpfs shm /dev/shm; mount -t devpts -o gid=5,mode=620,ptmxmode=666 pts /dev/pts
ln -s /proc/self/fd /dev/fd; ln -s fd/0 /dev/stdin; ln -s fd/1 /dev/stdout; ln -s fd/2 /dev/stderr
mount -t proc proc proc; mount -t sysfs sys sys; mount -o rbind /dev dev

ip link set lo up; ip link set eth0 up; ip address add 10.0.2.15/24 dev eth0; ip route add default via 10.0.2.2
echo "$hostname" >/proc/sys/kernel/hostname
echo 1 >/proc/sys/vm/overcommit_memory
echo 0 >/proc/sys/net/ipv4/ip_unprivileged_port_start
rm -f etc/hostname etc/hosts etc/resolv.conf
echo "$hostname" >etc/hostname
printf '127.0.0.1 localhost\n::1 localhost\n10.0.2.15 %s\n' "$hostname" >etc/hosts
echo 'nameserver 10.0.2.3' >etc/resolv.conf

uid=$user; gid=0; home=/; account=; groups=
[ -f etc/passwd ] && while IFS=: read -r name _ number first _ folder _ || [ -n "$name" ]; do
  if [ "$name" = "$user" ] || [ "$number" = "$user" ]; then account=$name; uid=$number; gid=$first; home=$folder; break; fi
done <etc/passwd
[ -z "$group" ] || gid=$group
[ -f etc/group ] && while IFS=: read -r name _ number members || [ -n "$name" ]; do
  if [ -n "$group" ]; then [ "$name" != "$group" ] || gid=$number
  elif [ -n "$account" ]; then case ,$members, in *,"$account",*) groups=$groups,+$number;; esac
  fi
done <etc/group
case $uid in *[!0-9]*) fail "the image's /etc/passwd has no user $user";; esac
case $gid in *[!0-9]*) fail "the image's /etc/group has no group $group";; esac

# The pipes are open to all, since programs open /dev/stdout by its name. The secrets are in the variables HIDE_0 and so on.
mkfifo -m 666 /out /err
filter='BEGIN { for (count = 0; ("HIDE_" count) in ENVIRON; count++) { at = index(ENVIRON["HIDE_" count], "=")
    names[count] = substr(ENVIRON["HIDE_" count], 1, at - 1); texts[count] = substr(ENVIRON["HIDE_" count], at + 1) } }
  { line = $0
    for (each = 0; each < count; each++) { done = ""
      while ((at = index(line, texts[each])) > 0) {
        done = done substr(line, 1, at - 1) "[secret " names[each] "]"; line = substr(line, at + length(texts[each])) }
      line = done line }
    print mark line; fflush() }'
awk -v mark= "$filter" </out & filters=$!
awk -v mark='[warn ""] ' "$filter" </err & filters="$filters $!"
chroot . /dev/.dwcp/busybox mkdir -p -- "$directory"
ulimit -n 1048576
# It runs in the foreground, since a shell makes what runs in the background ignore SIGINT and SIGQUIT.
sh -c 'echo $$ >/pid; exec "$@" </dev/null >/out 2>/err' - $tools/ld-linux-x86-64.so.2 --library-path $tools $tools/chroot \
  --userspec=+$uid:+$gid --groups=+$gid$groups /new /dev/.dwcp/busybox sh -c '. /dev/.dwcp/settings; start "$0"' "$home" 2>/dev/null
status=$?
cd /proc; for pid in [0-9]*; do [ $pid/root -ef /new ] && kill -9 $pid; done
wait $filters
if [ $status = 0 ] || [ -e /stopping ]; then level=info; else level=error; fi
say $level "the command has ended with the status $status"
off
`
