# Functions that run a command on an emulated Linux host, for tests that need modules of a kernel. That host has the files of this one.
# No kernel is installed here, and no hypervisor is needed.
SERIES=6.12
root=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../..")
export PATH=$PATH:/usr/sbin:/sbin

# Usage: download PACKAGE…. Unpacks Debian's packages into the folder `root` of the current one.
download() {
  apt-get -qq -o APT::Sandbox::User="$(id -un)" download "$@"
  for package in ./*.deb; do dpkg-deb -x "$package" root; done
  rm ./*.deb
}

# Usage: prepare_host NAME BUILD MODULE…. Unpacks Debian's kernel once, and packs a first file system that loads the modules.
# BUILD is a command that may add modules. It runs in the kernel's folder, and gets the release.
prepare_host() {
  local build=$2 release module count=100
  kernel=$root/node_modules/.cache/$1
  shift 2
  mkdir -p "$kernel"
  pushd "$kernel" > /dev/null
  if [ ! -e release ]; then
    rm -rf ./*
    apt-get -qq update || true
    release=$(apt-cache depends "linux-image-$SERIES-amd64" | sed -n 's/^ *Depends: linux-image-//p')
    [ -n "$release" ] || { echo "apt does not know linux-image-$SERIES-amd64, which is in bookworm-security" >&2; exit 1; }
    echo "fetching Linux $release"
    download "linux-image-$release"
    "$build" "$release"
    depmod -b root "$release"
    rm -rf root/usr
    echo "$release" > release
  fi

  rm -rf initrd
  mkdir -p initrd/{bin,dev,proc,sys,modules,host,changes,new}
  cp /bin/busybox initrd/bin/
  cp "$root/scripts/emulated-host/init.sh" initrd/init
  modprobe -d root -S "$(cat release)" -D -a virtio_pci virtio_rng 9pnet_virtio 9p overlay "$@" |
    awk '$1 == "insmod" && !seen[$2]++ { print $2 }' | while read -r module; do
    # The numbers keep the order in which the modules must be loaded.
    count=$((count + 1))
    xz -dcf "$module" > "initrd/modules/$count-$(basename "$module" .xz)"
  done
  (cd initrd && find . | cpio -o -H newc --quiet) > initrd.cpio
  popd > /dev/null
}

# Usage: run_on_host COMMAND…. Boots the prepared host with the arguments of QEMU in the array `hardware`, and ends with the command's status.
# The variable `kernel_words` may add to the kernel's command line.
run_on_host() {
  job=$(mktemp -d)
  trap 'rm -rf "$job"' EXIT
  {
    printf 'export PATH=%q HOME=/root NO_COLOR=1\ncd %q && exec' "$PATH" "$root"
    printf ' %q' "$@"
  } > "$job/command"
  qemu-system-x86_64 -machine q35 -accel tcg "${hardware[@]}" -nodefaults -no-user-config -display none -no-reboot \
    -kernel "$kernel/root/boot/vmlinuz-$(cat "$kernel/release")" -initrd "$kernel/initrd.cpio" -serial stdio \
    -append "console=ttyS0 loglevel=3 panic=-1 mitigations=off cryptomgr.notests ${kernel_words:-}" -device virtio-rng-pci \
    -virtfs local,path=/,mount_tag=host,security_model=none,readonly=on,multidevs=remap \
    -virtfs "local,path=$job,mount_tag=job,security_model=none" < /dev/null
  [ -s "$job/status" ] || { echo 'the emulated host ended before its tests did' >&2; exit 1; }
  exit "$(cat "$job/status")"
}
