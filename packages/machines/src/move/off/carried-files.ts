// The files that a machine takes along while it is off, and what both nodes must agree on for the guest to find the same drives.
import { existsSync } from 'node:fs'
import { basename, dirname, resolve } from 'node:path'
import { messageOf } from '@dwcp/base'
import { DwcpError } from '@dwcp/interface'
import * as v from 'valibot'
import { createDisks } from '../../disks/disk-images.js'
import { filesOfImage } from '../../disks/image-files.js'
import { describeMedia, readDrives } from '../../disks/open-drives.js'
import { machineError } from '../../errors.js'
import type { MachineDefinition } from '../../qemu/definition.js'
import { runTool } from '../../qemu/host.js'
import { MachineFiles } from '../../qemu/machine-files.js'
import { type Launch, QemuProcess } from '../../qemu/qemu-process.js'

/** The drives that a definition gives its guest on this node. */
export interface FoundDrives {
  /** The paths of the files that travel, by the names that they have on the way: the disks, and the variables of UEFI. */
  readonly carried: ReadonlyMap<string, string>
  /** What each read-only drive holds. */
  readonly media: readonly string[]
}

/** The name under which the variables of UEFI travel. */
export const VARIABLES = 'variables'

const Image = v.object({
  format: v.string(),
  'full-backing-filename': v.optional(v.string()),
  'format-specific': v.optional(v.object({ data: v.object({ 'data-file': v.optional(v.string()) }) })),
})

/**
 * Finds the drives of a machine. Only QEMU knows what its arguments mean, so one is started with empty disks, and its guest never runs.
 * @throws `ERR_MIGRATION_UNSUPPORTED` if the guest writes to a drive that would stay behind
 */
export async function findDrives(files: MachineFiles, id: string, launch: Launch): Promise<FoundDrives> {
  // The trial needs no bridge, so a machine can leave a host that has lost its own.
  const { mac: _mac, ...definition } = launch.definition
  const trial = new MachineFiles(`${files.directory}.trial`)
  let qemu: QemuProcess | undefined
  try {
    await trial.create()
    await trial.writeRecord({ id, run: '', definition })
    await createDisks(trial, definition, true)
    qemu = await QemuProcess.launch(trial, { ...launch, definition })
    const drives = await readDrives(qemu.qmp, definition)
    const carried = new Map(files.disksOf(definition).map((path) => [basename(path), path]))
    for (const { image, isReadOnly, kind } of drives) {
      if (kind === 'disk' || isReadOnly) continue
      const [name = '', ...others] = filesOfImage(image).names
      if (kind !== 'flash' || others.length > 0 || carried.has(VARIABLES))
        throw cannotMove(id, `it writes to ${name}, which is not among its "disks" and would stay behind`)
      carried.set(VARIABLES, resolve(dirname(definition.file), name))
    }
    return { carried, media: await describeMedia(qemu, definition, drives) }
  } finally {
    await qemu?.end()
    await trial.remove()
  }
}

/** Leaves out the disks that were added to a definition and are made at the next boot, so that no record takes them for lost. */
export function withDisksAmong(paths: readonly string[], files: MachineFiles, definition: MachineDefinition): MachineDefinition {
  return { ...definition, disks: definition.disks.filter((disk, index) => paths.includes(files.disk(index, disk))) }
}

/** Refuses a disk that another program writes to, or that would not hold the same on a node with the same definition. */
export async function requireWholeDisk(path: string, base: string | undefined, id: string): Promise<void> {
  if (!existsSync(path)) return
  const image = await inspectDisk(path, id)
  const found = image['full-backing-filename']
  if (found !== base) throw cannotMove(id, `${path} builds on ${found ?? 'no base'}, and its definition says ${base ?? 'none'}`)
}

/** Makes a disk that has arrived name this node's base, whichever path its header has brought along. */
export async function adoptDisk(path: string, base: string | undefined, id: string): Promise<void> {
  if ((await inspectDisk(path, id))['full-backing-filename'] === base) return
  const format =
    base === undefined ? [] : ['-F', v.parse(Image, JSON.parse(await runTool('qemu-img', ['info', '-U', '--output=json', base]))).format]
  await runTool('qemu-img', ['rebase', '-u', '-f', 'qcow2', '-b', base ?? '', ...format, path])
}

async function inspectDisk(path: string, id: string): Promise<v.InferOutput<typeof Image>> {
  const text = await runTool('qemu-img', ['info', '-f', 'qcow2', '--output=json', path]).catch((error: unknown) => {
    throw machineError('ERR_MACHINE_DISKS', `${path} is in use or damaged: ${messageOf(error)}`, error)
  })
  const image = v.parse(Image, JSON.parse(text))
  const dataFile = image['format-specific']?.data['data-file']
  if (dataFile !== undefined) throw cannotMove(id, `${path} keeps its data in ${dataFile}, which would stay behind`)
  return image
}

export function cannotMove(id: string, why: string): DwcpError {
  return new DwcpError('ERR_MIGRATION_UNSUPPORTED', `the machine ${id} cannot move: ${why}`)
}
