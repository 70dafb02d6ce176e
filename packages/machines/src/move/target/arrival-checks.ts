// Whether this node can give an arriving machine what it has on its source.
import { HANG_MS, HangWatch } from '@dwcp/base'
import type { Region, WorkloadManifest } from '@dwcp/interface'
import { mib } from '../../disks/disk-room.js'
import { describeMedia, readDrives } from '../../disks/open-drives.js'
import { machineError } from '../../errors.js'
import type { MachineDefinition } from '../../qemu/definition.js'
import { MachineFiles, type MachineRecord } from '../../qemu/machine-files.js'
import { stallMsOf } from '../../qemu/memory-padding.js'
import { type Launch, QemuProcess } from '../../qemu/qemu-process.js'
import { PAGE_BYTES } from '../../qemu/stream/stream-format.js'
import type { TargetMemory } from '../../qemu/stream/stream-writer.js'
import { MEMORY_STEP_BYTES } from '../describe-machine.js'
import { findMainMemory, freeMemoryBytes } from '../guest-memory.js'
import { readHardware, requireSameHardware, requireSameMedia } from '../requirements.js'
import { invalid } from '../reuse/protocol.js'
import { createForArrival } from './arrival-disks.js'
import { hugePageBytesFor } from './huge-pages.js'

export type ArrivingMemory = Omit<TargetMemory, 'isNew'>

/** Makes the checks that need a QEMU in a directory of their own. A node that crashes meanwhile finds an arrival there, and drops it. */
export async function tryBeside(
  { directory }: MachineFiles,
  record: MachineRecord,
  launch: Launch,
  manifest: WorkloadManifest,
): Promise<void> {
  const files = new MachineFiles(`${directory}.trial`)
  let qemu: QemuProcess | undefined
  try {
    await createForArrival(files, record)
    qemu = await QemuProcess.launch(files, launch)
    await requireSameMachine(qemu, record.definition, manifest)
  } finally {
    await qemu?.end()
    await files.remove()
  }
}

/** Compares what a waiting QEMU would give the guest with what it has on the source. */
export async function requireSameMachine(
  qemu: QemuProcess,
  definition: MachineDefinition,
  { regions, requires }: WorkloadManifest,
): Promise<ArrivingMemory> {
  const [main, hardware, drives] = await Promise.all([
    findMainMemory(qemu),
    readHardware(qemu.qmp, definition),
    readDrives(qemu.qmp, definition),
  ])
  requireSameHardware(hardware, requires, definition)
  await requireSameMedia(() => describeMedia(qemu, definition, drives), requires, definition.file)
  const lengthBytes = hardware.blocks.find(({ name }) => name === main?.name)?.size ?? 0
  return { region: memoryOf(regions, definition, hardware.memoryBytes), main: main && { ...main, lengthBytes } }
}

/** Returns the region of the memory, if all regions are those of the definition. */
function memoryOf(regions: readonly Region[], { disks }: MachineDefinition, ownMemoryBytes: number): Region {
  const [memory, ...others] = regions
  const fits = ({ image, maxLengthBytes, pageBytes }: Region, index: number): boolean =>
    pageBytes === PAGE_BYTES && image === false && maxLengthBytes === disks[index]?.size
  if (memory?.pageBytes !== PAGE_BYTES || memory.maxLengthBytes > ownMemoryBytes + 2 * MEMORY_STEP_BYTES)
    throw invalid('its memory is too large')
  if (others.length !== disks.length || !others.every(fits)) throw invalid('its disks are not those of the definition')
  return memory
}

export async function requireMemory(definition: MachineDefinition): Promise<void> {
  const { memory, name } = definition
  const freeBytes = freeMemoryBytes() + (await hugePageBytesFor(definition))
  const message = `there is no room for ${name}: it needs ${mib(memory)} of memory, and ${mib(freeBytes)} are available`
  if (memory > freeBytes) throw machineError('ERR_MACHINE_NO_ROOM', message)
}

/**
 * Kills a QEMU that hangs while it takes the rounds of a move. Its standby would otherwise count as ready, and hold up the command to move.
 */
export function killIfHanging(qemu: QemuProcess, definition: MachineDefinition, isTakingRounds: () => boolean): HangWatch {
  const limitMs = HANG_MS + stallMsOf(definition)
  return new HangWatch({
    limitMs,
    ask: () => qemu.qmp.status(),
    isExcused: () => !isTakingRounds(),
    reason: () => new Error(`its QEMU has not answered for ${Math.round(limitMs / 1000)} s`),
    onChange: () => void (isTakingRounds() && qemu.isAlive && process.kill(qemu.pid, 'SIGKILL')),
  })
}
