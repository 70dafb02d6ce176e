import type { ByteReader, ByteWriter } from '@dwcp/base'
import type { Grant, NodeId } from '@dwcp/interface'

/** A grant as the group stores it. */
export interface OwnershipRecord extends Grant {
  /** The former owner, which may take the workload back until it is active. After that happened, this is the owner itself. */
  readonly givenBy?: NodeId
}

const NOBODY = ''
/** Bits of the byte that says which optional fields follow. */
const HAS_ENDED = 1
const HAS_KEEPERS = 2
export const MAX_KEEPERS = 16

export function writeRecord(to: ByteWriter, { active, ended, epoch, givenBy, keepers, owner, workload }: OwnershipRecord): void {
  to.text16(workload).u64(epoch).text16(owner).flag(active)
  to.text16(givenBy ?? NOBODY).u8((ended === undefined ? 0 : HAS_ENDED) | (keepers === undefined ? 0 : HAS_KEEPERS))
  if (ended !== undefined) to.text16(ended)
  if (keepers !== undefined) writeKeepers(to, keepers)
}

export function writeKeepers(to: ByteWriter, keepers: readonly NodeId[]): void {
  to.u8(keepers.length)
  for (const keeper of keepers) to.text16(keeper)
}

export function readKeepers(from: ByteReader): readonly NodeId[] {
  const length = from.u8()
  if (length > MAX_KEEPERS) throw from.error(`${length} keepers are too many`)
  return Array.from({ length }, () => from.text16())
}

/** Puts the owner first. If that makes them too many, the last one is left out, which is always safe. */
export const keepersWith = (owner: NodeId, keepers: readonly NodeId[]): readonly NodeId[] =>
  [...new Set([owner, ...keepers])].slice(0, MAX_KEEPERS)

/** @throws `ERR_ACP_MALFORMED` */
export function readRecord(from: ByteReader): OwnershipRecord {
  const workload = from.text16()
  const epoch = from.u64()
  const owner = from.text16()
  const active = from.flag()
  const givenBy = from.text16()
  const fields = from.u8()
  if (fields > (HAS_ENDED | HAS_KEEPERS)) throw from.error('a record has unknown fields')
  const ended = fields & HAS_ENDED ? { ended: from.text16() } : {}
  const keepers = fields & HAS_KEEPERS ? { keepers: readKeepers(from) } : {}
  return { workload, epoch, owner, active, ...(givenBy === NOBODY ? {} : { givenBy }), ...ended, ...keepers }
}

export function grantOf({ active, ended, epoch, keepers, owner, workload }: OwnershipRecord): Grant {
  return { workload, epoch, owner, active, ...(ended === undefined ? {} : { ended }), ...(keepers && { keepers }) }
}

export function describe(record: OwnershipRecord | undefined): string {
  if (record === undefined) return 'the group knows nothing of it'
  const { active, ended, epoch, owner } = record
  if (ended !== undefined) return `it ended at epoch ${epoch}: ${ended}`
  return `"${owner}" ${active ? 'runs' : 'may run'} it at epoch ${epoch}`
}
