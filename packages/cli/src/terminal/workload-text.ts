import { writeAddress } from '@dwcp/base'
import type { DoorStatus, DurableStatus, OffWorkloadStatus, StandbyStatus, WorkloadStatus } from '@dwcp/core'
import { formatByteRate, formatBytes, formatDuration } from './units.js'

export function copiesText({ keepers, wanted }: Pick<DurableStatus, 'keepers' | 'wanted'>): string {
  return `${keepers.length}/${wanted}${keepers.length > 0 ? ` on ${keepers.join(', ')}` : ''}`
}

/** What a standby does and costs. */
export function standbyText({ bytesPerSecond, endsMs, memoryBytes, state, wireBytes }: StandbyStatus): string {
  const memory = `it takes ${formatBytes(memoryBytes)} of memory there`
  const doing = {
    copying: `${memory}, and has got ${formatBytes(wireBytes)} so far`,
    ready: bytesPerSecond > 0 ? `${memory}, and ${formatByteRate(bytesPerSecond)} of the link` : memory,
    waiting: 'it has given way to other work, and is sent anew after that',
  }[state]
  return endsMs === undefined ? doing : `${doing}; it ends in ${formatDuration(Math.max(0, endsMs - Date.now()))}`
}

/** Completes a sentence that begins with the name of a machine. */
export const emulationText = (why: string): string => `is emulated, which is many times slower than KVM, since ${why}`

/** A sentence about a workload of this node, or about one that has left it. */
export function workloadText({
  id,
  status,
  state,
  epoch,
  owner,
  reason,
  phase,
  durable,
  kind,
  outlivesNode,
  condition,
  whyEmulated,
}: WorkloadStatus): string {
  if (state === 'moved') return `${id} has moved to ${owner ?? 'another node'} (epoch ${epoch})`
  const here = `here (epoch ${epoch})${durable ? `, copies ${copiesText(durable)}` : ''}`
  const why = reason ?? (condition?.problem && `it ${condition.problem}`)
  // A durable machine boots again by itself. Where it does not, its reason says what to do.
  const waitsForRevival = durable?.condition === 'failed' && kind !== 'qemu'
  if (status === 'failed')
    return `${id} has failed: ${why ?? 'no reason was given'}${waitsForRevival ? `; its state is kept: dwcp revive ${id}` : ''}`
  if (state === 'ended') return `${id} ${status === 'lost' ? 'is lost' : 'has ended'}: ${reason ?? 'no reason was given'}`
  if (status === 'running') return `${id} runs ${here}${whyEmulated ? `; it ${emulationText(whyEmulated)}` : ''}`
  if (state === 'settling' && status === 'blocked' && why === undefined)
    return `${id} is blocked: ${outlivesNode ? 'it is left as it is, until it is known which node owns it' : 'it is not known yet whether it has moved; nothing runs until its target answers'}`
  if (state === 'waiting' && status === 'blocked' && why === undefined) return `${id} is blocked: its source may take it back`
  const detail = why ?? phase ?? (condition?.name === status ? undefined : condition?.name)
  return `${id} is ${status}${detail === undefined ? ` ${here}` : `: ${detail}`}`
}

/** Words the changes of one node's workloads. Only one that has run here has moved: another is elsewhere too after it has failed to arrive. */
export function workloadTexts(): (status: WorkloadStatus) => string {
  /** The workloads that have run here. One that has left has its sentence, until it is arriving again. */
  const known = new Map<string, { readonly epoch: number; readonly text: string } | 'here'>()
  return (status) => {
    const { epoch, id, owner, state } = status
    const last = known.get(id)
    if (state !== 'moved') {
      if (state === 'running' || state === 'leaving') known.set(id, 'here')
      else if (last !== 'here' || state === 'ended') known.delete(id)
      return workloadText(status)
    }
    if (last === 'here') known.set(id, { epoch, text: workloadText(status) })
    const left = known.get(id)
    return typeof left === 'object' && left.epoch === epoch ? left.text : `${id} is on ${owner ?? 'another node'} (epoch ${epoch})`
  }
}

/** The ports of a door, each with the guest's port to which it leads. */
export function portsText({ ports }: DoorStatus): string {
  return ports.map(({ guestPort, problem, ...address }) => problem ?? `${writeAddress(address)} → ${guestPort}`).join(', ') || '—'
}

/** What a list says of a workload that is off. */
export function offText({ copies, kind, sizeBytes }: OffWorkloadStatus): string {
  return `${kind}, ${sizeBytes > 0 ? `${formatBytes(sizeBytes)} of disks` : 'no disks'}${copies ? `; copies ${copiesText(copies)}` : ''}`
}
