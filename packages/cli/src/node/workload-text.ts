import { writeAddress } from '@dwcp/base'
import type { DoorStatus, DurableStatus, OffWorkload, WorkloadStatus } from '@dwcp/core'
import { formatBytes } from '../units.js'

export function copiesText({ keepers, wanted }: Pick<DurableStatus, 'keepers' | 'wanted'>): string {
  return `${keepers.length}/${wanted} on ${keepers.join(', ')}`
}

export function workloadText({ id, state, epoch, owner, reason, phase, durable, outlivesNode, condition }: WorkloadStatus): string {
  if (durable?.condition === 'recovering') return reason === undefined ? `${id} is being recovered from this disk` : `${id}: ${reason}`
  if (durable?.waitsForKeeper) return reason ?? `${id} waits for a keeper`
  if (durable?.stoppedBy && state === 'running') return `${id} is stopped here (epoch ${epoch}), copies ${copiesText(durable)}`
  if (durable?.condition === 'failed') return `${id} has failed: ${reason ?? 'no reason was given'}; its state is kept: dwcp revive ${id}`
  if (durable?.condition === 'held up') return `${id} is held up: ${reason ?? 'its answers wait until they are on disk'}`
  if (durable && state === 'running') return `${id} runs here (epoch ${epoch}), copies ${copiesText(durable)}`
  if (condition && state === 'running')
    return `${id} ${condition.problem ?? `is here (epoch ${epoch}), and stands still: ${condition.name}`}`
  if (state === 'running') return `${id} runs here (epoch ${epoch})`
  if (state === 'leaving') return `${id} is leaving: ${phase ?? 'preparing'}`
  if (state === 'settling' && reason !== undefined) return `${id}: ${reason}`
  if (state === 'settling' && outlivesNode) return `${id} is left as it is, until it is known which node owns it`
  if (state === 'settling') return `${id}: not known yet whether it has moved; nothing runs until its target answers`
  if (state === 'moved') return `${id} has moved to ${owner ?? 'another node'} (epoch ${epoch})`
  if (state === 'ended') return `${id} has ended: ${reason ?? 'no reason was given'}`
  return `${id} waits: its source may take it back`
}

/** The ports of a door, each with the guest's port to which it leads. */
export function portsText({ ports }: DoorStatus): string {
  return ports.map(({ guestPort, problem, ...address }) => problem ?? `${writeAddress(address)} → ${guestPort}`).join(', ') || '—'
}

/** What a list says of a workload that is off. */
export function offText({ isStopped, kind, sizeBytes }: OffWorkload): string {
  return `${kind}, ${isStopped ? 'stopped, ' : ''}${sizeBytes > 0 ? `${formatBytes(sizeBytes)} of disks` : 'no disks'}`
}
