import { readdirSync, readlinkSync, realpathSync, rmSync } from 'node:fs'
import { mkdir, mkdtemp } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { inspectHost } from '@dwcp/core/machines'
import { removeAtExit } from '../../harness/cleanup.js'

/** A temporary directory for one machine. Removing it ends the machine's QEMUs. */
export interface MachineFolder extends Disposable {
  readonly directory: string
  /** The folder for its definition. */
  readonly folder: string
}

/** Older versions lose changed pages under emulation if the size of the memory is a multiple of 256 KiB. */
const FIRST_EXACT_QEMU = 9

export async function openMachineFolder(): Promise<MachineFolder> {
  const directory = realpathSync(await mkdtemp(join(tmpdir(), 'dwcp-machine-')))
  const folder = join(directory, 'machines')
  const removeNow = (): void => {
    killQemusOf(folder)
    rmSync(directory, { recursive: true, force: true, maxRetries: 3 })
  }
  const atExit = removeAtExit({ removeNow })
  await mkdir(folder)
  return {
    directory,
    folder,
    [Symbol.dispose]() {
      removeNow()
      atExit[Symbol.dispose]()
    },
  }
}

/** Returns about this size of memory, as one that this host's QEMU can move. */
export async function movableKiB(memoryMiB: number): Promise<number> {
  const { version = '' } = await inspectHost()
  return memoryMiB * 1024 + (Number.parseInt(version, 10) < FIRST_EXACT_QEMU ? 8 : 0)
}

/** A node's QEMU outlives the node. Only the QEMUs of this machine have the folder of its definition as their working directory. */
function killQemusOf(folder: string): void {
  for (const pid of readdirSync('/proc').filter((name) => /^\d+$/.test(name))) {
    try {
      if (readlinkSync(`/proc/${pid}/cwd`) === folder) process.kill(Number(pid), 'SIGKILL')
    } catch {
      // The process has ended, or belongs to another user.
    }
  }
}
