// After a move, all copies of a machine follow the one that has moved. Checksums cover only a part of its disks, so only a comparison with
// the other copies can show that it is sound.
import { sleep } from '@dwcp/base'
import { DwcpError, type NodeId, type WorkloadId } from '@dwcp/interface'
import { askToVerify } from '../durable/ask-to-verify.js'
import { findingInWords } from '../durable/copy-types.js'
import type { FleetCalls } from '../fleet/fleet-calls.js'
import { disksError } from '../machines/boot-refusals.js'
import type { FleetDisks } from '../machines/fleet-disks.js'
import { differenceOf, faultOf, usableOf } from '../machines/off-copies.js'
import type { NodeContext, Runtime } from './runtime.js'

export interface ComparisonParts extends Pick<NodeContext, 'clock' | 'options'>, Pick<Runtime, 'durable' | 'standbys'> {
  readonly calls: FleetCalls
  readonly disks: FleetDisks
}

/** A replica that has just been replaced, or has yet to catch up, is compared at a later attempt. */
const ATTEMPTS = { count: 5, pauseMs: 500 } as const

/**
 * Compares the disks of a durable machine that runs here with those of its replicas, and has bad ones replaced. A program needs none of
 * this, since its target checks a digest of all that it runs.
 *
 * @returns the nodes whose copies are equal
 * @throws `ERR_CORE_DATA_AT_RISK` unless the disks here and the remaining replicas are equal
 */
export async function compareRunning(
  { clock, durable, options }: ComparisonParts,
  id: WorkloadId,
  signal: AbortSignal,
): Promise<readonly NodeId[]> {
  const durableWorkloads = durable.current
  if (durableWorkloads?.stores.get(id)?.outlivesNode !== true) return []
  for (let attempt = 1; replicaSetOf(durable, id).length > 1; attempt++) {
    const keepers = replicaSetOf(durable, id)
    const findings = await durableWorkloads.checks.compare(id, [], signal)
    const final = findings.find(({ node, outcome }) => node === options.id && outcome !== 'not verified')
    const found = final ?? findings[0]
    if (found === undefined) return keepers
    if (final !== undefined || attempt === ATTEMPTS.count)
      throw new DwcpError('ERR_CORE_DATA_AT_RISK', `${id} is not moved, because ${findingInWords(found)}`, {
        details: { workloads: [id], ...(final && { reason: final.outcome }) },
      })
    await sleep(clock, ATTEMPTS.pauseMs, signal)
  }
  return []
}

/** As {@link compareRunning}, unless the preparation of the move has just compared these very copies. */
export async function compareUnlessPrepared(parts: ComparisonParts, id: WorkloadId, signal: AbortSignal): Promise<void> {
  if (!parts.standbys.hasCompared(id, replicaSetOf(parts.durable, id))) await compareRunning(parts, id, signal)
}

const replicaSetOf = (durable: Runtime['durable'], id: WorkloadId): readonly NodeId[] => durable.current?.keepers?.status(id)?.keepers ?? []

/**
 * Compares the disks of a durable machine that is off with its equal copies, which become old copies by the move.
 *
 * @throws `ERR_CORE_DISKS` if its newest disks are here, and are bad or differ from such a copy
 */
export async function compareOff({ calls, disks, durable, options }: ComparisonParts, id: WorkloadId, signal: AbortSignal): Promise<void> {
  if (!disks.local.isResting(id)) return
  const before = await disks.survey(id)
  if (!before.newest.some(({ node }) => node === options.id)) return
  const others = usableOf(before).filter(({ node }) => node !== options.id)
  const checks = [(await durable.open()).checks.verify(id, signal), ...others.map(({ node }) => askToVerify(calls, node, id, signal))]
  const unread = (await Promise.all(checks)).flat().find(({ outcome }) => outcome === 'not verified')
  const known = await disks.survey(id)
  const own = known.newest.find(({ node }) => node === options.id)
  // The move names a missing file by itself.
  if (own === undefined || own.isIncomplete) return
  const fault = faultOf(own, known)
  const difference = differenceOf(known)?.concat(': start it with --force-disks on the node whose copy you trust')
  const doubt = difference ?? (unread && others.length > 0 ? findingInWords(unread) : undefined)
  const reason = fault === undefined ? doubt : `its disks on ${options.id} are bad: ${fault}`
  if (reason !== undefined) throw disksError(id, `${id} is not moved, because ${reason}`, options.id)
}

/** What the last comparison has found against the disks of a machine on this node, whether it runs or is off. */
export function doubtOf(
  { disks, durable, options }: Pick<ComparisonParts, 'disks' | 'durable' | 'options'>,
  id: WorkloadId,
): string | undefined {
  const known = disks.heardOf(id)
  const own = known.newest.find(({ node }) => node === options.id)
  if (own?.isOff !== true) return durable.current?.checks.list(id).find(({ state }) => state === 'differs')?.reason
  return own.damage === undefined ? (faultOf(own, known) ?? differenceOf(known)) : undefined
}
