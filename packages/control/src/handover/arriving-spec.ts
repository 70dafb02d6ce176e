// What a cluster stores as the spec of a workload that arrives, and when the workload's name is not free for it.
import { isDeepStrictEqual } from 'node:util'
import { withoutUndefined } from '@dwcp/base'
import type { Parts } from '../loop/parts.js'
import { WORKLOADS_MAX } from '../specs/check-specs.js'
import { namesOf, type WorkloadSpec } from '../specs/spec.js'
import { identityOf } from '../store/awaited-shards.js'
import { isNamesake, NO_RECORD } from '../store/hand-over-record.js'
import { appliedMsOf } from '../store/revisions.js'
import { demandOf, handOverRefusal, type Incoming } from './admission.js'

/** What an arrival changes. */
interface Arrival {
  /** Absent if the stored spec stays as it is. */
  readonly spec?: WorkloadSpec<string> | undefined
  readonly appliedMs?: number | undefined
  readonly hasShardsHere: boolean
}

/** The newer of the stored spec and the one that comes along wins. @throws `ERR_CONTROL_HAND_OVER` */
export function arrivingSpec(parts: Parts, cluster: string, incoming: Incoming): Arrival {
  const { contents, store } = parts
  const { declared, handOvers } = contents
  const { appliedMs, spec, workload } = incoming
  const former = declared.get(spec.name)
  const hasShardsHere = checkNames(parts, cluster, incoming)
  const isBack = handOvers.get(workload)?.awayAt !== undefined && !former?.isDeleted
  // One of several workloads of a spec comes back under that spec.
  if (isBack && former?.spec.count !== undefined && workload === spec.name && (spec.shards ?? 1) === 1) return { hasShardsHere }
  const isTaken =
    former === undefined
      ? contents.spec('workload', spec.name) !== undefined
      : !isBack || (former.spec.shards ?? 1) !== (spec.shards ?? 1) || former.spec.count !== undefined
  if (isTaken) throw handOverRefusal(`it has a spec named ${spec.name} already; dwcp delete there frees the name`)
  if (former === undefined && declared.size + namesOf(spec).length > WORKLOADS_MAX)
    throw handOverRefusal(`it would declare more than ${WORKLOADS_MAX} workloads`)
  if (former !== undefined) {
    const ownMs = appliedMsOf(contents.revisions(former.spec).at(-1))
    const isGuest = handOvers.get(workload)?.guestOf !== undefined
    // An earlier version does not tell the time, but the store shows whether the spec was written after the workload had left.
    const isOwnNewer = appliedMs === undefined ? former.revision > (store.get(`handovers/${workload}`)?.revision ?? 0) : ownMs > appliedMs
    if (hasShardsHere && !isOwnNewer && former.spec.program !== spec.program)
      throw handOverRefusal(`its shards of ${spec.name} run another program: apply the same one in both clusters`)
    // At home, the same revision is kept as it was applied. The copy has what a hand-over adds.
    if (!isGuest && !hasShardsHere && (isOwnNewer || ownMs === appliedMs)) return { hasShardsHere }
    if (isOwnNewer || hasShardsHere) return { spec: withTerms(former.spec, spec, isGuest), appliedMs: ownMs, hasShardsHere }
  }
  // Each cluster decides by itself whom it offers a workload to, and a stop is no revision.
  const { peers: _peers, export: _export, ...given } = spec
  const own = withoutUndefined({ peers: former?.spec.peers, export: former?.spec.export, stopped: former?.spec.stopped || undefined })
  return { spec: { ...given, ...own }, appliedMs, hasShardsHere }
}

/** Refuses a workload whose name, or that of another shard of its program, belongs to something else. @returns whether such shards run here. */
function checkNames({ contents: { handOvers }, node }: Parts, cluster: string, { identity, spec, workload }: Incoming): boolean {
  const names = namesOf(spec)
  let hasShardsHere = false
  for (const name of names) {
    const record = handOvers.get(name) ?? NO_RECORD
    const { awayAt, isAwaited, open } = record
    if (open !== undefined && (name === workload || awayAt === undefined))
      throw handOverRefusal(`another hand-over of ${name} is not settled yet`)
    if (!isAwaited && isNamesake(record, cluster, identity))
      throw handOverRefusal(`the name ${name} belongs to another workload, which it has handed to ${awayAt}; dwcp delete there frees it`)
    const grant = node.ownership.known(name)
    hasShardsHere ||= name !== workload && awayAt === undefined && grant !== undefined && grant.ended === undefined
  }
  const { awayAt, isAwaited } = handOvers.get(workload) ?? NO_RECORD
  const isSameProgram = awayAt !== undefined && identity !== undefined && identity === identityOf(handOvers, names)
  // The cluster that has sent the former shards may begin anew once they have all left.
  if (!isSameProgram && (hasShardsHere || (isAwaited && awayAt !== cluster)))
    throw handOverRefusal(`it has shards of another program named ${spec.name}`)
  return hasShardsHere
}

/** The stored spec stays, but its demand grows to the memory that comes, and a guest is bound by the residence that its source asks for. */
function withTerms(present: WorkloadSpec<string>, arriving: WorkloadSpec<string>, isGuest: boolean): WorkloadSpec<string> | undefined {
  const isLarger = demandOf(arriving).memoryBytes > demandOf(present).memoryBytes
  const spec = {
    ...present,
    ...(isLarger && { demand: { ...present.demand, memory: arriving.demand?.memory } }),
    ...(isGuest && arriving.jurisdictions && { jurisdictions: arriving.jurisdictions }),
  }
  return isDeepStrictEqual(spec, present) ? undefined : spec
}
