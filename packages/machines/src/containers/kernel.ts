// What an image lacks to be a machine: a kernel, an initrd with busybox and modules, and the tools that unpack it.
import { createHash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { copyFile, mkdir } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { buildFromDebian, cacheFolder, KERNEL_PACKAGE, messageOf, type UnpackedPackages } from '@dwcp/base'
import { machineError } from '../errors.js'

/** Where this host has the kernel for images, or would put it. */
export interface ImageKernel {
  readonly folder: string
  readonly isPresent: boolean
  /** Whether the variable `DWCP_KERNEL` names the folder. Otherwise it is in the user's cache, and is built when it is missing. */
  readonly isGiven: boolean
  /** The package of Debian that it is built from. */
  readonly debianPackage: string
}

const FILES = ['vmlinuz', 'initrd', 'tools.tar']
/** Each module comes after those that it needs. */
const MODULES = [
  ...['virtio_ring', 'virtio', 'virtio_pci_legacy_dev', 'virtio_pci_modern_dev', 'virtio_pci', 'virtio_blk', 'rng-core', 'virtio-rng'],
  ...['failover', 'net_failover', 'virtio_net', 'evdev', 'button', 'overlay'],
]
/** The packages with what busybox lacks: a journal and its check, extended attributes, and a user's further groups. */
const TOOLS = { e2fsprogs: ['mke2fs', 'resize2fs', 'e2fsck'], tar: ['tar'], attr: ['setfattr'], coreutils: ['chroot'] }
/** The folder that 3.1.0 and 3.2.0 have built. It lacks e2fsck, and serves a host that cannot build the present one. */
const FORMER_FOLDER = 'kernel-e95fe403472c'

let building: Promise<void> | undefined

/** Looks for the kernel with which images boot. It downloads nothing. */
export function findKernel(): ImageKernel {
  const given = process.env['DWCP_KERNEL']
  const folder = given ? resolve(given) : ([ownFolder(), cacheFolder(FORMER_FOLDER)].find(isWhole) ?? ownFolder())
  return { folder, isPresent: isWhole(folder), isGiven: Boolean(given), debianPackage: KERNEL_PACKAGE }
}

/**
 * Returns the folder of the kernel with which images boot. The first call builds it from Debian's packages, without root.
 *
 * @throws `ERR_MACHINE_HOST` if it cannot be built on this host
 */
export async function buildKernel(): Promise<string> {
  const { folder, isGiven, isPresent } = findKernel()
  if (isPresent && (isGiven || folder === ownFolder())) return folder
  if (isGiven) throw machineError('ERR_MACHINE_HOST', `DWCP_KERNEL is ${folder}, but that folder lacks one of ${FILES.join(', ')}`)
  building ??= buildFromDebian(ownFolder(), { packages: Object.keys(TOOLS), assemble }).finally(() => {
    // With the former kernel at hand, no further start waits for a download that has failed.
    if (findKernel().folder === ownFolder()) building = undefined
  })
  await building.catch((cause: unknown) => {
    // Another process may have built it at the same time.
    if (findKernel().isPresent) return
    const remedy = 'Run "dwcp kernel" on Debian for x86-64, copy the folder that it prints to this host, and name the copy in DWCP_KERNEL'
    throw machineError('ERR_MACHINE_HOST', `the kernel for images cannot be built here: ${messageOf(cause).trim()}. ${remedy}`, cause)
  })
  return findKernel().folder
}

function ownFolder(): string {
  const recipe = createHash('sha256').update(JSON.stringify([FILES, MODULES, TOOLS]))
  return cacheFolder(`kernel-${recipe.digest('hex').slice(0, 12)}`)
}

const isWhole = (folder: string): boolean => FILES.every((name) => existsSync(join(folder, name)))

async function assemble({ copyLibraries, copyModules, find, run, work }: UnpackedPackages): Promise<void> {
  const tools = join(work, 'tools')
  for (const folder of ['root/bin', 'root/modules', 'tools']) await mkdir(join(work, folder), { recursive: true })
  await copyFile(find(/bin\/busybox$/), join(work, 'root/bin/busybox'))
  await copyModules(MODULES, join(work, 'root/modules'))
  for (const name of Object.values(TOOLS).flat()) {
    await copyFile(find(new RegExp(`bin/${name}$`)), join(tools, name))
    await copyLibraries(join(tools, name), { loader: tools, libraries: tools })
  }
  // Nothing is compressed, because an emulated processor is slow to unpack it.
  await run('sh', '-c', 'cd root && find . | bin/busybox cpio -o -H newc -R 0:0 >../built/initrd')
  await run('root/bin/busybox', 'tar', '-cf', 'built/tools.tar', 'tools')
  await copyFile(find(/\/boot\/vmlinuz-/), join(work, 'built/vmlinuz'))
}
