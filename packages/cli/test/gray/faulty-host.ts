import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, closeSync, mkdirSync, openSync, readFileSync, rmSync, writeFileSync, writeSync } from 'node:fs'
import { rename } from 'node:fs/promises'
import { join } from 'node:path'
import { attempt } from '../machines/three-hosts.ts'
import { type GrayTools, makeDisk, mountDisk, run } from './gray-tools.ts'

/** The same order as in faults.c. Each is a 32-bit number, and 0 is off. */
const SWITCHES = ['hits', 'syncsHang', 'writesHang', 'syncMs', 'failsOnce', 'skipsSyncs', 'workersFreeze', 'clockS', 'readMs'] as const
export type Switch = (typeof SWITCHES)[number]

/** Waits for the end of its input, and then removes the hosts in the folder `$0`. A process is theirs if it has mapped a file there. */
const CLEAN_UP = `read -r _
for pid in $(cat "$0"/*.pids); do grep -qsF "$0/" "/proc/$pid/maps" && kill -9 "$pid"; done
for image in "$0"/*.img; do umount --lazy "\${image%.img}"; done
sleep 0.2; rm -rf "$0"`

/** Removes the processes, mounts and files of the hosts in `folder` when it is disposed, and also when this process is killed. */
export function cleanUpLater(folder: string): AsyncDisposable {
  const child = spawn('sh', ['-c', CLEAN_UP, folder], { detached: true, stdio: ['pipe', 'ignore', 'ignore'] })
  const exit = once(child, 'exit')
  return {
    async [Symbol.asyncDispose]() {
      child.stdin.end()
      await exit
    },
  }
}

/** The disk, the clock and the processes of one host. Its node must be started with `env`. */
export class FaultyHost {
  readonly directory: string
  readonly env: NodeJS.ProcessEnv
  readonly #tools: GrayTools
  readonly #switches: string

  constructor(directory: string, tools: GrayTools) {
    this.directory = directory
    this.#tools = tools
    this.#switches = `${directory}.switches`
    // With io_uring, libuv would sync past the preloaded library.
    this.env = { LD_PRELOAD: tools.preload, GRAY_SWITCHES: this.#switches, GRAY_DIRECTORY: directory, UV_USE_IO_URING: '0' }
  }

  async open(): Promise<void> {
    writeFileSync(this.#switches, Buffer.alloc(4 * SWITCHES.length))
    writeFileSync(`${this.#switches}.pids`, '')
    mkdirSync(this.directory, { mode: 0o700 })
    if (!this.#tools.canMount) return
    await makeDisk(`${this.directory}.img`)
    await mountDisk(`${this.directory}.img`, this.directory)
    rmSync(join(this.directory, 'lost+found'), { recursive: true })
    chmodSync(this.directory, 0o700)
    await run('sync', '--file-system', this.directory)
  }

  set(name: Switch, value: number): void {
    const file = openSync(this.#switches, 'r+')
    writeSync(file, Int32Array.of(value), 0, 4, 4 * SWITCHES.indexOf(name))
    closeSync(file)
  }

  /** How often a switch has taken effect. */
  get hits(): number {
    return readFileSync(this.#switches).readInt32LE()
  }

  /** Signals those of the host's processes whose names begin so, and returns how many there were. */
  signal(signal: NodeJS.Signals, name = ''): number {
    const pids = new Set(readFileSync(`${this.#switches}.pids`, 'utf8').match(/\d+/g))
    const read = (pid: string, file: string): string => attempt(() => readFileSync(`/proc/${pid}/${file}`, 'utf8')) ?? ''
    const chosen = [...pids].filter((pid) => read(pid, 'comm').startsWith(name) && read(pid, 'maps').includes(this.#switches))
    return chosen.filter((pid) => attempt(() => process.kill(Number(pid), signal))).length
  }

  /** Loses all that the kernel has not written to the disk, and mounts what is left. The host's processes must have been killed. */
  async losePageCache(): Promise<void> {
    const image = `${this.directory}.img`
    const unsynced = join(this.directory, 'unsynced')
    writeFileSync(unsynced, 'unsynced')
    await run(this.#tools.shutDown, this.directory)
    await run('umount', '--lazy', this.directory)
    // A dying process or another mount namespace may still hold the stopped file system, and the same image would lead to that again.
    await run('cp', '--sparse=always', image, `${image}.new`)
    await rename(`${image}.new`, image)
    await mountDisk(image, this.directory)
    if (attempt(() => readFileSync(unsynced, 'utf8')) === 'unsynced') throw new Error('the power cut has kept a write that was not synced')
    rmSync(unsynced, { force: true })
  }
}
