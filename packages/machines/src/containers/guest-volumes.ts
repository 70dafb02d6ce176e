import { partitionTable, SECTOR_BYTES } from './boot-loader.js'

const MARK = 'empty:'

/** The first content of a volume's disk. Only this mark lets the guest make a file system, so one that is damaged is never made anew. */
export const emptyVolume = (): Buffer => Buffer.concat([partitionTable(1 << 20), Buffer.from(MARK)], 2 * SECTOR_BYTES)

/**
 * Makes the guest's file systems discard what is deleted, and stop writing at an error. It is part of the settings, since a machine keeps
 * the first process that it was made with. A trim of all free space at each boot would mark it all as written, which costs an older node
 * that much to receive.
 */
export const MOUNT_OPTIONS =
  'for folder in /disk /volumes/*; do [ ! -d $folder ] || mount -o remount,discard,errors=remount-ro $folder; done'

/**
 * The functions `mount_checked` and `grow`, which take a partition, its folder and the words that name it. A file system is checked only
 * if it cannot be mounted or has met an error. e2fsck then makes only the repairs that lose no data. If more is needed, the file system is
 * still mounted, since nobody could copy its files otherwise.
 */
export const FILE_SYSTEMS: string = String.raw`mount_ext4() { mount -t ext4 -o errors=remount-ro $1 $2; }
mount_checked() {
  if mount_ext4 $1 $2; then
    read -r errors </sys/fs/ext4/${'${1##*/}'}/errors_count
    [ "$errors" != 0 ] || return 0
    umount $2
  fi
  say warn "the file system of $3 has errors, and is checked"
  # The tools that were unpacked may be on this very file system.
  (
    tools=/tools; part $tools_part | tar -x -C /
    [ -e /tools/e2fsck ] || { echo 'the kernel that this machine was made with has no e2fsck'; exit 8; }
    tool e2fsck -p -f $1
  ) >/report 2>&1
  checked=$?
  tail -n 20 /report | while read -r line; do [ -z "$line" ] || say warn "$line"; done
  rm -rf /tools /report
  if [ $checked -lt 4 ]; then say warn "the file system of $3 is repaired"
  else say error "the file system of $3 cannot be repaired without a loss: copy its files, or restore a backup"
  fi
  mount_ext4 $1 $2
}
grow() {
  read -r sectors </sys/class/block/${'${1##*/}'}/size
  [ "$sectors" != "$(cat $2/sectors 2>/dev/null)" ] || return 0
  if report=$(tool resize2fs $1 2>&1 >/dev/null); then echo $sectors >$2/sectors
  else say error "the file system of $3 has not grown to the size of its disk: $(echo "$report" | grep -v '^resize2fs [0-9]' | tr '\n' ' ')"
  fi
}`

/**
 * The part of the guest's first process that mounts the volumes below /new, which must have its /dev. The command gets the folder `data`
 * of each file system, so it sees no lost+found.
 */
export const MOUNT_VOLUMES: string = String.raw`copy_folder() (
  set -o pipefail
  attributes='--numeric-owner --xattrs --xattrs-include=security.* --xattrs-include=user.* --xattrs-include=system.posix_acl_*'; set -f
  cd "$1" && tool tar -c --sparse --warning=no-file-ignored $attributes . | tool tar -x -p -C "$2" --warning=no-timestamp $attributes
)
mount_volume() {
  volume=/volumes/$1; device=/dev/$1; first=${'${device}'}1; what="the volume $2"
  if [ "$(dd if=$device bs=1 skip=${SECTOR_BYTES} count=${MARK.length} status=none)" = ${MARK} ]; then
    tool mke2fs -q -F -t ext4 -b 4096 -I 256 -i 16384 -m 0 -E nodiscard,assume_storage_prezeroed=1 $first && sync &&
      dd if=/dev/zero of=$device bs=${SECTOR_BYTES} seek=1 count=1 conv=fsync status=none || fail "$what cannot be made"
  fi
  mkdir -p $volume; mount_checked $first $volume "$what" || fail "the file system of $what is damaged"
  grow $first $volume "$what"
  # Links in the path are followed within the image.
  inside mkdir -p -- "$3" && target=$(inside realpath "$3") || fail "$what cannot be mounted, since its path is no folder in the image"
  case $target/ in // | /dev/* | /proc/* | /sys/*) fail "$what cannot be mounted, since its path leads to $target";; esac
  # A volume that hid another would take that one's writes, which a version without the link would then lack.
  case $mounted in *":$target/"*) fail "$what cannot be mounted, since its path leads to $target, where it would hide another volume. Give one of them another path";; esac
  mounted=$mounted:$target/
  # As in Docker, each version of the image fills a volume that is empty. The copy gets its name only when it is whole.
  if [ "$(cat $volume/image 2>/dev/null)" != $image_id ]; then
    if [ ! -e $volume/data ] || [ -n "$(find $volume/data -maxdepth 0 -empty)" ]; then
      rm -rf $volume/data.part && mkdir $volume/data.part && copy_folder "/new$target" $volume/data.part && sync &&
        mv -T $volume/data.part $volume/data && sync || fail "the image's files cannot be copied into $what. If it is too small, give it a larger size"
    fi
    echo $image_id >$volume/image
  fi
  mount -o bind $volume/data "/new$target" || fail "the file system of $what is damaged"
}
[ -z "$serial" ] || mount_volumes`
