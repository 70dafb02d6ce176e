import {
  checkObject,
  checkOneOf,
  checkPositive,
  checkString,
  disposable,
  every,
  KeyedSerialQueue,
  Notifier,
  onAbort,
  TIMER_MS_MAX,
  unlessAborted,
} from '@dwcp/base'
import {
  type Clock,
  type DurableOwnership,
  DwcpError,
  encodeEnding,
  type Grant,
  type GrantChange,
  LOST_WITH_PROCESS,
  type NodeId,
  type ReplicatedLog,
  systemClock,
  type WorkloadId,
} from '@dwcp/interface/internal'
import type { Kv } from '../kv/kv.js'
import { FailureDetector } from './failure-detector.js'
import { KvOwnershipStore } from './kv-ownership-store.js'
import { KvRecords, OwnershipKeys } from './kv-records.js'
import type { LocalRecords } from './local-records.js'
import { OwnershipMachine } from './machine.js'
import { ownershipClient } from './ownership-client.js'
import { type Answer, TEXT_CHARACTERS } from './ownership-command.js'
import { type CommandOptions, deadlineIn, type OwnershipStore, type StoreCommand } from './ownership-store.js'
import { describe, grantOf, MAX_KEEPERS, type OwnershipRecord } from './record.js'

/** How long a node waits for its group, and what it does when it is cut off. */
export interface GroupOwnershipOptions {
  /**
   * The name of the state machine in the log, or the prefix of the keys in a store. All members use the same.
   *
   * @defaultValue `'ownership'`
   */
  readonly name?: string
  /** How long a call waits for the group's answer before it rejects. @defaultValue 10,000 */
  readonly timeoutMs?: number
  /** The longest time in which a member notices that it is cut off from the group. @defaultValue 10,000 */
  readonly failureTimeoutMs?: number
  /**
   * What `hold` does when this member is cut off. With `'go on'` the workload keeps running. That is safe, because an active workload goes
   * to nobody else without its owner. With `'stop'`, `hold` reports the workload as lost, even if this node still owns it. Choose that if
   * you do not trust {@link GroupOwnership.declareNodeDead} to be used on dead nodes only.
   *
   * @defaultValue `'go on'`
   */
  readonly onPartition?: 'go on' | 'stop'
  readonly clock?: Clock
}

/** The group's agreement on which node may run a workload. */
export interface GroupOwnership extends DurableOwnership {
  /** Has the group agree now on the commands for durable workloads, so that the first of these need not wait for that. */
  prepareDurable?(signal: AbortSignal): Promise<void>
  /** Resolves as soon as this node knows of a durable workload. */
  durableInUse(options?: { readonly signal?: AbortSignal }): Promise<void>
  /**
   * The grants of all workloads, including those that ended recently. Everything that was decided before the call is in it.
   *
   * @throws `ERR_OWNERSHIP_OUTCOME_UNKNOWN`
   */
  grants(): Promise<readonly Grant[]>
  /**
   * Ends the workloads that an earlier process of this node ran, which were lost with it. Workloads that it was given and had not started
   * go back to their former owner. Call this when a process starts, before any other call. Repeat it if the outcome is unknown.
   * Durable workloads are not affected.
   *
   * @returns how many workloads have ended.
   * @throws `ERR_OWNERSHIP_REFUSED`, `ERR_OWNERSHIP_OUTCOME_UNKNOWN`, or `signal.reason`.
   */
  endFormerRun(options?: { readonly signal?: AbortSignal }): Promise<number>
  /** Yields now and after each change whether this member reaches its group, which it asks four times in `failureTimeoutMs`. */
  contact(options?: { readonly signal?: AbortSignal }): AsyncIterable<'in touch' | 'cut off'>
  /**
   * **Use this only for a dead node**, whose process has ended and will not continue. A node that is only cut off or paused keeps running
   * its workloads, while others may now start them again. The group cannot tell the difference; the caller must.
   *
   * The workloads that the node ran end, and can be created again. Workloads that it was given and had not started go back to their former
   * owner. A durable workload ends only if the node was its last keeper. Repeat the call if the outcome is unknown.
   *
   * @returns how many workloads have ended.
   * @throws `ERR_OWNERSHIP_REFUSED`, `ERR_OWNERSHIP_OUTCOME_UNKNOWN`, or `signal.reason`.
   */
  declareNodeDead(node: NodeId, options?: { readonly signal?: AbortSignal }): Promise<number>
  /**
   * **Use this only if the owner of a durable workload does not run it**, as when it is dead. Gives the order `keep` in the owner's name,
   * so that a node whose copy was not listed can take over, and no other. That copy may lack answers.
   *
   * @throws `ERR_OWNERSHIP_EPOCH`, `ERR_OWNERSHIP_REFUSED`, `ERR_OWNERSHIP_OUTCOME_UNKNOWN`
   */
  nameKeeper?(grant: Grant, keeper: NodeId): Promise<Grant>
}

const TIMEOUT_MS = 10_000
const FAILURE_TIMEOUT_MS = 10_000
/** How often a paced member asks for news while it waits for a grant. The workload is paused meanwhile. */
const GRANT_POLL_MS = 10
const ignore = (): void => undefined

/**
 * Lets the members of a group agree on which node may run a workload. Nodes without a group can use a key-value store that all of them
 * open, such as one over etcd. Call it once for each node, log or store, and name.
 *
 * @param self - The name of this node, as the others know it.
 * @example
 * ```ts
 * const ownership = ownershipOf(group, group.id)
 * const grant = await ownership.activate(await ownership.create('job'))
 * ```
 */
export function ownershipOf(place: ReplicatedLog | Kv, self: NodeId, options: GroupOwnershipOptions = {}): GroupOwnership {
  checkObject('the log', place)
  checkObject('the log', place, 'mount' in place ? 'mount' : 'txn')
  checkString('self', self)
  checkObject('options', options)
  const { clock = systemClock, name = 'ownership', timeoutMs = TIMEOUT_MS } = options
  checkString('name', name)
  checkObject('clock', clock, 'monotonicMs', 'after')
  for (const option of ['timeoutMs', 'failureTimeoutMs'] as const)
    if (options[option] !== undefined) checkPositive(option, options[option], { max: TIMER_MS_MAX })
  checkOneOf('onPartition', options.onPartition ?? 'go on', ['go on', 'stop'])
  if (!('mount' in place)) {
    const keys = new OwnershipKeys(name)
    const records = new KvRecords(place, keys, clock)
    return new AgreedOwnership(self, records, (node) => new KvOwnershipStore(node, place, keys, records, clock, timeoutMs), options)
  }
  const machine = new OwnershipMachine()
  const log = place.mount(name, machine)
  return new AgreedOwnership(self, machine, (node) => ownershipClient(node, log, machine, clock, timeoutMs), options)
}

class AgreedOwnership implements GroupOwnership {
  /** A transfer needs no consent of the target here: it has already confirmed that it has the workload's state. */
  readonly targetConsents = false
  readonly #self: NodeId
  readonly #records: LocalRecords
  readonly #store: OwnershipStore
  /** Makes a store that gives orders in the name of a node. */
  readonly #storeOf: (node: NodeId) => OwnershipStore
  readonly #failureDetector: FailureDetector
  readonly #onPartition: 'go on' | 'stop'
  readonly #failureTimeoutMs: number
  /** The calls for one workload run one after the other. */
  readonly #queues = new KeyedSerialQueue<WorkloadId>()
  readonly #awaited = new Set<WorkloadId>()
  readonly #clock: Clock
  #isCatchingUp = false

  constructor(self: NodeId, records: LocalRecords, storeOf: (node: NodeId) => OwnershipStore, options: GroupOwnershipOptions) {
    const { clock = systemClock, failureTimeoutMs = FAILURE_TIMEOUT_MS, onPartition = 'go on' } = options
    this.#self = self
    this.#clock = clock
    this.#records = records
    this.#store = storeOf(self)
    this.#storeOf = storeOf
    this.#failureDetector = new FailureDetector((signal) => this.#store.ping(signal), clock, failureTimeoutMs)
    this.#onPartition = onPartition
    this.#failureTimeoutMs = failureTimeoutMs
  }

  current(workload: WorkloadId): Promise<Grant | undefined> {
    return this.#queues.run(workload, async () => {
      const record = await this.#store.read(workload)
      return record && grantOf(record)
    })
  }

  async grants(): Promise<readonly Grant[]> {
    return (await this.#store.list()).map(grantOf)
  }

  known(workload: WorkloadId): Grant | undefined {
    const record = this.#records.get(workload)
    return record && grantOf(record)
  }

  allKnown(owner?: NodeId): readonly Grant[] {
    return (owner === undefined ? this.#records.records() : this.#records.ownedBy(owner)).map(grantOf)
  }

  get changeCount(): number {
    return this.#records.changeCount
  }

  catchUp(): void {
    if (this.#isCatchingUp || !this.#store.isPaced?.()) return
    this.#isCatchingUp = true
    const ask = async (): Promise<void> => {
      using deadline = deadlineIn(this.#clock, this.#failureTimeoutMs)
      // If this fails, the next batch brings the news.
      await this.#store.ping(deadline.signal).catch(ignore)
      this.#isCatchingUp = false
    }
    void ask()
  }

  create(workload: WorkloadId, { durable = false }: { readonly durable?: boolean } = {}): Promise<Grant> {
    return this.#submit('create', workload, durable ? { keepers: [this.#self] } : {})
  }

  async keep({ epoch, workload }: Grant, keepers: readonly NodeId[]): Promise<Grant> {
    if (keepers.length > MAX_KEEPERS || !keepers.includes(this.#self))
      throw new RangeError(`the keepers of ${workload} must be at most ${MAX_KEEPERS} nodes, and include its owner`)
    return this.#submit('keep', workload, { epoch, keepers })
  }

  async nameKeeper({ epoch, owner, workload }: Grant, keeper: NodeId): Promise<Grant> {
    const store = owner === this.#self ? this.#store : this.#storeOf(owner)
    return this.#grantOrThrow(workload, await store.submit('keep', workload, { epoch, keepers: [keeper] }))
  }

  succeed(workload: WorkloadId, expectEpoch: number): Promise<Grant> {
    return this.#submit('succeed', workload, { epoch: expectEpoch })
  }

  watchDurable(watcher: (workload: WorkloadId) => void): Disposable {
    return this.#records.watchDurable(watcher)
  }

  async prepareDurable(signal: AbortSignal): Promise<void> {
    await this.#store.prepareDurable?.(signal)
  }

  async durableInUse({ signal }: { readonly signal?: AbortSignal } = {}): Promise<void> {
    await firstResult(
      () => this.#records.records().find(({ keepers }) => keepers !== undefined),
      [(look) => this.watchDurable(look)],
      signal,
    )
  }

  transfer(workload: WorkloadId, expectEpoch: number, to: NodeId, { signal }: { readonly signal?: AbortSignal } = {}): Promise<Grant> {
    return this.#submit('transfer', workload, { epoch: expectEpoch, object: to, signal })
  }

  async awaitGrant(workload: WorkloadId, expected: Parameters<GroupOwnership['awaitGrant']>[1]): Promise<Grant> {
    const { afterEpoch, consent, from, signal } = expected
    // Two callers that wait for the same grant would both start the workload.
    if (this.#awaited.has(workload))
      throw new DwcpError('ERR_OWNERSHIP_EPOCH', `workload ${workload} is already being awaited on this node`)
    const isOurs = ({ active, ended, epoch, givenBy, owner }: OwnershipRecord): boolean =>
      owner === this.#self && givenBy === from && epoch > afterEpoch && !active && ended === undefined
    const findGrant = (): Grant | undefined => {
      const record = this.#records.get(workload)
      return record !== undefined && isOurs(record) ? grantOf(record) : undefined
    }
    const watch: Watch = (look) => {
      this.#awaited.add(workload)
      const watching = this.#records.watch(workload, look)
      return disposable(() => {
        watching[Symbol.dispose]()
        this.#awaited.delete(workload)
      })
    }
    // The grant can come only once the state has arrived, which may take hours.
    let isDue = false
    if (this.#store.isPaced?.()) consent().then((isGiven) => (isDue = isGiven), ignore)
    using _polling = this.#store.isPaced?.() ? every(this.#clock, GRANT_POLL_MS, () => isDue && this.catchUp()) : undefined
    return await firstResult(findGrant, [watch], signal)
  }

  activate({ epoch, workload }: Grant): Promise<Grant> {
    return this.#submit('activate', workload, { epoch })
  }

  async end({ epoch, workload }: Grant, reason: string): Promise<void> {
    await this.#submit('end', workload, { epoch, object: reason.slice(0, TEXT_CHARACTERS) })
  }

  async *hold(grant: Grant, { signal }: { readonly signal?: AbortSignal } = {}): AsyncGenerator<GrantChange, void, undefined> {
    const watches: Watch[] = [(look) => this.#records.watch(grant.workload, look)]
    if (this.#onPartition === 'stop') watches.push((look) => this.#failureDetector.watch(look))
    const reason = await firstResult(() => this.#whyLost(grant), watches, signal)
    yield { kind: 'lost', grant, reason }
  }

  async *contact({ signal }: { readonly signal?: AbortSignal } = {}): AsyncGenerator<'in touch' | 'cut off', void, undefined> {
    const changed = new Notifier()
    using _watching = this.#failureDetector.watch(() => changed.notify())
    // This runs until the reader stops or `signal` aborts.
    for (;;) {
      const { isInTouch } = this.#failureDetector
      yield isInTouch ? 'in touch' : 'cut off'
      while (this.#failureDetector.isInTouch === isInTouch) await unlessAborted(signal, changed.wait())
    }
  }

  async declareNodeDead(node: NodeId, { signal }: { readonly signal?: AbortSignal } = {}): Promise<number> {
    checkString('node', node)
    if (node === this.#self) throw new RangeError(`"${node}" is this node, which is not dead`)
    return this.#endWorkloadsOf(node, encodeEnding('node-dead', `"${node}" was declared dead by "${this.#self}"`), signal)
  }

  endFormerRun({ signal }: { readonly signal?: AbortSignal } = {}): Promise<number> {
    return this.#endWorkloadsOf(this.#self, LOST_WITH_PROCESS, signal)
  }

  async #endWorkloadsOf(node: NodeId, reason: string, signal: AbortSignal | undefined): Promise<number> {
    return (await this.#store.submit('bury', node, { object: reason, signal })).number
  }

  #whyLost({ epoch, workload }: Grant): string | undefined {
    const record = this.#records.get(workload)
    // Without a record, this member may only lag behind and not know of the grant yet.
    if (record && (record.epoch > epoch || (record.epoch === epoch && record.ended !== undefined))) return describe(record)
    if (this.#records.isForgotten(workload, epoch)) return 'it ended long ago'
    if (this.#onPartition === 'go on' || this.#failureDetector.isInTouch) return undefined
    return `the group has not answered for up to ${this.#failureTimeoutMs} ms, so this node cannot know who owns the workload`
  }

  #submit(what: Exclude<StoreCommand, 'bury'>, workload: WorkloadId, options: CommandOptions = {}): Promise<Grant> {
    return this.#queues.run(workload, async () =>
      this.#grantOrThrow(workload, await this.#store.submit(what, workload, options), what === 'create'),
    )
  }

  #grantOrThrow(workload: WorkloadId, { outcome, record }: Answer, isNew = false): Grant {
    if (outcome === 'done' && record !== undefined) return grantOf(record)
    const details = { workload }
    if (outcome === 'wrong epoch')
      throw new DwcpError('ERR_OWNERSHIP_EPOCH', `somebody was faster with ${workload}: ${describe(record)}`, {
        details: { workload, reason: isNew ? 'name-taken' : 'other-epoch' },
      })
    if (outcome === 'active')
      throw new DwcpError('ERR_OWNERSHIP_ACTIVE', `${workload} cannot be taken back: ${describe(record)}`, { details })
    throw new DwcpError('ERR_OWNERSHIP_REFUSED', `the group refused the change of ${workload}: ${outcome}`, { details })
  }
}

/** Calls `look` after each change, until it is disposed of. */
type Watch = (look: () => void) => Disposable

/** Resolves with the first result of `find` that is not undefined. It is called now and after each change. */
function firstResult<Result>(find: () => Result | undefined, watches: readonly Watch[], signal?: AbortSignal): Promise<Result> {
  return new Promise((resolve, reject) => {
    const look = (): void => {
      const result = find()
      if (result === undefined) return
      stop()
      resolve(result)
    }
    const watching = watches.map((watch) => watch(look))
    const stop = (): void => {
      for (const one of watching) one[Symbol.dispose]()
    }
    const abort = onAbort(signal, () => {
      stop()
      reject(signal?.reason)
    })
    watching.push(abort)
    look()
  })
}
