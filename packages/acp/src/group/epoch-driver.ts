import { messageOf, Notifier, unlessAborted } from '@dwcp/base'
import { isDwcpError, type LogPartition, type NodeId, type StateMachine } from '@dwcp/interface'
import type { Entry, SnapshotMark } from '../raft/entry.js'
import { DifferentGroups, DivergedStartState } from '../raft/follower-log.js'
import { EntryApplier } from './entry-applier.js'
import type { EpochEnd, EpochEnvironment } from './epoch-environment.js'
import type { GroupStatus } from './group.js'
import { scheduleTurn } from './messages/turns.js'
import { OrderedWrites } from './ordered-writes.js'
import { propose } from './propose.js'
import type { CoreWrite, Protocol, ProtocolHost } from './protocol.js'
import { Requests } from './requests.js'
import { Snapshots } from './snapshots.js'
import { groupError } from './state/group-errors.js'
import type { StoredSnapshot } from './state/member-log.js'
import { StateMachines } from './state/state-machines.js'
import { TICK_MS, tickBy } from './ticks.js'

/** Runs the protocol of one epoch: it writes, sends and applies what its core returns, and reports the results back. */
export class EpochDriver {
  readonly id: NodeId
  readonly protocol: Protocol
  readonly #ended = Promise.withResolvers<EpochEnd | undefined>()
  /** Resolves once the state machines have applied all entries of this epoch, or with undefined if they leave it before that. */
  readonly ended: Promise<EpochEnd | undefined> = this.#ended.promise
  readonly #left = Promise.withResolvers<Error>()
  /** Resolves with the reason once this member has stopped. After `ERR_ACP_SEALED` it must join this epoch again, with empty storage. */
  readonly left: Promise<Error> = this.#left.promise
  readonly #wasSealed: boolean
  readonly #machines = new StateMachines()
  readonly #requests = new Requests(() => this.protocol.status().problem)
  readonly #host: ProtocolHost
  readonly #snapshots: Snapshots
  /** Snapshots that arrived, until the core says in this turn whether to store them. */
  readonly #receivedSnapshots = new Map<SnapshotMark, StoredSnapshot>()
  readonly #applier: EntryApplier
  readonly #writes: OrderedWrites
  readonly #leaving = new AbortController()
  /** Set while the disk has no space for the log. This member does not take part until then. */
  #halted: Error | undefined
  #timer: Disposable | undefined
  #tickMs: number | undefined
  readonly #changed = new Notifier()
  #lastState: readonly unknown[] = []
  /** Whether this member has caught up with the group at least once since it joined. */
  #isUpToDate = false
  #failure: Error | undefined
  #isRetired = false
  #closing: Promise<void> | undefined

  constructor(environment: EpochEnvironment, open: (host: ProtocolHost) => Protocol) {
    this.id = environment.transport.self
    this.#applier = new EntryApplier(this.#machines, environment.epoch, environment.storedSnapshot?.mark.index ?? 0, {
      sealed: (index, seal) => this.#endEpoch(index, seal),
      applied: (entry, outcome) => {
        this.protocol.snapshots?.applied(entry)
        if (outcome !== 'nothing' && (outcome.author ?? this.id) === this.id) this.#requests.applied(entry.index, outcome)
      },
      idle: () => scheduleTurn(this.#turn),
    })
    this.#writes = new OrderedWrites(environment.clock, environment.retryMs, this.#leaving.signal, {
      diskFull: (error) => this.#halt(error),
      diskHasSpace: () => this.#resume(),
      failed: (error) => this.#fail(error),
    })
    this.#snapshots = new Snapshots(this.#machines, environment, {
      withMachinesIdle: (work) => this.#applier.whileIdle(work),
      changed: () => this.#changed.notify(),
      failed: (error) => this.#fail(error),
      membership: () => (this.isEnded ? 'ended' : this.#failure ? 'left' : 'member'),
    })
    this.#host = {
      ...environment,
      machines: this.#machines,
      requests: this.#requests,
      snapshots: this.#snapshots,
      appliedIndex: () => this.#applier.appliedIndex,
      step: (input) => this.#step(input),
      offer: (received) => void this.#receivedSnapshots.set(received.mark, received),
      scheduleTurn: () => scheduleTurn(this.#turn),
      waitUntil: (condition, signal) => this.#waitUntil(condition, signal),
      fail: (error) => this.#fail(error),
    }
    this.protocol = open(this.#host)
    this.#wasSealed = this.protocol.core.isSealed
  }

  /** Starts to take part in the group. Entries are applied only after the state machines have been restored from the last snapshot. */
  async start(): Promise<void> {
    const { storedSnapshot } = this.#host
    this.#startTicks()
    scheduleTurn(this.#turn)
    try {
      if (storedSnapshot) await this.#applier.whileIdle(() => this.#machines.restore(storedSnapshot.state))
    } catch (error) {
      await this.close()
      throw error
    }
  }

  /** Whether this epoch is over for the state machines: all its entries are applied, or they continue in a later one. */
  get isEnded(): boolean {
    return this.#applier.isEnded
  }

  /** Releases the state machines, which continue in another epoch. The log stays available for the other members. */
  async retire(): Promise<void> {
    this.#applier.end()
    this.#isRetired = true
    this.#ended.resolve(undefined)
    this.#requests.fail(this.#refused)
    this.#changed.notify()
    await this.#applier.tasksEnded()
  }

  /** Deletes the stored snapshot. Call it after the member is closed and its log removed. */
  async forget(): Promise<void> {
    await this.#snapshots.stored?.state.discard()
  }

  mount(name: string, machine: StateMachine): LogPartition {
    // Mounting waits its turn, so that a snapshot which arrives meanwhile reaches this machine, too.
    const isMounted = this.#applier.whileIdle(async () => {
      // By now the machine may have the later state of another epoch.
      if (this.#isRetired) throw groupError('ERR_ACP_SEALED', 'the machine continues in another epoch')
      await this.#machines.mount(name, machine)
    })
    isMounted.catch((error: unknown) => {
      if (isDwcpError(error, 'ERR_ACP_VERSION')) this.#fail(error)
    })
    const machines = this.#machines
    const { protocol } = this
    let isReady = false
    const ready = async (signal: AbortSignal | undefined): Promise<void> => {
      await isMounted
      // Before it has caught up, this member's applied index may be so old that a new command would be refused as a late repetition.
      if (!this.#isUpToDate) await this.#read(signal)
      this.#isUpToDate = true
      isReady = true
    }
    const submit: LogPartition['propose'] = (command, options) =>
      this.#refused ? Promise.reject(this.#refused) : propose(this.#host, this.protocol, { name, command, options })
    return {
      get version() {
        return machines.agreed(name)
      },
      get isPaced() {
        return protocol.isPaced === true
      },
      commandBytesMax: this.#host.commandBytes,
      propose: (command, options) => (isReady ? submit(command, options) : ready(options.signal).then(() => submit(command, options))),
      read: async (query, { stale = false, signal } = {}) => {
        await isMounted
        const index = stale ? this.#applier.appliedIndex : await this.#read(signal)
        return { index, result: this.#machines.query(name, query) }
      },
    }
  }

  status(): GroupStatus {
    const { epoch, evidence, ignoredMembers } = this.#host
    const { appliedIndex } = this.#applier
    const status = this.protocol.status()
    const problem = (this.#failure ?? this.#halted ?? this.#snapshots.problem)?.message ?? status.problem
    const lagEntries = status.commitIndex - appliedIndex
    return Object.assign(status, { epoch, appliedIndex, lagEntries, evidence: evidence(), ignoredMembers, problem })
  }

  async *changes(): AsyncGenerator<GroupStatus, void, undefined> {
    // This runs until the member stops or the next epoch begins.
    while (!this.#failure && !this.isEnded) {
      const changed = this.#changed.wait()
      yield this.status()
      await changed
    }
  }

  close(): Promise<void> {
    this.#closing ??= this.#leave(groupError('ERR_ACP_CLOSED', `"${this.id}" has left the group`))
    return this.#closing
  }

  #read(signal: AbortSignal | undefined): Promise<number> {
    return this.#refused ? Promise.reject(this.#refused) : this.#requests.read((id) => this.protocol.requestRead(id), signal)
  }

  get #refused(): Error | undefined {
    // A retired epoch may be closed while its member goes on.
    if (this.#failure && !this.#isRetired) return this.#failure
    return this.isEnded ? groupError('ERR_ACP_SEALED', 'the epoch has ended') : this.#halted
  }

  #step(input: () => void): void {
    if (this.#failure ?? this.#halted) return
    try {
      this.protocol.core.tick(this.#host.clock.monotonicMs())
      input()
    } catch (error) {
      // A core throws only if a message contradicts its log. Then a disk or memory has returned wrong data.
      return this.#fail(error)
    }
    scheduleTurn(this.#turn)
  }

  #startTicks(): void {
    const tickMs = Math.max(TICK_MS, this.protocol.restMs ?? 0)
    if (tickMs === this.#tickMs || this.#failure) return
    this.#tickMs = tickMs
    this.#timer?.[Symbol.dispose]()
    this.#timer = tickBy(this.#host.clock, tickMs, (nowMs) => this.#tick(nowMs))
  }

  #tick(nowMs: number): void {
    if (this.#halted) return
    if (this.protocol.core.tick(nowMs)) scheduleTurn(this.#turn)
    this.protocol.tick(nowMs)
    this.#startTicks()
  }

  /** Handles all input since the last turn at once, so that it shares one write and as few messages as possible. */
  readonly #turn = (): void => {
    if (this.#failure ?? this.#halted) return
    const { protocol } = this
    try {
      protocol.core.tick(this.#host.clock.monotonicMs())
      const { committed, messages, reads, write } = protocol.core.ready()
      for (const message of messages) protocol.send(message)
      if (write) this.#write(write)
      // The core did not want the remaining snapshots: they were outdated.
      for (const { state } of this.#receivedSnapshots.values()) state.discard().catch((error: unknown) => this.#fail(error))
      this.#receivedSnapshots.clear()
      protocol.answer(reads)
      this.#applier.apply(committed)
      this.#requests.appliedUpTo(this.#applier.appliedIndex)
      protocol.turned(this.#applier.isIdle)
      // A member that rests must not be late to repeat its requests to a new leader.
      if (protocol.restMs) protocol.tick(this.#host.clock.monotonicMs())
    } catch (error) {
      return this.#fail(error)
    }
    if (this.#timer) this.#startTicks()
    const state = protocol.observed()
    if (state.every((value, at) => value === this.#lastState[at])) return
    this.#lastState = state
    this.#changed.notify()
  }

  /** Starts a write. Writes run at the same time, and what follows each of them happens in their order. */
  #write(write: CoreWrite): void {
    const { protocol } = this
    const received = write.snapshot && this.#receivedSnapshots.get(write.snapshot)
    if (write.snapshot && !received) throw new TypeError('a snapshot came without its state')
    if (received) {
      this.#receivedSnapshots.delete(received.mark)
      this.#snapshots.newestIndex = received.mark.index
    }
    this.#writes.add(protocol.prepareWrite(write, received), () => {
      if (this.#failure) return
      // Restoring the machines may take long, and the other members need not wait for it. No entries are applied until it is done.
      if (received) this.#restore(received).catch((error: unknown) => this.#fail(error))
      protocol.core.persisted(write)
      protocol.written?.(write)
      scheduleTurn(this.#turn)
    })
  }

  /** Pauses this member until the disk has space for its log. The others continue without it. */
  #halt(cause: Error): void {
    const { logger } = this.#host
    const message = `"${this.id}" has no space on its disk, and does not take part in its group until there is some: ask another member (${cause.message})`
    this.#halted = groupError('ERR_LOG_REFUSED', message, { cause })
    logger.error({ error: String(cause) }, 'this member of a group does not take part until its disk has space')
    this.protocol.core.resign?.()
    this.#requests.fail(this.#halted)
    this.#changed.notify()
  }

  #resume(): void {
    this.#halted = undefined
    this.#host.logger.info({}, 'the disk has space again: this member of a group takes part again')
    scheduleTurn(this.#turn)
    this.#changed.notify()
  }

  #restore(received: StoredSnapshot): Promise<void> {
    return this.#applier.whileIdle(async () => {
      if (!this.isEnded) await this.#machines.restore(received.state)
      this.#snapshots.replace(received)
      this.#applier.restored(received.mark.index)
      this.protocol.restored?.()
    })
  }

  /** Ends the epoch. Entries behind this one have no effect. */
  #endEpoch(index: number, { next, pbft, reason }: Entry['payload'] & { readonly kind: 'seal' }): void {
    const { isNewcomer } = this.protocol
    this.#host.logger.info({ index, members: next.incoming, reason }, 'an epoch of a group has ended')
    this.#applier.end()
    this.#requests.fail(this.#refused)
    this.#ended.resolve({ index, next, pbft, snapshot: (mark) => this.#machines.snapshot(mark), isNewcomer, wasKnown: this.#wasSealed })
    this.#changed.notify()
  }

  async #waitUntil(condition: () => boolean, signal?: AbortSignal): Promise<void> {
    scheduleTurn(this.#turn)
    while (!condition()) {
      if (this.#isRetired) throw groupError('ERR_ACP_SEALED', 'the epoch has ended: try again in the next one')
      if (this.#failure) throw this.#failure
      if (this.#halted) throw groupError('ERR_ACP_NOT_LEADER', this.#halted.message, { cause: this.#halted })
      await unlessAborted(signal, this.#changed.wait())
    }
  }

  /** Stops this member after an error that leaves its disk or state machines in an unknown state. The others continue. */
  #fail(cause: unknown): void {
    if (this.#failure) return
    if (cause instanceof DivergedStartState) return void this.#leave(groupError('ERR_ACP_SEALED', cause.message))
    this.#host.logger.error({ error: String(cause) }, 'this member of a group stops after an error; the others continue')
    if (isDwcpError(cause, 'ERR_ACP_VERSION')) return void this.#leave(cause)
    const why =
      cause instanceof DifferentGroups
        ? `${cause.message}. To join the other one, stop this member, move its directory away, and start it without first members (--group -)`
        : `its storage or a machine failed: ${messageOf(cause)}`
    const message = `"${this.id}" had to leave the group: ${why}`
    void this.#leave(groupError('ERR_ACP_CLOSED', message, { cause }))
  }

  async #leave(reason: Error): Promise<void> {
    if (this.#failure) return
    this.#failure = reason
    if (isDwcpError(reason, 'ERR_ACP_SEALED')) this.#applier.end()
    this.#leaving.abort(reason)
    this.protocol.core.resign?.()
    this.#timer?.[Symbol.dispose]()
    this.protocol[Symbol.dispose]()
    this.#requests.fail(reason)
    this.#changed.notify()
    this.#left.resolve(reason)
  }
}
