import { isDeepStrictEqual } from 'node:util'
import { changedIds, entriesOf } from '@dwcp/base'
import { backupInWords, type FleetMember, type FleetWorkload, usesV3 } from '@dwcp/core/internal'
import { featureOfProgram } from '@dwcp/core/internal/placement'
import type { Grant } from '@dwcp/interface'
import { NOTHING } from '../plan/node-load.js'
import type { Observed, ObservedNode, ObservedWorkload, Peer, WorkloadReport } from '../plan/plan-types.js'
import { leadOf, settingsIn } from '../plan/releases.js'
import { UNKNOWN_VERSION } from '../specs/image-specs.js'
import { splitShards } from '../store/awaited-shards.js'
import { lastBackupOf } from '../store/backup-outcomes.js'
import { specKey } from '../store/contents.js'
import { reportFor } from '../store/hand-over-record.js'
import { checkSubject, healthOf } from '../store/health-notes.js'
import { revisionsIn } from '../store/revisions.js'
import { sourceOf, storedAs } from '../store/stored-programs.js'
import { lossInWords, lostWorkloads } from './lost-state.js'
import type { Parts } from './parts.js'

type GroupMembers = ReturnType<Parts['node']['group']['status']>['members']

/**
 * Gathers what a plan is made of. Who owns what comes from the group's log. Gossip, which may be late, only adds how nodes and workloads do.
 *
 * It keeps its result, and renews only the entries that gossip has changed. It finds those by comparing its sources at each call, and
 * not by events, which could come late. A change of the store, the grants or the group renews all workloads.
 */
export class Observer {
  readonly #parts: Parts
  #last: Observed | undefined
  #members: GroupMembers | undefined
  #fleet: readonly FleetMember[] = []
  #nodes: readonly ObservedNode[] = []
  /** The members of the group that gossip knows. Only they check the health of their workloads. */
  readonly #watching = new Set<string>()
  readonly #tooOld = new Set<string>()
  #tooOldFor: Readonly<Record<'crypto-import', readonly string[]>> = { 'crypto-import': [] }
  /** The counts of changes of the store and of the grants for which all workloads were last described. */
  #version: string | undefined
  #published: readonly FleetWorkload[] = []
  #problems: ReadonlyMap<string | undefined, readonly { readonly node: string; readonly message: string }[]> = new Map()
  #workloads: ReadonlyMap<string, ObservedWorkload> = new Map()
  /** The declared workloads without an owner. Only they can be lost. */
  #ownerless: readonly string[] = []

  constructor(parts: Parts) {
    this.#parts = parts
  }

  /** Returns the same object as before if nothing has changed. No later call changes a result. */
  observe(): Observed {
    const parts = this.#parts
    const { contents, node } = parts
    const { members, protocol } = node.group.status()
    this.#renewNodes(members)
    this.#renewWorkloads()
    const handOvers = new Map<string, WorkloadReport>()
    const split = splitShards(contents.handOvers, node)
    for (const [name, record] of contents.handOvers) {
      const report = reportFor(record, split.has(name))
      if (report !== undefined) handOvers.set(name, report)
    }
    const rest = {
      handOvers,
      peers: peersNow(parts),
      off: node.fleet.off(),
      snapshots: node.fleet.snapshotHolders?.(),
      lost: new Map([...lostWorkloads(parts, this.#ownerless)].map(([name, cause]) => [name, lossInWords(parts, name, cause)])),
      mayChangeVoters: protocol !== 'pbft' && members.outgoing.length === 0 && contents.replacement === undefined,
    }
    const isV3 = usesV3(node.flags().flags, 'placement', node.id)
    const { nodes, placement, workloads, ...former } = this.#last ?? {}
    const isSame = nodes === this.#nodes && workloads === this.#workloads && placement?.isV3 === isV3 && isDeepStrictEqual(former, rest)
    if (this.#last !== undefined && isSame) return this.#last
    this.#last = {
      ...rest,
      nodes: this.#nodes,
      workloads: this.#workloads,
      placement: {
        isV3,
        // Links change often, and only a plan that places a workload reads them.
        get links() {
          return node.fleet.links()
        },
      },
    }
    return this.#last
  }

  #renewNodes(members: GroupMembers): void {
    const former = this.#fleet
    this.#fleet = this.#parts.node.fleet.nodes()
    const isNewGroup = members !== this.#members && !isDeepStrictEqual(members, this.#members)
    this.#members = members
    const changed = changedIds(former, this.#fleet)
    if (isNewGroup) {
      const ids = [...new Set([...members.incoming, ...members.outgoing, ...members.learners])].sort()
      for (const noted of [this.#watching, this.#tooOld]) noted.clear()
      this.#version = undefined
      this.#nodes = ids.map((id) => this.#describeNode(id, members.incoming.includes(id)))
      return
    }
    const renewed = new Map<ObservedNode, ObservedNode>()
    for (const id of changed)
      for (const before of entriesOf(this.#nodes, id)) {
        const now = this.#describeNode(id, before.isVoter)
        if (!isDeepStrictEqual(before, now)) renewed.set(before, now)
      }
    if (renewed.size > 0) this.#nodes = this.#nodes.map((one) => renewed.get(one) ?? one)
  }

  #describeNode(id: string, isVoter: boolean): ObservedNode {
    const { node } = this.#parts
    const [member] = entriesOf(this.#fleet, id)
    const note = (ids: Set<string>, holds: boolean): void => {
      if (ids.has(id) === holds) return
      if (holds) ids.add(id)
      else ids.delete(id)
      this.#version = undefined
    }
    note(this.#watching, member !== undefined)
    note(this.#tooOld, id !== node.id && !node.fleet.supports(id, 'crypto-import'))
    return nodeOf(id, isVoter, member)
  }

  #renewWorkloads(): void {
    const { contents, node, store } = this.#parts
    const { ownership } = node
    const former = { published: this.#published, problems: this.#problems }
    this.#published = node.fleet.workloads()
    const problems = node.fleet.reportedProblems?.().filter(({ kind }) => kind === 'workload')
    this.#problems = Map.groupBy(problems ?? [], ({ workload }) => workload)
    const usages = new Map<string, ReturnType<Parts['contents']['usage']>>()
    const describe = (grant: Grant): ObservedWorkload =>
      this.#describeWorkload(grant, usages.getOrInsertComputed(grant.owner, (owner) => contents.usage(owner)).get(grant.workload))
    const version = `${store.changeCount} ${ownership.changeCount}`
    const isOutdated = version !== this.#version || ownership.changeCount === undefined
    // If this call fails midway, the next one renews all.
    this.#version = undefined
    if (isOutdated) {
      this.#tooOldFor = { 'crypto-import': [...this.#tooOld].sort() }
      const workloads = new Map(ownership.allKnown().map((grant) => [grant.workload, describe(grant)]))
      this.#ownerless = [...contents.declared.keys()].filter((name) => (workloads.get(name) ?? { ended: '' }).ended !== undefined)
      this.#workloads = workloads
      this.#version = version
      return
    }
    const renewed: (readonly [string, ObservedWorkload])[] = []
    // What an owner says of a workload that it has not loaded also depends on this node's own view of it.
    for (const name of new Set([...changedIds(former.published, this.#published), ...former.problems.keys(), ...this.#problems.keys()])) {
      const grant = name === undefined ? undefined : ownership.known(name)
      if (grant === undefined) continue
      const now = describe(grant)
      if (!isDeepStrictEqual(now, this.#workloads.get(grant.workload))) renewed.push([grant.workload, now])
    }
    if (renewed.length > 0) this.#workloads = new Map([...this.#workloads, ...renewed])
    this.#version = version
  }

  #describeWorkload({ ended, epoch, keepers, owner, workload }: Grant, use: ObservedWorkload['use']): ObservedWorkload {
    const parts = this.#parts
    const { contents, store } = parts
    const said = entriesOf(this.#published, workload).find(({ node }) => node === owner)
    // A report of another epoch may be about a former workload of that name.
    const report = said?.epoch === epoch ? reportOf(parts, said) : undefined
    const declared = this.#watching.has(owner) ? contents.declared.get(workload) : undefined
    const program = declared?.program && report?.program
    const memo = declared?.spec.health ? contents.memo(leadOf(declared)) : undefined
    const settings = settingsIn(memo, (one) => one === (program ?? declared?.spec.program))
    const health = declared && healthOf(store, declared, checkSubject(declared, epoch, program, settings))
    const problem = report === undefined ? this.#problems.get(workload)?.findLast(({ node }) => node === owner) : undefined
    const why = problem === undefined ? undefined : whyUnloaded(parts, workload, problem.message)
    const feature = featureOfProgram(said?.durable?.program)
    return { node: owner, epoch, ended, keepers, tooOld: feature && this.#tooOldFor[feature], report, health, use, ...why }
  }
}

/** What a spec would call the program that a workload's status names. */
export function programOf({ contents, store }: Parts, id: string, program: string): string | undefined {
  const [, hash, source] = /^sha-256:(\w+)(?:.*;source=(\w+))?/.exec(program) ?? []
  const { spec } = contents.declared.get(id) ?? {}
  if (source === undefined || spec === undefined) return hash && `sha256:${hash}`
  // A class is the same program in each of its shards, and whichever version has built it.
  const isSame = (one: unknown): one is string =>
    typeof one === 'string' && source === sourceOf(store, storedAs(store, { name: id, program: one }))
  if (isSame(spec.program)) return spec.program
  const former = revisionsIn(store.get(specKey(spec))).map((revision) => revision.spec['program'])
  return former.findLast(isSame) ?? `sha256:${hash}`
}

function whyUnloaded({ node, store }: Parts, workload: string, problem: string): Pick<ObservedWorkload, 'whyDown' | 'whySlow'> {
  if (node.workloads(workload)[0]?.status === 'recovering') return { whySlow: problem }
  return { whyDown: `${problem}; ${backupInWords(workload, lastBackupOf(store, workload))}` }
}

function reportOf(parts: Parts, said: FleetWorkload): ObservedWorkload['report'] {
  const { demand, durable, id, image, migration, restarts } = said
  // A machine that is off has an owner only for a move that somebody else is about to begin, so the loop must not move it too.
  if (said.condition?.name === 'off' && migration === undefined) return undefined
  const { condition = 'running', lastTrap, program = '', reason, stoppedBy } = durable ?? {}
  const digest = programOf(parts, id, program)
  // One that is being ended or handed over has a reason too, which must not halt an upgrade.
  const report = {
    condition,
    trap: lastTrap ?? (condition === 'failed' ? reason : undefined),
    hasTrapped: lastTrap !== undefined,
    reason: condition === 'held up' ? reason : undefined,
    program: digest,
    movingTo: migration?.to,
    demand,
    stoppedBy,
    ...(said.pending !== undefined && { pending: said.pending }),
    ...(said.bridge !== undefined && { bridge: said.bridge.name }),
  }
  if (parts.contents.declared.get(id)?.spec.image === undefined) return report
  // Which version it has is open until its guest has booted it, and has ended its trial.
  if (image === undefined || image.trialId !== undefined) return undefined
  const loop = said.condition?.name === 'crash-loop' && {
    condition: 'failed' as const,
    trap: `it ${said.condition.problem}`,
    hasTrapped: true,
  }
  return { ...report, program: image.label ?? UNKNOWN_VERSION, restarts, ...loop }
}

function nodeOf(id: string, isVoter: boolean, member: FleetMember | undefined): ObservedNode {
  const { capacity = NOTHING, domain, isDraining = false, kinds = [], labels = {}, reputation, state = 'gone' } = member ?? {}
  const marks = {
    isDraining: isDraining || reputation === 0,
    isUntrusted: domain === 'untrusted',
    ...(reputation !== undefined && { reputation }),
    ...(member?.bridges && { bridges: member.bridges }),
    ...(member?.disk && { disk: member.disk }),
    ...(member?.isHidden && { isHidden: true }),
  }
  return { id, state, isVoter, capacity, labels, kinds, ...marks }
}

export function peersNow({ contents, node }: Parts): readonly Peer[] {
  return contents.borders.peers((id) => id === node.id || node.fleet.nodes(id).some(({ state }) => state !== 'gone'))
}
