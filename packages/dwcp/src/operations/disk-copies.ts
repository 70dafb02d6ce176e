// The rows of `copies` for disks that no keeper writes to.
import { withoutUndefined } from '@dwcp/base'
import type { NodeId } from '@dwcp/interface'
import type { CopyFinding, CopyStatus } from '../durable/copy-types.js'
import type { NodeDisks } from '../fleet/disk-records.js'
import { differenceOf, faultOf, isOfLastRun, type KnownDisks, wholeOf } from '../machines/off-copies.js'

/**
 * @param checked - What the checks of its node say of these disks, if they look at them.
 * @param silence - Why its node has not answered.
 */
export function describeDisks(one: NodeDisks, known: KnownDisks, checked: CopyStatus | undefined, silence: string | undefined): CopyStatus {
  const { generation, id: workload, isIncomplete, isOff, node, problem } = one
  const role = known.newest.includes(one) ? (isOff ? 'off' : 'owner') : isOfLastRun(one, known) ? 'equal' : 'old'
  const copy = { workload, node, role, generation } as const
  const fault = isIncomplete ? problem : role === 'old' ? undefined : faultOf(one, known)
  if (fault !== undefined) return { ...copy, state: 'bad', reason: fault }
  if (checked === undefined || role === 'old') return { ...copy, state: 'unknown', reason: silence ?? 'nothing checks these disks' }
  if (checked.state === 'bad') return { ...checked, ...copy }
  const difference = differenceOf(known)
  if (difference !== undefined) return { ...copy, state: 'differs', reason: difference }
  return { ...copy, state: 'healthy', ageMs: 0, ...withoutUndefined({ verifiedMs: checked.verifiedMs }) }
}

/** A first checksum proves nothing, unless another copy has the same. @param before - What was known before the verification. */
export function unprovenOf(known: KnownDisks, before: readonly NodeDisks[]): readonly CopyFinding[] {
  const whole = wholeOf(known)
  const hadOne = (workload: string, node: NodeId): boolean =>
    before.some((one) => one.id === workload && one.node === node && one.checksum !== undefined)
  return whole.flatMap(({ checksum, id: workload, node, replicas }) => {
    const isConfirmed = checksum !== undefined && whole.some((other) => other.node !== node && other.checksum === checksum)
    if (replicas === undefined || isConfirmed || hadOne(workload, node) || differenceOf(known) !== undefined) return []
    return [{ workload, node, outcome: 'not verified', reason: 'it could be compared with no earlier checksum and no other copy' }]
  })
}
