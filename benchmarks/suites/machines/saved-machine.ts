import { createHash } from 'node:crypto'
import { copyFile, mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { buildGuest, fillGuest, type GuestOptions, openGuestLab } from '@dwcp/cli/internal/guest'
import { corpusFile } from '../../corpora/corpora-folder.js'
import { toolVersion } from '../../harness/machine.js'
import { runProgram } from '../../harness/program.js'
import { migrationReaches, prepareMigration, QEMU, startPlainQemu } from './plain-qemu.js'

export interface MachineRecipe {
  readonly memoryMiB: number
  /** How many records of 1 KiB Redis holds. */
  readonly records: number
  /** A tar file that the guest unpacks into its memory. */
  readonly heldFiles?: string
  /** The size of a second disk, which the guest does not mount. It then also has a small first one, to which it writes. */
  readonly dataDiskBytes?: number
}

/** A guest that has booted and is filled. Each run of each contender begins from it. */
export interface SavedMachine extends MachineRecipe {
  readonly guest: GuestOptions
  readonly diskBytes: readonly number[]
  /** QEMU's arguments that load the state. */
  readonly loadArgs: readonly string[]
  /** Writes the disks into a folder, as `disk-N.qcow2`. `dataDisk` is a raw image for the second one, which is empty otherwise. */
  placeDisks(folder: string, dataDisk?: string): Promise<readonly string[]>
}

const FIRST_DISK_BYTES = 128 * 2 ** 20
const UNPACK_TIMEOUT_MS = 1_800_000
const SUM_OF_HELD = 'find /held -type f -print0 | sort -z | xargs -0 cat | md5sum'
/** A script for the guest that fails unless the held files are what they were when they were unpacked. */
export const CHECK_HELD_FILES: string = `[ "$(${SUM_OF_HELD})" = "$(cat /held.sum)" ]`

/** Boots, fills and saves the machine, unless that was done before with the same guest and the same QEMU. */
export async function savedMachine(recipe: MachineRecipe): Promise<SavedMachine> {
  const diskBytes = recipe.dataDiskBytes === undefined ? [] : [FIRST_DISK_BYTES, recipe.dataDiskBytes]
  const guest = { memoryMiB: recipe.memoryMiB, disks: diskBytes.map((bytes) => ({ size: `${bytes / 1024}KiB` })) }
  // The source text stands for the devices, which a saved state must match.
  const key = createHash('sha256').update(JSON.stringify([recipe, await buildGuest(), await toolVersion(QEMU), startPlainQemu.toString()]))
  const name = `machines/saved-${key.digest('hex').slice(0, 12)}`
  const firstDisk = (state: string): string => `${state.replace(/\.\d+$/, '')}.qcow2`
  const state = await corpusFile(name, (path) => save(recipe, guest, diskBytes, { state: path, firstDisk: firstDisk(path) }))
  return {
    ...recipe,
    guest,
    diskBytes,
    loadArgs: ['-incoming', `exec:cat '${state}'`],
    async placeDisks(folder, dataDisk) {
      const files = await createDisks(folder, diskBytes)
      const [first, second] = files
      if (first !== undefined) await copyFile(firstDisk(state), first)
      if (second !== undefined && dataDisk !== undefined)
        await runProgram('qemu-img', ['convert', '-f', 'raw', '-O', 'qcow2', dataDisk, second])
      return files
    },
  }
}

/** Returns where the disks of a machine are in its folder. */
export function disksIn(folder: string, sizes: readonly number[]): readonly string[] {
  return sizes.map((_, index) => join(folder, `disk-${index}.qcow2`))
}

/** Creates empty disks. */
export async function createDisks(folder: string, sizes: readonly number[]): Promise<readonly string[]> {
  await mkdir(folder, { recursive: true })
  const files = disksIn(folder, sizes)
  for (const [index, file] of files.entries()) await runProgram('qemu-img', ['create', '-q', '-f', 'qcow2', file, String(sizes[index])])
  return files
}

async function save(
  { records, heldFiles }: MachineRecipe,
  guest: GuestOptions,
  diskBytes: readonly number[],
  to: { readonly state: string; readonly firstDisk: string },
): Promise<void> {
  console.error('preparing a saved machine')
  await using lab = await openGuestLab()
  const { folder, definition } = await lab.define(guest)
  const disks = await createDisks(folder, diskBytes)
  await using qemu = await startPlainQemu(definition, { folder, disks })
  await lab.bootId()
  await fillGuest(lab.redisPort, records)
  if (heldFiles !== undefined) {
    const unpack = `mkdir /held && mount -t tmpfs -o size=95% held /held && tar -x -C /held && ${SUM_OF_HELD} >/held.sum`
    await lab.shell(unpack, { inputFile: heldFiles, timeoutMs: UNPACK_TIMEOUT_MS })
  }
  await lab.shell('sync')
  await prepareMigration(qemu, [])
  await qemu.call('stop')
  await Promise.all([migrationReaches(qemu, 'completed'), qemu.call('migrate', { uri: `exec:cat >'${to.state}'` })])
  if (disks[0] !== undefined) await copyFile(disks[0], to.firstDisk)
}
