import { backupInWords, type FleetMember, type FleetWorkload, usesV3 } from '@dwcp/core/internal'
import { featureOfProgram } from '@dwcp/core/internal/placement'
import { declaredBy } from '../plan/declared.js'
import { NOTHING } from '../plan/node-load.js'
import { planDeclared } from '../plan/plan.js'
import type { History, Memo, Observed, ObservedNode, ObservedWorkload, Peer, Plan, StoredSpec, WorkloadReport } from '../plan/plan-types.js'
import { leadOf, settingsIn } from '../plan/releases.js'
import { UNKNOWN_VERSION } from '../specs/image-specs.js'
import type { AuditEntry } from '../store/audit-log.js'
import { splitShards } from '../store/awaited-shards.js'
import { lastBackupOf } from '../store/backup-outcomes.js'
import { specKey } from '../store/contents.js'
import { reportFor } from '../store/hand-over-record.js'
import { checkSubject, healthOf } from '../store/health-notes.js'
import { revisionsIn } from '../store/revisions.js'
import { deleteLive, NEW_VERSION, putLive } from '../store/store.js'
import { sourceOf, storedAs } from '../store/stored-programs.js'
import { lossInWords, lostWorkloads } from './lost-state.js'
import type { Parts } from './parts.js'

/** What a member knows at one moment, for packages that carry out a kind of spec themselves. */
export interface LoopState {
  readonly specs: readonly StoredSpec[]
  readonly observed: Observed
  readonly memos: History['memos']
  readonly isPaused: boolean
  /** The values below `dwcp/control/live/` whose keys have this prefix, by the rest of their keys. */
  notes(prefix: string): ReadonlyMap<string, unknown>
  /**
   * Writes records of the audit log and such values in one transaction; `undefined` deletes a value.
   * @returns false if the specs or the pause have changed since this state was taken, or another `write` has come first.
   */
  write(entries: readonly AuditEntry[], notes: Readonly<Record<string, unknown>>): Promise<boolean>
}

/** Who owns what comes from the group's log. Gossip, which may be late, only adds how nodes and workloads do. */
export function observe(parts: Parts): Observed {
  const { contents, node } = parts
  const { members, protocol } = node.group.status()
  const fleet = new Map(node.fleet.nodes().map((member) => [member.id, member]))
  const ids = [...new Set([...members.incoming, ...members.outgoing, ...members.learners])].sort()
  const nodes = ids.map((id) => nodeOf(id, members.incoming.includes(id), fleet.get(id)))
  const published = new Map(node.fleet.workloads().map((one) => [`${one.node} ${one.id}`, one]))
  const problems = node.fleet.reportedProblems?.().filter(({ kind }) => kind === 'workload')
  const down = new Map(problems?.map((one) => [`${one.node} ${one.workload}`, one.message]))
  const usage = new Map(ids.map((id) => [id, contents.usage(id)]))
  const watching = new Set(ids.filter((id) => fleet.has(id)))
  const tooOldFor = { 'crypto-import': ids.filter((id) => id !== node.id && !node.fleet.supports(id, 'crypto-import')) }
  const workloads = new Map<string, ObservedWorkload>()
  for (const { ended, epoch, keepers, owner, workload } of node.ownership.allKnown()) {
    const said = published.get(`${owner} ${workload}`)
    // A report of another epoch may be about a former workload of that name.
    const report = said?.epoch === epoch ? reportOf(parts, said) : undefined
    const declared = watching.has(owner) ? contents.declared.get(workload) : undefined
    const program = declared?.program && report?.program
    const memo = declared?.spec.health ? contents.memo(leadOf(declared)) : undefined
    const settings = settingsIn(memo, (one) => one === (program ?? declared?.spec.program))
    const health = declared && healthOf(parts.store, declared, checkSubject(declared, epoch, program, settings))
    const problem = report === undefined ? down.get(`${owner} ${workload}`) : undefined
    const why = problem === undefined ? undefined : whyUnloaded(parts, workload, problem)
    const feature = featureOfProgram(said?.durable?.program)
    const use = usage.get(owner)?.get(workload)
    workloads.set(workload, { node: owner, epoch, ended, keepers, tooOld: feature && tooOldFor[feature], report, health, use, ...why })
  }
  const handOvers = new Map<string, WorkloadReport>()
  const split = splitShards(contents.handOvers, node)
  for (const [name, record] of contents.handOvers) {
    const report = reportFor(record, split.has(name))
    if (report !== undefined) handOvers.set(name, report)
  }
  return {
    nodes,
    handOvers,
    peers: peersNow(parts),
    workloads,
    off: node.fleet.off(),
    snapshots: node.fleet.snapshotHolders?.(),
    lost: new Map([...lostWorkloads(parts)].map(([name, cause]) => [name, lossInWords(parts, name, cause)])),
    placement: { isV3: usesV3(node.flags().flags, 'placement', node.id), links: node.fleet.links() },
    mayChangeVoters: protocol !== 'pbft' && members.outgoing.length === 0 && contents.replacement === undefined,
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
  return contents.borders.peers((id) => id === node.id || node.fleet.nodes().some((one) => one.id === id && one.state !== 'gone'))
}

/** Any member can make the plan, so any member can explain it. Only the leader knows which actions are under way. */
export function planNow(parts: Parts, history: Omit<History, 'memos'>, specs?: readonly StoredSpec[]): Plan {
  const { contents } = parts
  const wanted = specs ? { specs, declared: declaredBy(specs) } : { specs: contents.specs(), declared: contents.declared }
  const observed = observe(parts)
  const memos = withManualHalts(parts, observed)
  return planDeclared(wanted, observed, { ...history, memos }, parts.store.clock.nowMs())
}

/** The halt of a manual upgrade is written before it, and holds only while the workload runs another program than its spec names. */
function withManualHalts({ contents }: Parts, { workloads }: Observed): Map<string, Memo> {
  const memos = new Map(contents.memos())
  for (const [name, memo] of memos) {
    const { manualHalt, halt = manualHalt } = memo
    if (manualHalt === undefined || halt !== manualHalt) continue
    const declared = contents.declared.get(name)?.spec.program
    const isCurrent = (workloads.get(name)?.report?.program ?? declared) === declared
    memos.set(name, { ...memo, halt: isCurrent ? undefined : halt })
  }
  return memos
}

/** Take it and read it without an `await` in between, since most of it is worked out only when it is read. */
export function loopState(parts: Parts): LoopState {
  const { audit, contents, store } = parts
  const conditions = [store.unchanged()]
  let observed: Observed | undefined
  return {
    get specs() {
      return contents.specs()
    },
    get observed() {
      observed ??= observe(parts)
      return observed
    },
    get memos() {
      return contents.memos()
    },
    isPaused: contents.isPaused,
    notes: (prefix) => new Map(store.under(prefix).map(([key, { value }]) => [key, value])),
    async write(entries, notes) {
      const steps = Object.entries(notes).map(([key, value]) => (value === undefined ? deleteLive(key) : putLive(key, value)))
      return audit.apply(entries, [...steps, NEW_VERSION], { conditions })
    },
  }
}
