/**
 * The shell function `unpack_layer FOLDER OFFSET LENGTH`. It unpacks a part of the disk into a new folder of /disk/layers, in the form
 * that overlayfs takes. `$lower` names the layers below it.
 */
export const UNPACK_LAYER: string = String.raw`extract() {
  # With the folder as its root, tar follows links as the image would. No file of an image can have the name at which it finds its tools.
  into=$1; own=/.wh..wh.tools
  mkdir $into$own && mount -o bind $tools $into$own || return
  # Some programs do not fill the last block of a layer. The disk has zeros there.
  root_part $2 $((($3 + 511) / 512 * 512)) | chroot $into $own/ld-linux-x86-64.so.2 --library-path $own $own/tar -x -P \
    --numeric-owner --xattrs --xattrs-include='*' --xattrs-exclude='trusted.overlay.*' --warning=no-timestamp --warning=no-unknown-keyword
  extracted=$?
  umount $into$own && rmdir $into$own && return $extracted
}
unpack_layer() (
  layer=$1; shift
  cd /disk/layers && mkdir $layer || exit
  if [ -z "$lower" ]; then extract $layer "$@"
  elif ! extract $layer "$@" 2>/dev/null; then
    # A hard link may name a file of a lower layer, so the second attempt sees those.
    rm -r $layer && mkdir $layer && mount -t overlay -o lowerdir=$lower,upperdir=$layer,workdir=../work overlay /new &&
      extract /new "$@" && umount /new
  fi || exit
  find $layer -name '.wh.*' -prune -print0 | while IFS= read -r -d '' mark; do
    folder=${'${mark%/*}'}; hidden=$folder/${'${mark##*/.wh.}'}
    rm -r "$mark"
    if [ "$mark" = "$folder/.wh..wh..opq" ]; then tool setfattr -n trusted.overlay.opaque -v y "$folder"
    elif [ -d "$hidden" ] && [ ! -L "$hidden" ]; then tool setfattr -n trusted.overlay.opaque -v y "$hidden"
    elif [ ! -e "$hidden" ] && [ ! -L "$hidden" ]; then mknod "$hidden" c 0 0
    fi || exit
  done
)`
