import { execFile, spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'

/** The programs that are built from the C files of this folder, and what this host allows. */
export interface GrayTools extends AsyncDisposable {
  readonly preload: string
  readonly shutDown: string
  readonly guest: string
  /** Whether each node can get a file system of its own, which a power cut needs. That takes root and loop devices. */
  readonly canMount: boolean
}

const has = (program: string): boolean => spawnSync(program, ['--version']).status === 0
const GUEST_FLAGS = '-m32 -march=i686 -ffreestanding -nostdlib -static -fno-pic -fno-stack-protector -Wl,-N,-Ttext=0x100000,--build-id=none'

/** In CI these tests are never skipped: what is missing there makes them fail. */
export const canRunGrayLab: boolean =
  process.env['CI'] === 'true' || (process.platform === 'linux' && process.arch === 'x64' && has('cc') && has('qemu-img'))

export async function run(program: string, ...words: readonly string[]): Promise<void> {
  await promisify(execFile)(program, words)
}

/** Makes a sparse image with an ext4. It is large, so that no node warns of a full disk. */
export const makeDisk = (image: string): Promise<void> =>
  run('/sbin/mke2fs', '-q', '-t', 'ext4', '-N', '4096', '-J', 'size=4', '-E', 'lazy_itable_init,lazy_journal_init', image, '8G')

/** The options keep ext4 from syncing by itself, so that only the node's own syncs save its data. */
export const mountDisk = (image: string, directory: string): Promise<void> =>
  run('mount', '-o', 'loop,discard,noinit_itable,noauto_da_alloc,commit=600', image, directory)

export async function buildGrayTools(): Promise<GrayTools> {
  const folder = await mkdtemp(join(tmpdir(), 'dwcp-gray-tools-'))
  const build = async (name: string, flags: string): Promise<string> => {
    await run('cc', join(import.meta.dirname, `${name}.c`), '-o', join(folder, name), ...flags.split(' '))
    return join(folder, name)
  }
  const [preload, shutDown, guest, canMount] = await Promise.all([
    build('faults', '-O1 -shared -fPIC -ldl -pthread'),
    build('shut-down', '-O0'),
    build('counter-guest', `-O0 ${GUEST_FLAGS}`),
    tryToMount(folder),
  ])
  return { preload, shutDown, guest, canMount, [Symbol.asyncDispose]: () => rm(folder, { recursive: true }) }
}

async function tryToMount(folder: string): Promise<boolean> {
  if (process.getuid?.() !== 0 || !existsSync('/sbin/mke2fs')) return false
  const point = await mkdtemp(join(folder, 'mount-'))
  await makeDisk(`${point}.img`)
  return mountDisk(`${point}.img`, point).then(
    () => run('umount', '--lazy', point).then(() => true),
    () => false,
  )
}
