import { readdirSync, readlinkSync, realpathSync, rmSync } from 'node:fs'
import { copyFile, mkdir, mkdtemp, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { GuestDefinition } from '@dwcp/cli/guest'
import { inspectHost } from '@dwcp/core/machines'
import { removeAtExit } from '../../harness/cleanup.js'
import { runProgram } from '../../harness/program.js'
import type { WanLab } from '../../wanlab/lab.js'
import { bareFirmware } from './bare-firmware.js'
import { GuestMemory } from './guest-memory.js'
import type { MovableMachine, Mover, Stage } from './mover.js'
import { disksIn } from './saved-machine.js'

export interface BareRecipe {
  readonly memoryMiB: number
  /** A qcow2 image, of which the machine gets a copy, and the size of the disk in it. */
  readonly disk?: { readonly image: string; readonly bytes: number }
  readonly wan?: WanLab
}

/** A machine without a system, which runs on side a. Its guest is {@link bareFirmware}. */
export interface BareMachine extends MovableMachine {
  /** Opens the memory of the QEMU that runs the machine now. */
  openMemory(): GuestMemory
}

/** Older versions lose changed pages under emulation if the size of the memory is a multiple of 256 KiB. */
const FIRST_EXACT_QEMU = 9

/** Lets the mover start the machine in a temporary folder, and resolves when its guest runs. */
export async function startBareMachine(mover: Mover, { memoryMiB, disk, wan }: BareRecipe): Promise<BareMachine> {
  const { version = '' } = await inspectHost()
  const memoryKiB = memoryMiB * 1024 + (Number.parseInt(version, 10) < FIRST_EXACT_QEMU ? 8 : 0)
  const diskBytes = disk === undefined ? [] : [disk.bytes]
  const definition: GuestDefinition = {
    memory: `${memoryKiB}KiB`,
    accelerator: 'tcg',
    disks: diskBytes.map((bytes) => ({ size: `${bytes / 1024}KiB` })),
    args: ['-nodefaults', '-bios', 'rom'],
  }
  const directory = realpathSync(await mkdtemp(join(tmpdir(), 'dwcp-bare-')))
  const folder = join(directory, 'machines')
  const removeNow = (): void => {
    killQemusOf(folder)
    rmSync(directory, { recursive: true, force: true, maxRetries: 3 })
  }
  const atExit = removeAtExit({ removeNow })
  await mkdir(folder)
  await writeFile(join(folder, 'rom'), bareFirmware())
  await writeFile(join(folder, 'guest.json'), JSON.stringify(definition))
  const placeDisks: Stage['machine']['placeDisks'] = async (place) => {
    await mkdir(place, { recursive: true })
    const files = disksIn(place, diskBytes)
    if (disk === undefined) return files
    for (const file of files) await copyFile(disk.image, file)
    // The copy must not be written out during the move.
    await runProgram('sync', ['--file-system', place])
    return files
  }
  const moving = await mover.start({
    lab: { directory, define: async () => ({ folder, definition }) },
    machine: { guest: {}, loadArgs: [], diskBytes, placeDisks },
    wan,
  })
  const openMemory = (): GuestMemory => new GuestMemory(moving.qemuPid(), memoryKiB * 1024)
  using memory = openMemory()
  await memory.changeOf('ticks')
  return {
    ...moving,
    openMemory,
    async [Symbol.asyncDispose]() {
      await moving[Symbol.asyncDispose]()
      removeNow()
      atExit[Symbol.dispose]()
    },
  }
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
