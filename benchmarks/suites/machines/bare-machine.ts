import { copyFile, mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { GuestDefinition } from '@dwcp/cli/internal/guest'
import { runProgram } from '../../harness/program.js'
import type { WanLab } from '../../wanlab/lab.js'
import { bareFirmware } from './bare-firmware.js'
import { GuestMemory } from './guest-memory.js'
import { movableKiB, openMachineFolder } from './machine-folder.js'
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

/** Lets the mover start the machine in a temporary folder, and resolves when its guest runs. */
export async function startBareMachine(mover: Mover, { memoryMiB, disk, wan }: BareRecipe): Promise<BareMachine> {
  const memoryKiB = await movableKiB(memoryMiB)
  const diskBytes = disk === undefined ? [] : [disk.bytes]
  const definition: GuestDefinition = {
    memory: `${memoryKiB}KiB`,
    accelerator: 'tcg',
    disks: diskBytes.map((bytes) => ({ size: `${bytes / 1024}KiB` })),
    args: ['-nodefaults', '-bios', 'rom'],
  }
  const temporary = await openMachineFolder()
  const { directory, folder } = temporary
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
      temporary[Symbol.dispose]()
    },
  }
}
