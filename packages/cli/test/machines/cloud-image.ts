// Debian 12 as its image "genericcloud" is built: cloud-init, netplan and systemd-resolved, and no network settings, host keys or machine id.
import { execFile } from 'node:child_process'
import { hash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, rename, rm, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { cacheFolder } from '@dwcp/base'

const DEBOOTSTRAP = '/usr/sbin/debootstrap'
const PACKAGES = [
  'linux-image-cloud-amd64,grub-pc-bin,dbus,sudo,openssh-server',
  'cloud-init,cloud-guest-utils,python3-cffi-backend,netplan.io,systemd-resolved,libnss-resolve',
].join()
const FILES: Readonly<Record<string, string>> = {
  'etc/machine-id': '',
  'etc/default/locale': 'LANG=C.UTF-8\n',
  'etc/fstab': 'LABEL=root / ext4 defaults 0 1\n',
  // Neither asks the network. With a single source, cloud-init would run without looking for its drive.
  'etc/cloud/cloud.cfg.d/90-sources.cfg': 'datasource_list: [ NoCloud, ConfigDrive ]\n',
  // The service of a guest into which nobody can log in. It answers a name with its address.
  'etc/systemd/system/lookup.socket': '[Socket]\nListenStream=6379\nAccept=yes\n[Install]\nWantedBy=sockets.target\n',
  'etc/systemd/system/lookup@.service': '[Service]\nStandardInput=socket\nExecStart=-/bin/sh -c "head -1 | xargs getent ahostsv4"\n',
  'boot/grub/grub.cfg': 'linux /vmlinuz root=LABEL=root ro console=ttyS0 quiet\ninitrd /initrd.img\nboot\n',
}
/** GRUB lies between the boot sector and the only partition, which begins at 1 MiB and has 1,535. */
const ASSEMBLE = String.raw`
unshare --mount ${DEBOOTSTRAP} --include=${PACKAGES} --exclude=ifupdown bookworm root > log
cp -r files/. root
rm -f root/etc/ssh/ssh_host_* root/var/lib/dbus/machine-id root/var/cache/apt/archives/*.deb
chroot root systemctl -q enable lookup.socket
chroot root grub-mkimage -O i386-pc -p '(hd0,msdos1)/boot/grub' biosdisk part_msdos ext2 linux normal > core.img
cat root/usr/lib/grub/i386-pc/boot.img core.img > raw
truncate -s 1536M raw
head -c 70 /dev/zero | dd of=raw bs=1 seek=440 conv=notrunc status=none
echo 'start=1MiB, bootable' | unshare --mount sh -c 'touch root/raw; mount --bind raw root/raw; chroot root sfdisk -q /raw'
rm root/raw
/sbin/mkfs.ext4 -q -F -L root -E offset=1048576 -d root raw 1535M
qemu-img convert -O qcow2 raw image.qcow2`

export const canBuildCloudImage: boolean = process.getuid?.() === 0 && existsSync(DEBOOTSTRAP)

/** Returns the path of the image. The first call needs Debian's mirror, and takes minutes. */
export async function cloudImage(): Promise<string> {
  const path = cacheFolder(`cloud-image-${hash('sha256', JSON.stringify([FILES, ASSEMBLE])).slice(0, 12)}.qcow2`)
  if (existsSync(path)) return path
  await mkdir(dirname(path), { recursive: true })
  const cwd = await mkdtemp(`${path}.partial-`)
  try {
    for (const [name, text] of Object.entries(FILES)) {
      await mkdir(dirname(join(cwd, 'files', name)), { recursive: true })
      await writeFile(join(cwd, 'files', name), text)
    }
    await promisify(execFile)('sh', ['-ec', ASSEMBLE], { cwd })
    await rename(join(cwd, 'image.qcow2'), path)
    return path
  } finally {
    await rm(cwd, { recursive: true })
  }
}
