// Builds the files of a guest from Debian's packages, without root and without installing anything.
import { execFile } from 'node:child_process'
import { copyFile, mkdir, mkdtemp, readdir, rename, rm } from 'node:fs/promises'
import { homedir } from 'node:os'
import { basename, dirname, join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { system } from '../system/system.js'

/** A folder in which packages have been unpacked. */
export interface UnpackedPackages {
  /** Where the build may write. What it leaves in the folder `built` there is its result. */
  readonly work: string
  /** Runs a program in `work`, and returns what it has printed. */
  readonly run: (program: string, ...words: readonly string[]) => Promise<string>
  /** The path of the packages' file that matches. */
  readonly find: (pattern: RegExp) => string
  /** Copies the loader and the libraries of a program into two folders. */
  readonly copyLibraries: (program: string, to: { readonly loader: string; readonly libraries: string }) => Promise<void>
  /** Copies modules of the kernel, under names that sort in this order. One that the package lacks is built into the kernel. */
  readonly copyModules: (names: readonly string[], folder: string) => Promise<void>
}

/** What is built. The kernel and a static busybox are always among the packages. */
export interface DebianRecipe {
  /** Further packages. The libraries that they need come with them. */
  readonly packages: readonly string[]
  readonly signal?: AbortSignal | undefined
  readonly assemble: (unpacked: UnpackedPackages) => Promise<void>
}

type Run = UnpackedPackages['run']

export const KERNEL_PACKAGE = 'linux-image-cloud-amd64'
const MAX_OUTPUT_BYTES = 16 * 2 ** 20

/** The folder of this name in the user's cache. */
export const cacheFolder = (name: string): string => join(process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache'), 'dwcp', name)

/** Downloads and unpacks the packages of a recipe. `folder` appears only when it is whole. */
export async function buildFromDebian(folder: string, { assemble, packages, signal }: DebianRecipe): Promise<void> {
  if (!system().isLinux || process.arch !== 'x64') throw new Error(`this host is ${system().name} on ${process.arch}`)
  await mkdir(dirname(folder), { recursive: true })
  const work = await mkdtemp(`${folder}.partial-`)
  const options = { cwd: work, env: { ...process.env, LC_ALL: 'C' }, maxBuffer: MAX_OUTPUT_BYTES, ...(signal && { signal }) }
  const run: Run = async (program, ...words) => (await promisify(execFile)(program, words, options)).stdout
  try {
    await download(run, [], packages).catch(async () => download(run, await fetchOwnLists(run, work), packages))
    for (const name of await readdir(work)) if (name.endsWith('.deb')) await run('dpkg-deb', '-x', name, 'all')
    await mkdir(join(work, 'built'))
    await assemble(unpackedIn(work, run, (await run('find', join(work, 'all'), '-type', 'f')).split('\n')))
    await rm(folder, { recursive: true, force: true })
    await rename(join(work, 'built'), folder)
  } finally {
    await rm(work, { recursive: true, force: true })
  }
}

async function download(run: Run, apt: readonly string[], packages: readonly string[]): Promise<void> {
  const kernel = /Depends: (linux-image\S+)/.exec(await run('apt-cache', ...apt, 'depends', KERNEL_PACKAGE).catch(() => ''))?.[1]
  if (kernel === undefined) throw new Error(`apt knows no package ${KERNEL_PACKAGE}`)
  const needed = await run('apt-cache', ...apt, 'depends', '--recurse', '--important', ...packages)
  await run('apt-get', ...apt, 'download', '-qq', kernel, 'busybox-static', ...packages, ...new Set(needed.match(/^z?lib\S+/gm)))
}

/** The host's lists of packages may be missing or old, and only root can renew them. Returns the options with which apt uses ours. */
async function fetchOwnLists(run: Run, work: string): Promise<readonly string[]> {
  await mkdir(join(work, 'lists', 'partial'), { recursive: true })
  const apt = ['-o', `Dir::State::Lists=${work}/lists`, '-o', `Dir::Cache=${work}`]
  await run('apt-get', ...apt, '-o', 'Acquire::http::Timeout=20', '-qq', 'update')
  return apt
}

function unpackedIn(work: string, run: Run, files: readonly string[]): UnpackedPackages {
  const find = (pattern: RegExp): string => {
    const found = files.find((file) => pattern.test(file))
    if (found === undefined) throw new Error(`no file of the packages matches ${pattern}`)
    return found
  }
  return {
    work,
    run,
    find,
    async copyLibraries(program, to) {
      const loader = find(/\/ld-linux-x86-64\.so\.2$/)
      await copyFile(loader, join(to.loader, basename(loader)))
      const list = await run(loader, '--library-path', 'all/lib/x86_64-linux-gnu:all/usr/lib/x86_64-linux-gnu', '--list', program)
      for (const [, name = '', path = ''] of list.matchAll(/^\s*(lib\S+) => (.+) \(/gm))
        await copyFile(resolve(work, path), join(to.libraries, name))
    },
    async copyModules(names, folder) {
      for (const [index, name] of names.entries()) {
        const file = files.find((one) => one.endsWith(`/${name}.ko`) || one.endsWith(`/${name}.ko.xz`))
        if (file === undefined) continue
        const copy = join(folder, `${`${index}`.padStart(2, '0')}-${basename(file)}`)
        await copyFile(file, copy)
        if (copy.endsWith('.xz')) await run('xz', '-d', copy)
      }
    },
  }
}
