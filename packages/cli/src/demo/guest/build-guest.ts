import { createHash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { copyFile, mkdir, writeFile } from 'node:fs/promises'
import { basename, join, resolve } from 'node:path'
import { buildFromDebian, cacheFolder, messageOf, type UnpackedPackages } from '@dwcp/base'
import { cliError } from '../../errors.js'
import { GUEST_SCRIPTS } from './guest-scripts.js'

/** Options of {@link buildGuest}. */
export interface BuildGuestOptions {
  readonly signal?: AbortSignal
  /** Called if the guest is not in the cache, before its packages are downloaded. */
  readonly onBuild?: () => void
}

const GUEST_FILES = ['vmlinuz', 'initrd']
const FOLDERS = ['bin', 'lib', 'lib64', 'modules', 'dev', 'proc', 'sys', 'data', 'sums', 'www/cgi-bin']
/** Each module comes after those that it needs. A module that the package lacks is built into the kernel. */
const MODULES =
  'virtio_ring virtio virtio_pci_legacy_dev virtio_pci_modern_dev virtio_pci virtio_blk failover net_failover virtio_net evdev button'.split(
    ' ',
  )

/**
 * Returns the folder with the files `vmlinuz` and `initrd` of the test guest: Debian's cloud kernel, busybox and Redis. The first call
 * builds them from Debian's packages, without root and without installing anything, and keeps them in `~/.cache/dwcp`. The variable
 * `DWCP_GUEST` names a folder that was built elsewhere.
 *
 * @throws `ERR_CLI_NO_GUEST` if the guest cannot be built on this host.
 * @beta
 */
export async function buildGuest({ signal, onBuild }: BuildGuestOptions = {}): Promise<string> {
  const given = process.env['DWCP_GUEST']
  if (given) {
    if (hasGuest(given)) return resolve(given)
    throw cliError('ERR_CLI_NO_GUEST', `DWCP_GUEST is ${given}, but that folder lacks ${GUEST_FILES.join(' or ')}`)
  }
  const recipe = createHash('sha256').update(JSON.stringify([GUEST_SCRIPTS, MODULES, FOLDERS]))
  const folder = cacheFolder(`guest-${recipe.digest('hex').slice(0, 12)}`)
  if (hasGuest(folder)) return folder
  onBuild?.()
  try {
    await buildFromDebian(folder, { packages: ['redis-tools'], assemble, signal })
  } catch (cause) {
    signal?.throwIfAborted()
    // Another process may have built it at the same time.
    if (hasGuest(folder)) return folder
    const remedy = `It needs Debian on x86-64 with xz-utils, and its mirrors. Or build it on such a host, copy ~/.cache/dwcp/${basename(folder)} here, and name the copy in DWCP_GUEST`
    throw cliError('ERR_CLI_NO_GUEST', `the test guest cannot be built here: ${messageOf(cause).trim()}. ${remedy}`, cause)
  }
  return folder
}

function hasGuest(folder: string): boolean {
  return GUEST_FILES.every((name) => existsSync(join(folder, name)))
}

async function assemble({ copyLibraries, copyModules, find, run, work }: UnpackedPackages): Promise<void> {
  const inRoot = (...path: readonly string[]): string => join(work, 'root', ...path)
  for (const folder of FOLDERS) await mkdir(inRoot(folder), { recursive: true })
  for (const [path, text] of Object.entries(GUEST_SCRIPTS)) await writeFile(inRoot(path), text, { mode: 0o755 })
  await copyFile(find(/bin\/busybox$/), inRoot('bin/busybox'))
  // Debian's redis-server is a link to this file, which looks at the name that it is called by.
  await copyFile(find(/bin\/redis-check-rdb$/), inRoot('bin/redis-server'))
  await copyLibraries(inRoot('bin/redis-server'), { loader: inRoot('lib64'), libraries: inRoot('lib') })
  await copyModules(MODULES, inRoot('modules'))
  // The archive is not compressed, because an emulated processor takes seconds to unpack it.
  await run('sh', '-c', 'cd root && find . | bin/busybox cpio -o -H newc -R 0:0 >../built/initrd')
  await copyFile(find(/\/boot\/vmlinuz-/), join(work, 'built', 'vmlinuz'))
}
