import { DwcpError, type Grant, type NodeId, type WorkloadId } from '@dwcp/interface'
import type { KnownRecords } from './known-records.js'
import type { OwnershipRecord } from './ownership-record.js'

export type Held = Extract<OwnershipRecord, { state: 'held' }>
export type Offered = Extract<OwnershipRecord, { state: 'offered' }>
export type Moved = Extract<OwnershipRecord, { state: 'moved' }>

/** Begins the lineage of a durable workload. A field of its own would make the journal unreadable for earlier versions. */
export const DURABLE_LINEAGE = 'durable-'

/** The grant that a record of the node `self` stands for. Undefined if the record is only a refusal. */
export function grantOf(self: NodeId, record: Exclude<OwnershipRecord, { state: 'none' }>): Grant
export function grantOf(self: NodeId, record: OwnershipRecord | undefined): Grant | undefined
export function grantOf(self: NodeId, record: OwnershipRecord | undefined): Grant | undefined {
  if (record === undefined || record.state === 'none') return undefined
  const { workload, epoch, state } = record
  if (state === 'ended') return { workload, epoch, owner: self, active: true, ended: record.reason }
  const [owner, active] = state === 'moved' ? [record.owner, false] : [self, record.active]
  return { workload, epoch, owner, active, ...(record.lineage.startsWith(DURABLE_LINEAGE) && { keepers: [owner] }) }
}

/** Returns the record of a workload that this node owns. @throws `ERR_OWNERSHIP_EPOCH` if it does not own it at that epoch */
export function requireHeld(records: KnownRecords, workload: WorkloadId, epoch: number): Held {
  const record = records.get(workload)
  if (record?.state !== 'held' || record.epoch !== epoch) throw wrongEpoch(record, workload, epoch)
  return record
}

export function wrongEpoch(record: OwnershipRecord | undefined, workload: WorkloadId, epoch: number): DwcpError {
  return new DwcpError('ERR_OWNERSHIP_EPOCH', `${workload} was expected at epoch ${epoch}, but ${describe(record)}`, {
    details: { workload, epoch },
  })
}

export function describe(record: OwnershipRecord | undefined): string {
  if (record === undefined) return 'nothing is known of it here'
  if (record.state === 'held') return `this node holds it at epoch ${record.epoch}`
  if (record.state === 'offered') return `it is offered to ${record.to} at epoch ${record.epoch}`
  if (record.state === 'moved') return `it moved to ${record.owner} at epoch ${record.epoch}`
  return record.state === 'ended' ? `it ended: ${record.reason}` : 'nothing is known of it here'
}
