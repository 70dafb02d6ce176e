import { execFile } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { copyFile, mkdir, mkdtemp, readdir, rename, rm, writeFile } from 'node:fs/promises'
import { homedir } from 'node:os'
import { basename, dirname, join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { messageOf } from '@dwcp/base'
import { cliError } from '../errors.js'
import { GUEST_SCRIPTS } from './guest-scripts.js'

/** Options of {@link buildGuest}. */
export interface BuildGuestOptions {
  readonly signal?: AbortSignal
  /** Called if the guest is not in the cache, before its packages are downloaded. */
  readonly onBuild?: () => void
}

type Run = (program: string, ...words: readonly string[]) => Promise<string>

const KERNEL_PACKAGE = 'linux-image-cloud-amd64'
const GUEST_FILES = ['vmlinuz', 'initrd']
const FOLDERS = ['bin', 'lib', 'lib64', 'modules', 'dev', 'proc', 'sys', 'data', 'sums', 'www/cgi-bin']
/** Each module comes after those that it needs. A module that the package lacks is built into the kernel. */
const MODULES =
  'virtio_ring virtio virtio_pci_legacy_dev virtio_pci_modern_dev virtio_pci virtio_blk failover net_failover virtio_net evdev button'.split(
    ' ',
  )
const MAX_OUTPUT_BYTES = 16 * 2 ** 20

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
  const folder = join(process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache'), 'dwcp', `guest-${recipe.digest('hex').slice(0, 12)}`)
  if (hasGuest(folder)) return folder
  onBuild?.()
  try {
    await buildInto(folder, signal)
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

async function buildInto(folder: string, signal: AbortSignal | undefined): Promise<void> {
  if (process.platform !== 'linux' || process.arch !== 'x64') throw new Error(`this host is ${process.platform} on ${process.arch}`)
  await mkdir(dirname(folder), { recursive: true })
  const work = await mkdtemp(`${folder}.partial-`)
  const options = { cwd: work, env: { ...process.env, LC_ALL: 'C' }, maxBuffer: MAX_OUTPUT_BYTES, ...(signal && { signal }) }
  const run: Run = async (program, ...words) => (await promisify(execFile)(program, words, options)).stdout
  try {
    await download(run, []).catch(async () => download(run, await fetchOwnLists(run, work)))
    for (const name of await readdir(work)) if (name.endsWith('.deb')) await run('dpkg-deb', '-x', name, 'all')
    await assemble(run, work)
    await rm(folder, { recursive: true, force: true })
    await rename(join(work, 'guest'), folder)
  } finally {
    await rm(work, { recursive: true, force: true })
  }
}

async function download(run: Run, apt: readonly string[]): Promise<void> {
  const kernel = /Depends: (linux-image\S+)/.exec(await run('apt-cache', ...apt, 'depends', KERNEL_PACKAGE).catch(() => ''))?.[1]
  if (kernel === undefined) throw new Error(`apt knows no package ${KERNEL_PACKAGE}`)
  const needed = await run('apt-cache', ...apt, 'depends', '--recurse', '--important', 'redis-tools')
  await run('apt-get', ...apt, 'download', '-qq', kernel, 'busybox-static', 'redis-tools', ...new Set(needed.match(/^z?lib\S+/gm)))
}

/** The host's lists of packages may be missing or old, and only root can renew them. Returns the options with which apt uses ours. */
async function fetchOwnLists(run: Run, work: string): Promise<readonly string[]> {
  await mkdir(join(work, 'lists', 'partial'), { recursive: true })
  const apt = ['-o', `Dir::State::Lists=${work}/lists`, '-o', `Dir::Cache=${work}`]
  await run('apt-get', ...apt, '-o', 'Acquire::http::Timeout=20', '-qq', 'update')
  return apt
}

/** Makes the folder `guest` from the unpacked packages in `all`. */
async function assemble(run: Run, work: string): Promise<void> {
  const files = (await run('find', join(work, 'all'), '-type', 'f')).split('\n')
  const find = (pattern: RegExp): string => {
    const found = files.find((file) => pattern.test(file))
    if (found === undefined) throw new Error(`no file of the packages matches ${pattern}`)
    return found
  }
  const inRoot = (...path: readonly string[]): string => join(work, 'root', ...path)
  for (const folder of FOLDERS) await mkdir(inRoot(folder), { recursive: true })
  for (const [path, text] of Object.entries(GUEST_SCRIPTS)) await writeFile(inRoot(path), text, { mode: 0o755 })
  await copyFile(find(/bin\/busybox$/), inRoot('bin/busybox'))
  // Debian's redis-server is a link to this file, which looks at the name that it is called by.
  await copyFile(find(/bin\/redis-check-rdb$/), inRoot('bin/redis-server'))
  const loader = find(/\/ld-linux-x86-64\.so\.2$/)
  await copyFile(loader, inRoot('lib64', basename(loader)))
  const libraries = await run(
    loader,
    '--library-path',
    'all/lib/x86_64-linux-gnu:all/usr/lib/x86_64-linux-gnu',
    '--list',
    'root/bin/redis-server',
  )
  for (const [, name = '', path = ''] of libraries.matchAll(/^\s*(lib\S+) => (.+) \(/gm))
    await copyFile(resolve(work, path), inRoot('lib', name))
  for (const [index, name] of MODULES.entries()) {
    const file = files.find((one) => one.endsWith(`/${name}.ko`) || one.endsWith(`/${name}.ko.xz`))
    if (file === undefined) continue
    const copy = inRoot('modules', `${index}-${basename(file)}`)
    await copyFile(file, copy)
    if (copy.endsWith('.xz')) await run('xz', '-d', copy)
  }
  await mkdir(join(work, 'guest'))
  // The archive is not compressed, because an emulated processor takes seconds to unpack it.
  await run('sh', '-c', 'cd root && find . | bin/busybox cpio -o -H newc -R 0:0 >../guest/initrd')
  await copyFile(find(/\/boot\/vmlinuz-/), join(work, 'guest', 'vmlinuz'))
}
