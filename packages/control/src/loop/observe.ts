import type { FleetMember } from '@dwcp/core'
import { plan } from '../plan/plan.js'
import type { History, Observed, ObservedNode, ObservedWorkload, Plan, StoredSpec } from '../plan/plan-types.js'
import { NOTHING } from '../plan/rooms.js'
import type { Parts } from './parts.js'

/** Who owns what comes from the group's log. Gossip, which may be late, only adds how nodes and workloads do. */
export function observe({ contents, node }: Pick<Parts, 'contents' | 'node'>): Observed {
  const { members, protocol } = node.group.status()
  const fleet = new Map(node.fleet.nodes().map((member) => [member.id, member]))
  const ids = [...new Set([...members.incoming, ...members.outgoing, ...members.learners])].sort()
  const nodes = ids.map((id) => nodeOf(id, members.incoming.includes(id), fleet.get(id)))
  const published = new Map(node.fleet.workloads().map((one) => [`${one.node} ${one.id}`, one]))
  const usage = new Map(ids.map((id) => [id, contents.usage(id)]))
  const workloads = new Map<string, ObservedWorkload>()
  for (const { ended, epoch, keepers, owner, workload } of node.ownership.allKnown()) {
    const said = published.get(`${owner} ${workload}`)
    const { condition = 'running', program, reason } = said?.durable ?? {}
    // A report of another epoch may be about a former workload of that name.
    const isFresh = said !== undefined && said.epoch === epoch
    const report = isFresh
      ? { condition, reason, program: program?.replace(/^sha-256:(\w+).*/, 'sha256:$1'), movingTo: said.migration?.to, demand: said.demand }
      : undefined
    workloads.set(workload, { node: owner, epoch, ended, keepers, report, use: usage.get(owner)?.get(workload) })
  }
  return { nodes, workloads, mayChangeVoters: protocol !== 'pbft' && members.outgoing.length === 0 && contents.replacement === undefined }
}

function nodeOf(id: string, isVoter: boolean, member: FleetMember | undefined): ObservedNode {
  const { capacity = NOTHING, domain, isDraining = false, kinds = [], labels = {}, reputation, state = 'gone' } = member ?? {}
  return { id, state, isVoter, capacity, labels, kinds, isDraining: isDraining || reputation === 0, isUntrusted: domain === 'untrusted' }
}

/** Any member can make the plan, so any member can explain it. Only the leader knows which actions are under way. */
export function planNow(parts: Parts, history: Omit<History, 'memos'>, specs: readonly StoredSpec[] = parts.contents.specs()): Plan {
  return plan(specs, observe(parts), { ...history, memos: parts.contents.memos() }, parts.store.clock.nowMs())
}
