import type { Digest, Region, WorkloadManifest } from '@dwcp/interface'
import { firstPassBytes, knownStates, readDisks, requireDefinedDisks } from '../disks/disk-bitmaps.js'
import { lineageRequirements } from '../disks/lineage.js'
import { requireMovable } from '../disks/movable.js'
import { type Drive, describeMedia, digestsOfOpenBases } from '../disks/open-drives.js'
import { dataBytesSince } from '../disks/written-data.js'
import type { MachineFiles, MachineRecord } from '../qemu/machine-files.js'
import { paddingRequirements } from '../qemu/memory-padding.js'
import type { QemuProcess } from '../qemu/qemu-process.js'
import { regionOf } from '../qemu/stream/stream-format.js'
import { hardwareRequirements, mediaRequirements, readHardware, requirementsOf } from './requirements.js'

/** The description of a running machine for its target, and the drives and states that its export must keep to. */
export interface Description extends Pick<WorkloadManifest, 'regions' | 'requires'> {
  readonly memory: Region
  readonly drives: readonly Drive[]
  readonly knownStates: readonly Digest[]
}

/** The region of the memory is rounded up to this, so that another version of the firmware's tables leaves baselines usable. */
export const MEMORY_STEP_BYTES: number = 64 << 20

/** @throws `ERR_MIGRATION_UNSUPPORTED` or `ERR_MACHINE_DISKS` if the machine cannot move */
export async function describeMachine(qemu: QemuProcess, files: MachineFiles, record: MachineRecord): Promise<Description> {
  const { definition, run } = record
  const [drives, hardware, disks, lineage] = await Promise.all([
    requireMovable(qemu, files, record),
    readHardware(qemu.qmp, definition),
    readDisks(qemu.qmp, definition),
    lineageRequirements(files),
  ])
  const [defined, media] = await Promise.all([
    digestsOfOpenBases(qemu, definition, drives).then((bases) => requirementsOf(definition, bases)),
    describeMedia(qemu, definition, drives),
  ])
  requireDefinedDisks(disks, files, definition)
  const states = knownStates(disks)
  const memory = regionOf(Math.ceil(hardware.memoryBytes / MEMORY_STEP_BYTES) * MEMORY_STEP_BYTES)
  const regions = [memory, ...disks.map(({ sizeBytes }) => ({ ...regionOf(sizeBytes), image: false as const }))]
  const space = [['room whole', `${firstPassBytes(disks, undefined)}`]]
  for (const state of states) space.push([`room ${state}`, `${await dataBytesSince(qemu, disks, state)}`])
  const requires = {
    definition: definition.name,
    run,
    ...lineage,
    ...defined,
    ...paddingRequirements(definition),
    ...hardwareRequirements(hardware),
    ...mediaRequirements(media),
    ...Object.fromEntries(space),
  }
  return { regions, requires, memory, drives, knownStates: states }
}
