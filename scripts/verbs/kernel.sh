#!/bin/bash
# Usage: kernel.sh FOLDER. Unpacks Debian's kernel there, builds SoftiWARP for it, and packs the first file system of the guest.
# No kernel is installed on this host. Debian builds SoftRoCE, but not SoftiWARP.
set -euo pipefail
SERIES=6.12
here=$(dirname "$(realpath "$0")")
mkdir -p "$1"
cd "$1"

if [ ! -e release ]; then
  rm -rf root siw ./*.deb
  apt-get -qq update || true
  release=$(apt-cache depends "linux-image-$SERIES-amd64" | sed -n 's/^ *Depends: linux-image-//p')
  [ -n "$release" ] || { echo "test:verbs: apt does not know linux-image-$SERIES-amd64, which is in bookworm-security" >&2; exit 1; }
  version=${release%-amd64}
  echo "test:verbs: fetching Linux $release, and building SoftiWARP for it"
  apt-get -qq -o APT::Sandbox::User="$(id -un)" download \
    "linux-image-$release" "linux-headers-$release" "linux-headers-$version-common" "linux-kbuild-$version" "linux-source-$SERIES"
  for package in ./*.deb; do dpkg-deb -x "$package" root; done
  mkdir siw
  tar -xf "root/usr/src/linux-source-$SERIES.tar.xz" -C siw --strip-components=5 "linux-source-$SERIES/drivers/infiniband/sw/siw"
  make -s -C "root/usr/src/linux-headers-$version-common" O="$PWD/root/usr/src/linux-headers-$release" M="$PWD/siw" \
    CONFIG_RDMA_SIW=m CONFIG_DEBUG_INFO_BTF_MODULES= modules
  cp siw/siw.ko "root/lib/modules/$release/kernel/"
  depmod -b root "$release"
  rm -rf root/usr siw ./*.deb
  echo "$release" > release
fi

count=100
rm -rf initrd
mkdir -p initrd/{bin,dev,proc,sys,modules,host,changes,new}
cp /bin/busybox initrd/bin/
cp "$here/init.sh" initrd/init
modprobe -d root -S "$(cat release)" -D -a virtio_pci virtio_rng 9pnet_virtio 9p overlay veth crc32_generic crc32c_generic rdma_ucm rdma_rxe siw |
  awk '$1 == "insmod" && !seen[$2]++ { print $2 }' | while read -r module; do
  # The numbers keep the order in which the modules must be loaded.
  count=$((count + 1))
  xz -dcf "$module" > "initrd/modules/$count-$(basename "$module" .xz)"
done
(cd initrd && find . | cpio -o -H newc --quiet) > initrd.cpio
