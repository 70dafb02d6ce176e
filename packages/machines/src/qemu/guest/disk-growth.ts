import { type DiskStatus, knownStates, readDisks, removeBitmaps } from '../../disks/disk-bitmaps.js'
import { machineError, sizeText } from '../../errors.js'
import { MAX_TOTAL_BYTES, type MachineDefinition } from '../definition.js'
import { isImageName } from '../image-definition.js'
import { ROOTS, splitVolumes } from '../image-volumes.js'
import { isInlineName } from '../inline-definition.js'
import type { MachineFiles, MachineRecord } from '../machine-files.js'
import type { Qmp } from '../qmp.js'
import { withSizes } from '../recorded-settings.js'
import { PAGE_BYTES } from '../stream/stream-format.js'

/** Makes a disk larger, which tells the guest at once. The image is the only record of its size. @returns the size in whole pages */
export async function growDisk(qmp: Qmp, definition: MachineDefinition, which: number | string, wantedBytes: number): Promise<number> {
  const index = typeof which === 'number' ? which : definition.disks.findIndex(({ name }) => name === which)
  const disks = (await readDisks(qmp, definition)).filter((_, at) => definition.disks[at]?.role === undefined)
  const disk = disks[index]
  const size = Math.ceil(wantedBytes / PAGE_BYTES) * PAGE_BYTES
  const refuse = (why: string): Error => machineError('ERR_MACHINE_DISKS', `disk ${which} cannot grow to ${sizeText(size)}: ${why}`)
  if (definition.durable && isImageName(definition.name))
    throw refuse('the machine is durable: stop it, and start it with a larger --disk or --volume')
  if (definition.durable && isInlineName(definition.name))
    throw refuse('the machine is durable: stop it, and start it with a larger --disk')
  if (definition.durable)
    throw refuse(`${definition.name} is durable: stop it, raise the "size" in ${definition.file} on all nodes, and start it`)
  if (index < 0) throw refuse('the machine has none of that name: give its number')
  if (disk === undefined) throw refuse(`${definition.file} had ${disks.length} at the start, and they are counted from 0`)
  if (size < disk.sizeBytes) throw refuse(`it has ${sizeText(disk.sizeBytes)}, and would lose its data if it shrank`)
  if (disks.reduce((sum, { sizeBytes }) => sum + sizeBytes, size - disk.sizeBytes) > MAX_TOTAL_BYTES)
    throw refuse(`the disks of a machine may have ${sizeText(MAX_TOTAL_BYTES)} in all at most`)
  // The next version of an image gets the other root.
  const isRoot = index < ROOTS && isImageName(definition.name) && splitVolumes(definition.name).volumes !== undefined
  for (const { node, sizeBytes } of isRoot ? disks.slice(0, ROOTS) : [disk])
    if (sizeBytes <= size) await qmp.call('block_resize', { 'node-name': node, size })
  return size
}

/** Brings a record up to date with the disks that have grown, by an order or by a monitor. @returns the definition as it is now */
export async function followGrowth(qmp: Qmp, files: MachineFiles, record: MachineRecord): Promise<MachineDefinition> {
  const disks = await readDisks(qmp, record.definition)
  const definition = withSizes(
    record.definition,
    disks.map(({ sizeBytes }) => sizeBytes),
  )
  requireSizes(disks, definition, 'Give it that size or more, in whole pages of 4 KiB and with 15 TiB in all at most')
  if (definition === record.definition) return definition
  // The old copies on other nodes are smaller, so nothing can build on them.
  await removeBitmaps(qmp, definition, knownStates(disks))
  await files.writeRecord({ ...record, definition })
  return definition
}

/** @throws `ERR_MACHINE_DISKS` if a monitor has resized a disk while it was sent */
export function requireSentSizes(disks: readonly DiskStatus[], definition: MachineDefinition): void {
  requireSizes(disks, definition, 'Move the machine again')
}

function requireSizes(disks: readonly DiskStatus[], definition: MachineDefinition, advice: string): void {
  for (const [index, { sizeBytes }] of disks.entries()) {
    const size = definition.disks[index]?.size ?? 0
    if (sizeBytes !== size)
      throw machineError('ERR_MACHINE_DISKS', `disk ${index} was resized from ${sizeText(size)} to ${sizeText(sizeBytes)}. ${advice}`)
  }
}
