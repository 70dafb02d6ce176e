// QEMU looks for changed pages 64 at a time only in a memory that is a multiple of 256 KiB. In any other it takes each page by itself, under
// its global lock and also in the pause. Yet under emulation, a QEMU before 9.0 loses writes to just such a multiple while it moves. So the
// definition of a machine without a file has a padding, which each boot leaves out unless a host needs it.
import type { HostTraits } from '@dwcp/interface'
import type { MachineDefinition } from './definition.js'
import { isBefore } from './host.js'

export const PADDING_BYTES = 8192
const ALIGNED_BYTES = 256 << 10

/**
 * When a move begins, QEMU and its guest stand still while it takes each page of a memory that is not aligned. That took 0.7 s for each GiB
 * under emulation on an idle EPYC, and 3.2 s on a busy one.
 */
const STALL_MS_PER_GIB = 5_000
/** A larger guest would stand still for about 10 s or more on any host. */
const MAX_UNALIGNED_BYTES = 12 * 2 ** 30 + ALIGNED_BYTES

/** The memory that the guest has. */
export const guestMemoryOf = ({ isUnpadded, memory }: MachineDefinition): number => (isUnpadded ? memory - PADDING_BYTES : memory)

export const isAligned = (definition: MachineDefinition): boolean => guestMemoryOf(definition) % ALIGNED_BYTES === 0

/** How much longer than others the QEMU of this machine may be silent during a move. */
export const stallMsOf = (definition: MachineDefinition): number =>
  isAligned(definition) ? 0 : (STALL_MS_PER_GIB * definition.memory) / 2 ** 30

/** Says why a memory keeps its machine from moving while it runs, if it does. */
export function obstaclesInMemory(definition: MachineDefinition, hasFile: boolean): readonly string[] {
  if (isAligned(definition) || definition.memory <= MAX_UNALIGNED_BYTES) return []
  const remedy = hasFile
    ? `give it such a "memory" in ${definition.file}, and stop and start it`
    : 'stop and start it once no node emulates with a QEMU before 9.0'
  const why = 'its memory is above 12 GiB and no multiple of 256 KiB, so QEMU would freeze it for many seconds'
  return [`${why} (${remedy}; or move it while it is off)`]
}

/** Whether this QEMU corrupts a memory that {@link isAligned} when it moves. */
export const corruptsAligned = (accelerator: string, version: string): boolean => accelerator === 'tcg' && isBefore(version, '9.0')

/**
 * Whether a guest that boots with this accelerator must keep the padding for another host. One that has not named its QEMU yet
 * may need it. A guest that is emulated stays so, also on a host with KVM.
 */
export function needsPadding({ kvm, problem, qemu }: HostTraits, accelerator: string): boolean {
  return problem === undefined && (qemu === undefined || corruptsAligned(kvm === undefined ? 'tcg' : accelerator, qemu))
}

/** Only a running machine's target is told of this. A replica, or the target of a machine that is off, decides at its own boot. */
export const paddingRequirements = ({ isUnpadded }: MachineDefinition): Readonly<Record<string, string>> =>
  isUnpadded ? { padding: 'none' } : {}
