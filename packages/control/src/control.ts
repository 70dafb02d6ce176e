import { setMaxListeners } from 'node:events'
import {
  checkFunction,
  checkInteger,
  checkObject,
  checkString,
  codeOf,
  completeLogger,
  disposable,
  messageOf,
  refuseUnknown,
} from '@dwcp/base'
import type { DwcpNode, OperationCaller, OperationChange } from '@dwcp/core'
import type { Condition, Kv, TransactionStep } from '@dwcp/core/consensus'
import { type Clock, DwcpError, type Logger, systemClock } from '@dwcp/interface'
import { movesInWords } from './audit/moves-in-words.js'
import { Refusals } from './audit/refusals.js'
import { reportOperation } from './audit/report.js'
import { Backups } from './backup/backups.js'
import { ControlClient } from './control-client.js'
import { recordOrders } from './flags/order-records.js'
import { ROLLOUT, rolloutOperations, runRollout } from './flags/rollout.js'
import { HandOvers } from './handover/hand-overs.js'
import { type Duty, dutyKey, Election } from './loop/election.js'
import { HealthWatch } from './loop/health-watch.js'
import { Member, nodeRules } from './loop/member.js'
import { type LoopState, loopState } from './loop/observe.js'
import { peersNow } from './loop/observer.js'
import type { Parts } from './loop/parts.js'
import { Problems, type StoreUse } from './loop/problems.js'
import { Rounds } from './loop/rounds.js'
import { controlOperations } from './operations/operations.js'
import { overviewOperation } from './operations/overview.js'
import { Status } from './operations/read-status.js'
import { whoIs } from './operations/write-specs.js'
import type { Peer } from './plan/plan-types.js'
import type { Spec } from './specs/spec.js'
import { type AuditEntry, AuditLog } from './store/audit-log.js'
import { type BackupStats, backupStats, type ScheduleStats, scheduleStats } from './store/backup-outcomes.js'
import { Contents } from './store/contents.js'
import type { Borders } from './store/peers.js'
import { Store } from './store/store.js'
import { StoreQuota } from './store/store-quota.js'
import type { Rules } from './tenants/rules.js'
import { isOwnName } from './tenants/rules.js'

/** The options of {@link startControl}. Give all members the same. */
export interface ControlOptions {
  /** Where the specs, the programs and the audit log are kept, such as an etcd that `openKv` has opened. @defaultValue the group's store */
  readonly kv?: Kv
  /** How many records the audit log keeps, 200 at least. @defaultValue 10,000 */
  readonly recordsKept?: number
  readonly clock?: Clock
  /** @internal Times only the pauses between periodic rounds, and no limit. @defaultValue `clock` */
  readonly tickClock?: Clock
  readonly logger?: Logger
}

/** The figures of the control plane on one node. */
export interface ControlStats {
  readonly isLeader: boolean
  readonly isPaused: boolean
  /** How many declared workloads are in each state. */
  readonly states: Readonly<Record<string, number>>
  /** How often this node has decided on each action. */
  readonly decisions: Readonly<Record<string, number>>
  /** The records that wait in this node's memory for the store. */
  readonly unwrittenRecords: number
  readonly backups: readonly BackupStats[]
  readonly schedules?: readonly ScheduleStats[]
  /** Absent for an etcd. */
  readonly store?: StoreUse | undefined
}

/** An error that repeats is logged this often. */
const REPEAT_MS = 60_000

/** The control plane on one node. {@link startControl} makes it. */
export class Control extends ControlClient implements AsyncDisposable {
  /** What `@dwcp/federation` admits workloads of other clusters with, and records hand-overs in. */
  readonly handOvers: HandOvers
  readonly #parts: Parts
  readonly #election: Election
  readonly #refusals: Refusals
  readonly #problems: Problems
  readonly #closing = new AbortController()
  readonly #added: readonly Disposable[]
  readonly #running: Promise<unknown>
  #reported = { message: '', atMs: 0 }

  /** @internal */
  constructor(node: DwcpNode, options: ControlOptions) {
    super((name, args, caller) => node.operations.call(name, args, caller))
    const { clock = systemClock, kv, recordsKept = 10_000 } = options
    const open = async (): Promise<Kv> => {
      const own = await node.kv
      return own.as((await own.status()).settings?.administrators ?? [])
    }
    setMaxListeners(0, this.#closing.signal)
    const store = new Store(kv === undefined ? open : async () => kv, clock, this.#closing.signal, options.tickClock)
    const contents = new Contents(store)
    const audit = new AuditLog(store, node.id, recordsKept)
    const report = (error: unknown): void => this.#report(error)
    this.#parts = {
      node,
      store,
      contents,
      quota: new StoreQuota(contents, store, new Store(open, clock, store.closing), audit),
      audit,
      ownCallers: new WeakSet<OperationCaller>(),
      logger: completeLogger(options.logger),
      rounds: new Rounds(node, store, report),
      report,
    }
    this.handOvers = new HandOvers(this.#parts)
    node.obey(nodeRules(this.#parts))
    this.#election = new Election(this.#parts)
    this.#election.duties.set(ROLLOUT, (duty) => runRollout(this.#parts, duty))
    this.#refusals = new Refusals(this.#parts)
    this.#problems = new Problems(this.#parts, this.#election)
    const backups = new Backups(this.#parts)
    this.#added = [
      node.operations.add({ ...backups.operations(), 'audit.report': reportOperation(this.#parts) }),
      node.operations.add({ ...controlOperations(this.#parts, this.#election), ...rolloutOperations(this.#parts) }),
      node.operations.add({ 'control.overview': overviewOperation(this.#parts, this.#election, this.#problems) }),
      node.operations.onChange((change) => this.#onChange(change)),
      this.#refusals,
    ]
    const closeWithNode = async (): Promise<void> => {
      for await (const _ of node.changes({ signal: store.closing })) continue
    }
    const stop = (): void => this.#stop()
    closeWithNode().then(stop, stop)
    this.#running = Promise.allSettled([
      store.mirror(report),
      this.#parts.rounds.run(),
      this.#election.run(),
      this.#problems.run(),
      this.handOvers.run(),
      new Member(this.#parts).run(),
      new HealthWatch(this.#parts).run(),
      recordOrders(this.#parts),
      backups.schedule(this.#election),
    ])
  }

  /** The store, with the roles of its administrators. */
  get store(): Promise<Kv> {
    return this.#parts.store.kv
  }

  /** What the specs say now about tenants, nodes and residence. */
  get rules(): Rules {
    return this.#parts.contents.rules
  }

  /** What this member knows now, as `plan` takes it. */
  state(): LoopState {
    return loopState(this.#parts)
  }

  /** The specs, as this member knows them now. */
  specs(): readonly Spec<string>[] {
    return this.#parts.contents.specs().flatMap(({ isDeleted, spec }) => (isDeleted ? [] : [spec]))
  }

  /** Yields now, and whenever the specs or the loop's notes have changed since. It ends when the signal aborts. */
  changes(signal: AbortSignal): AsyncIterable<void> {
    return this.#parts.store.changes(signal)
  }

  /** The clusters whose cards were applied, as the border nodes see them. */
  peers(): readonly Peer[] {
    return peersNow(this.#parts)
  }

  /** Where `@dwcp/federation` keeps what its border nodes know. */
  get borders(): Borders {
    return this.#parts.contents.borders
  }

  /** Adds an entry to the audit log. Without a majority it is written later, and this waits a second at most. */
  async record(entry: AuditEntry): Promise<void> {
    checkEntry(entry)
    await this.#parts.audit.record(entry)
  }

  /** Writes an entry of the audit log and `steps` in one transaction. @returns false if a condition does not hold. */
  async commit(entry: AuditEntry, steps: readonly TransactionStep[], conditions: readonly Condition[] = []): Promise<boolean> {
    checkEntry(entry)
    return (await this.#parts.audit.commit([entry], steps, { conditions })) !== undefined
  }

  /** The key whose presence in the store calls for a duty. Its value is the duty's own. */
  dutyKey(name: string): string {
    checkString('name', name)
    return dutyKey(name)
  }

  /** Runs `work` on the leader of the loop while the duty's key exists. If it ends before that, it is called again after a second. */
  duty(name: string, work: Duty): Disposable {
    checkString('name', name)
    checkFunction('work', work)
    this.#election.duties.set(name, work)
    return disposable(() => void this.#election.duties.delete(name))
  }

  /** @param options - With `statesOnlyOnLeader`, the other members leave `states` empty, and so need not make a plan. */
  stats({ statesOnlyOnLeader = false }: { readonly statesOnlyOnLeader?: boolean } = {}): ControlStats {
    const { audit, contents } = this.#parts
    const { decisions, leader } = this.#election
    const states: Record<string, number> = {}
    const plan = leader?.currentPlan() ?? (statesOnlyOnLeader ? undefined : new Status(this.#parts).plan)
    for (const { state } of plan?.workloads.values() ?? []) states[state] = (states[state] ?? 0) + 1
    return {
      isLeader: leader !== undefined,
      isPaused: contents.isPaused,
      states,
      decisions: Object.fromEntries(decisions),
      unwrittenRecords: audit.unwritten,
      backups: backupStats(this.#parts.store, contents.specs()),
      schedules: scheduleStats(this.#parts.store, contents.specs()),
      store: this.#problems.storeUse,
    }
  }

  /** Stops this node's part in the loop, and takes its operations away. The workloads run on. */
  async close(): Promise<void> {
    await this.#refusals.record()
    await this.#parts.audit.settle()
    this.#stop()
    await this.#running
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  #stop(): void {
    const { audit, logger, node } = this.#parts
    if (this.#closing.signal.aborted) return
    if (audit.unwritten > 0)
      logger.warn({ records: audit.unwritten }, 'changes are missing in the audit log, since the store could not be written')
    for (const added of this.#added) added[Symbol.dispose]()
    this.#closing.abort(new DwcpError('ERR_CORE_CLOSED', `the control plane of ${node.id} is closed`))
  }

  #onChange({ args, caller, error, operation, result }: OperationChange): Promise<void> | undefined {
    if (this.#parts.ownCallers.has(caller)) return undefined
    const named = ['workload', 'id', 'name', 'machine', 'node'].map((name) => args[name]).find((name) => typeof name === 'string')
    // A tenant reads the records whose subject is its own, and must not learn that another one has aimed at its workload.
    const subject = error === undefined || isOwnName(caller.tenant, named ?? '') ? named : undefined
    // The message of an error may repeat a payload.
    const code = error === undefined ? undefined : codeOf(error)
    // A move that was given up has left its workload on its source.
    const owner = code !== undefined && operation.endsWith('migrate') ? this.#parts.node.ownership.known(subject ?? '')?.owner : undefined
    const details = owner === undefined || owner === args['to'] ? args : { ...args, from: owner }
    return this.#parts.audit.record({ who: whoIs(caller), what: operation, subject, why: movesInWords(result), details, error: code })
  }

  #report(error: unknown): void {
    const { logger, store } = this.#parts
    const message = messageOf(error)
    const atMs = store.clock.monotonicMs()
    if (store.closing.aborted || (message === this.#reported.message && atMs - this.#reported.atMs < REPEAT_MS)) return
    this.#reported = { message, atMs }
    // A node says by itself that its group has no majority.
    logger[codeOf(error) === 'ERR_CONTROL_NO_STORE' ? 'debug' : 'warn']({ error }, 'the control plane has met an error; trying again')
  }
}

/**
 * Starts the control plane on a member of a group: it adds its operations to the node, records each change in the audit log, and runs the
 * loop whenever this node is elected. Start it on each member, before the first `await` after `startNode`. It stops when it or the node is closed.
 *
 * @example
 * ```ts
 * import { startControl } from '@dwcp/control'
 * import { startNode } from '@dwcp/core'
 * await using node = await startNode({ id: 'a', dataDirectory: '/tmp/dwcp-control', group: { members: ['a'] } })
 * await using control = startControl(node)
 * await control.apply([{ kind: 'workload', name: 'cart', program: 'kv' }], { wait: true })
 * ```
 * @throws `ERR_CORE_NO_GROUP`
 */
export function startControl(node: DwcpNode, options: ControlOptions = {}): Control {
  checkObject('node', node, 'run')
  checkObject('options', options)
  checkObject('the group of the node', node.group)
  refuseUnknown('startControl', options, ['kv recordsKept clock tickClock logger'])
  if (options.kv !== undefined) checkObject('kv', options.kv, 'txn')
  if (options.clock !== undefined) checkObject('clock', options.clock, 'nowMs', 'monotonicMs', 'after')
  if (options.recordsKept !== undefined) checkInteger('recordsKept', options.recordsKept, { min: 200 })
  return new Control(node, options)
}

function checkEntry(entry: AuditEntry): void {
  checkObject('entry', entry)
  checkString('who', entry.who)
  checkString('what', entry.what)
}
