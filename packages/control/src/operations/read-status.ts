import { type OperationCall, statusInWords, WORKLOAD_STATUSES, type WorkloadStatusName } from '@dwcp/core/internal'
import * as v from 'valibot'
import { causeOfLoss, hasLostCopy, lossInWords, lostWorkloads } from '../loop/lost-state.js'
import { planNow } from '../loop/observe.js'
import { peersNow } from '../loop/observer.js'
import type { Parts } from '../loop/parts.js'
import { leftBy, specThatLeft, subjectsOf, workloadsOf } from '../loop/spec-names.js'
import { useOf } from '../plan/declared.js'
import type { History, Plan, WorkloadReport, WorkloadState } from '../plan/plan-types.js'
import { stoppedUntil } from '../plan/stops.js'
import { type BackupSpec, namesOf, type Spec, type TenantSpec, type WorkloadSpec } from '../specs/spec.js'
import type { AuditRecord } from '../store/audit-log.js'
import { splitShards } from '../store/awaited-shards.js'
import { outcomeOf } from '../store/backup-outcomes.js'
import { NO_RECORD, reportFor } from '../store/hand-over-record.js'
import { some } from '../store/leftovers.js'
import { isOwnName } from '../tenants/rules.js'
import { leftInWords, unknownSpec } from './write-specs.js'

/** A spec and how it does. A spec of several workloads has the state of the one that does worst. */
export interface SpecStatus {
  readonly kind: string
  readonly name: string
  readonly spec: Spec<string>
  /** How its workloads do: the most urgent of their statuses. Absent for other kinds. */
  readonly status?: WorkloadStatusName | undefined
  /** How many of them have that status. Those that sleep count as running. */
  readonly inStatus?: number | undefined
  /** How far the spec is fulfilled. A node is `alive`, `suspect`, `gone`, `draining`, `drained` or `unknown`. */
  readonly state: string
  readonly why: string
  /** The node of its one workload. */
  readonly node?: string | undefined
  /** How many workloads it declares, and how many of them run as declared. */
  readonly workloads?: number | undefined
  readonly running?: number | undefined
  /** How many of them are in `state`. */
  readonly inState?: number | undefined
  /** The workloads that it no longer declares, as after a lower `count`, and that run on. Absent if there are none. */
  readonly left?: readonly string[] | undefined
  /** What the upgrades to its program have dropped or ended. */
  readonly losses?: string | undefined
  /** The digests of the programs that its workloads have now. Absent if they have no other than the one that it names. */
  readonly programs?: readonly string[] | undefined
}

/** Why a workload is where it is, why not elsewhere, and what it waits for. */
export interface Explanation extends Pick<SpecStatus, 'name' | 'status' | 'state' | 'why' | 'node'> {
  /** What its health check has found, or how the calls of its release compare with those before. */
  readonly health?: string | undefined
  /** What each member of the group could do for it. */
  readonly nodes: Readonly<Record<string, string>>
  /** The last decisions and changes about it, oldest first. */
  readonly records: readonly AuditRecord[]
}

type ShownReport = Omit<WorkloadReport, 'state'> & { readonly status: WorkloadStatusName; readonly state: WorkloadState | 'stopped' }

/** What only the loop knows of a declared workload that no node has. In its other states, such a workload is `pending`. */
const STATUS_WITHOUT_OWNER: Readonly<Partial<Record<ShownReport['state'], WorkloadStatusName>>> = {
  failed: 'failed',
  stopped: 'stopped',
  finished: 'finished',
  ending: 'ended',
  'handed over': 'ended',
}

/** From the worst to the best. */
const STATES: readonly ShownReport['state'][] = [
  'failed',
  'halted',
  'ending',
  'paused',
  'waiting',
  'degraded',
  'starting',
  'upgrading',
  'moving',
  'stopped',
  'running',
  'finished',
  'handed over',
]
const RECORDS_SHOWN = 20
const PoolState = v.object({ state: v.string(), why: v.string() })

/** The places of its records in the chain would tell a tenant how many records others have caused. */
export const recordsFor = (tenant: string | undefined, records: readonly AuditRecord[]): readonly AuditRecord[] =>
  tenant === undefined ? records : records.map((record, index) => ({ ...record, serial: index + 1, previous: '' }))

/** A sentence about a spec that is not fulfilled. A halt concerns its rollout, and not what its workloads do. */
export function troubleInWords(name: string, { state, status, why }: Pick<SpecStatus, 'state' | 'status' | 'why'>): string {
  const isWell = status === 'running' || status === 'sleeping'
  const head = `${name} ${status === undefined || state === 'halted' ? `has ${state}` : isWell ? 'is not as declared' : statusInWords(status)}: `
  // The reason of a workload that its owner cannot load is such a sentence already.
  return why.startsWith(head) ? why : head + why
}

/** Says how the specs do at one moment. */
export class Status {
  readonly plan: Plan
  readonly #parts: Parts
  #memos: History['memos'] | undefined

  constructor(parts: Parts, history: Omit<History, 'memos'> = { busy: new Map(), since: new Map() }, plan?: Plan) {
    this.#parts = parts
    this.plan = plan ?? planNow(parts, history)
  }

  of(spec: Spec<string>): SpecStatus {
    const { kind, name } = spec
    if (kind === 'node') return { kind, name, spec, ...this.#ofNode(name, spec.drain) }
    if (kind === 'tenant') return { kind, name, spec, state: 'declared', why: this.#describeUse(spec) }
    if (kind === 'pool') return { kind, name, spec, ...this.#ofPool(name) }
    if (kind === 'peer') return { kind, name, spec, ...this.#ofPeer(name) }
    if (kind === 'backup') return { kind, name, spec, node: spec.node, ...this.#ofBackup(spec) }
    const reports = namesOf(spec).map((one) => ({ name: one, ...this.ofWorkload(one) }))
    // A stopped one without a node has no state, which says more than that the others have theirs.
    const rankOf = (one: ShownReport): number => STATES.indexOf(one.state) - (one.state === 'stopped' && one.node === undefined ? 0.5 : 0)
    const worst = reports.reduce((one, other) => (rankOf(other) < rankOf(one) ? other : one))
    const inState = reports.filter(({ state }) => state === worst.state).length
    const status = WORKLOAD_STATUSES.find((each) => reports.some((one) => one.status === each))
    const running = reports.filter(({ state }) => state === 'running').length
    const isAboutOne = reports.length > 1 && worst.state !== 'halted'
    const isAboutSpec = inState > 1 || reports.length === 1
    const reason = isAboutSpec ? worst.why.replace(stoppedUntil(worst.name), () => stoppedUntil(name)) : worst.why
    const why = !isAboutOne ? reason : running === reports.length ? 'all run as declared' : `${worst.name}: ${reason}`
    const node = reports.length === 1 ? worst.node : undefined
    const left = leftBy(this.#parts, name)
    return {
      kind,
      name,
      spec,
      status,
      inStatus: reports.filter((one) => one.status === status || (status === 'running' && one.status === 'sleeping')).length,
      state: worst.state,
      why,
      node,
      workloads: reports.length,
      running,
      inState,
      ...(left.length > 0 && { left }),
      ...this.#lossesOf(spec),
      ...this.#programsOf(spec),
    }
  }

  /** @throws `ERR_CONTROL_UNKNOWN` if neither a spec nor a record has this name. */
  async explain(name: string, { signal, tenant }: Pick<OperationCall, 'signal' | 'tenant'>): Promise<Explanation> {
    const { audit, contents, node } = this.#parts
    if (!isOwnName(tenant, name)) throw unknownSpec(this.#parts, undefined, name, tenant)
    const declared = contents.declared.get(name)
    const named = (contents.spec('workload', name) ?? contents.specs().find((one) => one.spec.name === name))?.spec
    // A workload of this very name comes before a spec with `count`.
    const spec = named?.kind === 'workload' && named.count !== undefined && !workloadsOf(this.#parts, name) ? undefined : named
    const subjects = new Set([...subjectsOf(this.#parts, name), declared?.spec.name ?? name])
    const records = recordsFor(tenant, await audit.list(RECORDS_SHOWN, ({ subject }) => subjects.has(subject), signal))
    if (declared !== undefined) {
      const own = this.ofWorkload(name)
      // The name of the first shard is also that of the program, which is not well while another shard does not run.
      const { status, state, why } = spec !== undefined && own.state === 'running' ? this.of(spec) : own
      const whole = (state === 'waiting' || state === 'failed') && { status, state, why }
      return { name, ...own, ...whole, ...this.#healthOf([name]), nodes: this.plan.nodesFor(name), records }
    }
    if (spec !== undefined) {
      const { left, status, state, why: ofDeclared } = this.of(spec)
      const why = left === undefined ? ofDeclared : `${ofDeclared}; ${leftInWords(left)}`
      const unwell = namesOf(spec).find((one) => this.plan.workloads.get(one)?.state === 'waiting')
      return { name, status, state, why, ...this.#healthOf(namesOf(spec)), nodes: this.plan.nodesFor(unwell ?? ''), records }
    }
    const handOver = reportFor(contents.handOvers.get(name) ?? NO_RECORD, splitShards(contents.handOvers, node).has(name))
    if (handOver !== undefined) return { name, status: this.#statusOf(name, handOver.state), ...handOver, nodes: {}, records }
    const grant = node.ownership.known(name)
    const owner = grant?.ended === undefined ? grant?.owner : undefined
    const loss = causeOfLoss(this.#parts, name)
    if (loss !== undefined)
      return { name, status: 'lost', state: 'not declared', why: lossInWords(this.#parts, name, loss), nodes: {}, records }
    if (owner === undefined && records.length === 0) throw unknownSpec(this.#parts, undefined, name, tenant)
    const former = specThatLeft(this.#parts, name)
    return {
      name,
      status: node.workloads(name)[0]?.status,
      state: 'not declared',
      why: `${former === undefined ? 'no spec names it' : `the spec ${former} no longer declares it`}, so the loop leaves it alone`,
      node: owner,
      nodes: {},
      records,
    }
  }

  /** The workloads of a spec share one release. Of their checks, one that does not run as declared says most. */
  #healthOf(names: readonly string[]): Pick<Explanation, 'health'> {
    const health = this.plan.healthOf?.(names.find((one) => this.plan.workloads.get(one)?.state !== 'running') ?? names[0] ?? '')
    return health === undefined ? {} : { health }
  }

  #programsOf(spec: WorkloadSpec<string>): Pick<SpecStatus, 'programs'> {
    const programs = [...new Set(namesOf(spec).flatMap((one) => this.plan.programOf?.(one) ?? []))]
    return spec.image === undefined && programs.some((one) => one !== spec.program) ? { programs } : {}
  }

  #lossesOf(spec: Spec<string>): Pick<SpecStatus, 'losses'> {
    const { revision } = this.#parts.contents.spec(spec.kind, spec.name) ?? {}
    this.#memos ??= this.#parts.contents.memos()
    const memos = namesOf(spec).map((one) => this.#memos?.get(one))
    const losses = new Set(memos.flatMap((memo) => (memo?.losses !== undefined && memo.revision === revision ? [memo.losses] : [])))
    return losses.size === 0 ? {} : { losses: some([...losses]) }
  }

  #describeUse({ name, quota = {} }: TenantSpec): string {
    const { cpuMilli, memoryBytes, workloads } = useOf(this.#parts.contents.declared, name)
    const of = (limit: string | number | undefined): string => (limit === undefined ? '' : ` of ${limit}`)
    const bytes = this.#parts.quota.usedBytes(name)
    const store = bytes === undefined ? '' : `, store: ${Math.ceil(bytes / 1024)}KiB${of(quota.store)}`
    return `workloads: ${workloads}${of(quota.workloads)}, cores: ${cpuMilli / 1000}${of(quota.cpu)}, memory: ${Math.ceil(memoryBytes / 2 ** 20)}MiB${of(quota.memory)}${store}${this.#describeLeft(name)}`
  }

  /** Only an administrator can lower a `count`, and so free a part of the quota while the workloads run on. */
  #describeLeft(tenant: string): string {
    const { contents, node } = this.#parts
    const left = contents
      .specs()
      .flatMap(({ spec }) => (spec.kind === 'workload' && isOwnName(tenant, spec.name) ? leftBy(this.#parts, spec.name) : []))
    if (left.length === 0) return ''
    const demands = node.fleet.workloads().flatMap(({ demand, id }) => (left.includes(id) ? [demand] : []))
    const sum = (what: 'cpuMilli' | 'memoryBytes'): number => demands.reduce((total, demand) => total + demand[what], 0)
    const use = `cores: ${sum('cpuMilli') / 1000}, memory: ${Math.ceil(sum('memoryBytes') / 2 ** 20)}MiB`
    return `; left by a lower count, beside the quota: ${some(left)} (${use})`
  }

  ofWorkload(name: string): ShownReport {
    const { isStopped, ...report } = this.#reportOf(name)
    const state = isStopped ? 'stopped' : report.state
    const status = this.#statusOf(name, state)
    // The planner sees a workload whose only copy is missing as one that its owner does not load.
    const loss = status === 'lost' && hasLostCopy(this.#parts, name) ? causeOfLoss(this.#parts, name) : undefined
    return { ...report, status, state, ...(loss !== undefined && { why: lossInWords(this.#parts, name, loss) }) }
  }

  #statusOf(name: string, state: ShownReport['state']): WorkloadStatusName {
    const { status = 'ended' } = this.#parts.node.workloads(name)[0] ?? {}
    if (status !== 'ended') return status
    // A restored cluster has only a note of a loss, and no record of an owner.
    return lostWorkloads(this.#parts, [name]).has(name) ? 'lost' : (STATUS_WITHOUT_OWNER[state] ?? 'pending')
  }

  #reportOf(name: string): WorkloadReport {
    const report = this.plan.workloads.get(name) ?? { state: 'ending', why: 'it has ended' }
    if (!this.#parts.contents.isPaused || report.state === 'running') return report
    return { ...report, why: `the loop is paused (dwcp control resume); ${report.why}` }
  }

  #ofBackup(spec: BackupSpec): Pick<SpecStatus, 'state' | 'why'> {
    const { node, store } = this.#parts
    const last = outcomeOf(store, spec)
    if (spec.node !== undefined && !node.fleet.nodes(spec.node).some(({ state }) => state !== 'gone'))
      return { state: 'waiting', why: `its node ${spec.node} is not there` }
    if (last === undefined) return { state: 'waiting', why: 'its first backup is not written yet' }
    if (last.error !== undefined) return { state: 'failed', why: last.error }
    const lack = last.withoutAuthority ? `, and lacks the authority's key, since ${last.withoutAuthority.why}` : ''
    return { state: 'written', why: `the last backup is of ${last.time}${lack}` }
  }

  /** The member that rents the machines writes how each pool does. */
  #ofPool(name: string): Pick<SpecStatus, 'state' | 'why' | 'node'> {
    const { node, store } = this.#parts
    const renter = store.get('renter')?.value
    const said = store.get(`pools/${name}`)?.value
    if (!node.fleet.nodes().some(({ id, state }) => id === renter && state !== 'gone'))
      return { state: 'waiting', why: 'no member rents machines: start the one that holds the authority with --invite' }
    return v.is(PoolState, said) ? { state: said.state, why: said.why, node: String(renter) } : { state: 'waiting', why: 'it is new' }
  }

  #ofPeer(name: string): Pick<SpecStatus, 'state' | 'why'> {
    const { isLinked, why = '' } = peersNow(this.#parts).find(({ spec }) => spec.name === name) ?? {}
    return { state: isLinked ? 'linked' : 'unlinked', why }
  }

  #ofNode(name: string, isDrained = false): Pick<SpecStatus, 'state' | 'why'> {
    const { contents, node } = this.#parts
    const state = node.fleet.nodes(name)[0]?.state ?? 'unknown'
    const grants = node.ownership
      .allKnown()
      .filter(({ ended, keepers, owner }) => ended === undefined && (owner === name || keepers?.includes(name)))
    const owned = grants.filter(({ owner }) => owner === name)
    const declared = owned.filter(({ workload }) => contents.declared.has(workload)).length
    const copies = grants.length - owned.length
    // A declared machine counts also while its files are gone, since they may be put back.
    const off = node.fleet.off().filter(({ id, sizeBytes }) => sizeBytes > 0 || contents.declared.has(id))
    const machines = [...node.fleet.workloads().filter((one) => one.outlivesNode), ...off]
    const here = [...new Set(machines.flatMap((one) => (one.node === name ? [one.id] : [])))]
    const advice = isDrained && here.some((id) => !contents.declared.has(id)) ? ' (dwcp migrate moves those that no spec names)' : ''
    const disks = here.length > 0 ? `, machines: ${some(here)}${advice}` : ''
    const why = `declared workloads: ${declared}, other workloads: ${owned.length - declared}, copies: ${copies}${disks}`
    return { state: !isDrained ? state : declared + copies + here.length === 0 ? 'drained' : 'draining', why }
  }
}
