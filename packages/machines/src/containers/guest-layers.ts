import { UNPACK_LAYER } from './guest-unpack.js'

/**
 * The part of the guest's first process that mounts the image at /new. At the first boot it makes a file system, and unpacks each layer into
 * a folder of its own. Then it joins them with overlayfs, as Docker does.
 */
export const MOUNT_LAYERS: string = String.raw`root=${'${root:-/dev/vda}'}; partition=${'${root}'}1
root_part() { dd if=$root bs=1M iflag=skip_bytes,count_bytes skip="$1" count="$2" status=none; }
${UNPACK_LAYER}
unpack() {
  part $tools_part | tar -x -C /
  tools=/tools
  # The file system has nothing but layers until it has the file "unpacked", so a boot that was cut short begins again.
  blkdiscard $partition && tool mke2fs -q -F -t ext4 -b 4096 -m 0 -E nodiscard,assume_storage_prezeroed=1 $partition || return
  mount_ext4 $partition /disk && cd /disk && mkdir changes work layers || return
  set -- $layers
  count=0
  while [ $# -gt 0 ]; do
    count=$((count + 1)); unpack_layer $count $1 $2 || return
    lower=$count${'${lower:+:$lower}'}
    shift 2
  done
  mv /tools . && echo "$lower" >unpacked.part && sync && mv unpacked.part unpacked && sync
}
has_layers() { [ "$(root_part $layers_offset 7)" = layers: ]; }
mount_root() { if has_layers; then mount_ext4 $partition /disk; else mount_checked $partition /disk 'the disk'; fi; }

if ! { mount_root 2>/dev/null && [ -e /disk/unpacked ]; }; then
  umount /disk 2>/dev/null
  # The layers are discarded once they are unpacked. Without them, what is on the disk is the user's data.
  has_layers || fail 'the file system on the disk is damaged'
  say info 'unpacking the image'
  unpack || fail 'the image cannot be unpacked. If the disk is full, delete it, and run the image with a larger one'
fi
if has_layers; then
  # A copy of the disk may not hear of a discard, so the mark is overwritten too.
  cd / && umount /disk && dd if=/dev/zero of=$root bs=512 seek=$((layers_offset / 512)) count=1 conv=fsync status=none &&
    { blkdiscard -o $layers_offset -l $layers_length $root; mount_ext4 $partition /disk; } || fail 'the disk cannot be written'
fi
tools=/disk/tools
cd /disk/layers
read -r lower <../unpacked
grow $partition /disk 'the disk'
mount -t overlay -o lowerdir=$lower,upperdir=../changes,workdir=../work,redirect_dir=on overlay /new || fail 'the layers cannot be mounted'`
