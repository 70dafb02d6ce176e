import { DwcpError, type NodeId, SPOT_LABEL } from '@dwcp/interface/internal'
import type { ReplicatorOptions } from '@dwcp/migration/internal/durable'
import { membersOf } from '../certificates/group-members.js'
import { siteOf } from '../fleet/node-filter.js'
import { failoverOf } from '../jobs/incidents.js'
import type { CopyChecks } from './copy-checks.js'
import { findingInWords } from './copy-types.js'
import type { DurableParts } from './durable-parts.js'
import type { LoadedWorkloads } from './loaded-workloads.js'
import { isOldCopy } from './workload-marks.js'

/** The options of the keepers that follow from the node and its group. Why a workload waits goes into `loaded.failures`. */
export function keeperOptions(
  { candidates, clock, jobs, logger, onChange, peers, probeDisks, queue, room, rules, standbys, transport, usesPipe }: DurableParts,
  { group, ownership }: NonNullable<DurableParts['group']>,
  { checks, loaded }: { readonly checks: CopyChecks; readonly loaded: LoadedWorkloads },
): Omit<ReplicatorOptions, 'isHere' | 'resume' | 'store'> {
  const { failures } = loaded
  const siteOfPeer = (node: NodeId): string => siteOf({ labels: peers.labelsOf(node) ?? {} })
  return {
    transport,
    usesPipe,
    ownership,
    candidates,
    // A copy that shares its site with another goes to a site that has none. Each answer would wait for the relay of a hidden node.
    betterKeeper(workload, keepers, mayTry = () => true) {
      const sites = [siteOf(room), ...keepers.map(siteOfPeer)]
      const from = keepers.find((node, at) => sites.indexOf(siteOfPeer(node)) <= at)
      const isElsewhere = (node: NodeId): boolean =>
        peers.labelsOf(node) !== undefined && !sites.includes(siteOfPeer(node)) && !peers.isHidden(node)
      if (from === undefined || !membersOf(group).some(isElsewhere)) return undefined
      const to = candidates(workload).find((node) => isElsewhere(node) && mayTry(node))
      return to === undefined ? undefined : { from, to }
    },
    async compareCopies(workload, staying, signal) {
      const [found] = await checks.compare(workload, staying, signal)
      if (found !== undefined) throw new DwcpError('ERR_CORE_DATA_AT_RISK', findingInWords(found))
    },
    replicasOf: (workload) => loaded.replicasOf(workload),
    hasFailedDisk: (node) => peers.hasFailedDisk(node),
    probeDisks,
    onKeptOut: (workload) => void standbys().dropStandbys('it is to keep a replica', workload),
    isStuck: (workload) => loaded.get(workload)?.isStuck === true,
    isHostGoingDown: () => room.isHostGoingDown,
    isMisplaced(workload, node) {
      if (peers.whyCannotRun(workload, node) !== undefined) return true
      const wanted = rules.declaredOf(workload)?.nodeLabels ?? {}
      const labels = peers.labelsOf(node)
      return labels !== undefined && Object.entries(wanted).some(([name, value]) => labels[name] !== value)
    },
    keepsNoCopies: SPOT_LABEL in room.labels,
    isForbidden: (workload, node) => rules.whyNotOn(workload, node) !== undefined,
    isOldCopy,
    inQueue: (workload, copy, { isUrgent, signal }) => queue.run(workload, copy, signal, isUrgent ? 'call' : 'healing'),
    membership: {
      isGone: (node) => peers.isGone(node),
      doubtedMs: (node) => peers.doubtedMs(node),
    },
    members: () => membersOf(group),
    onWaiting(workload, reason) {
      const message = `${workload} does not resume after a restart, because ${reason}`
      if (reason === undefined) failures.delete(workload)
      else failures.set(workload, new DwcpError('ERR_CORE_STORED_WORKLOAD', message, { details: { workload } }))
      onChange(workload)
    },
    onCompared: (workload, hasCopy) => void (hasCopy ? loaded.withoutCopies.delete(workload) : loaded.withoutCopies.add(workload)),
    onFailover: (grant, from) => jobs.noteIncident(failoverOf(grant, from)),
    onChange,
    clock,
    logger,
  }
}
