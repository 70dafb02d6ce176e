import { callListener, disposable, LinkedAbort, reportThrown, unlessAborted } from '@dwcp/base'
import { isRefusal } from '@dwcp/base/moves'
import {
  DwcpError,
  type Grant,
  isDwcpError,
  type NodeId,
  type ObjectProgress,
  type StandbyHold,
  type StateCodec,
  type Workload,
  type WorkloadManifest,
} from '@dwcp/interface'
import { Handover } from './handover.js'
import { type MigrationContext, STATE_CHANNEL } from './migration-context.js'
import { isDurable } from './migration-messages.js'
import type { MigrateOptions, MigrationPhase, MigrationReport } from './migration-report.js'
import type { MigrationSlots } from './migration-slots.js'
import { OutgoingLanes } from './outgoing-lanes.js'
import type { OutgoingStandby } from './outgoing-standby.js'
import { PipeSender } from './pipe-sender.js'
import { askHeldStates, cancelTarget, type HeldStates, prepareTarget } from './prepare-target.js'
import { REPLY_EXTENSION } from './replies.js'
import { watchForStall } from './stall-watch.js'
import { type SentState, StateSender, type StateSenderOptions } from './state-sender.js'
import { TargetLink } from './target-link.js'

/** A target that has received this much, or a whole round, has started what the workload will run in. */
const STARTED_BYTES = 1024 * 1024
/** The failures of a pipe that the session does not share: a lane has broken or damaged a frame, or the target cannot use it. */
const PIPE_FAILURES: readonly string[] = ['ERR_MIGRATION_PIPE', 'ERR_NATIVE_PEER_LOST', 'ERR_NATIVE_CORRUPT', 'ERR_NATIVE_UNAVAILABLE']

/** The command to move a workload: its options, its slots at the target, and who follows its phases. */
export interface MoveCommand {
  readonly options: MigrateOptions
  readonly slots: MigrationSlots
  readonly onPhase: (phase: MigrationPhase) => void
}

export interface OutgoingMigrationParts extends MoveCommand {
  readonly workload: Workload
  readonly to: NodeId
  /** Settles when the prefetch that this migration has cancelled is over, since a workload has one export at a time. */
  readonly previousExport?: Promise<unknown> | undefined
  /** Present if the move is only prepared. `adopt` then gives it the command to move. */
  readonly standby?: OutgoingStandby | undefined
}

/** The source's side of one migration. Until ownership is offered, every failure leaves the workload running here. */
export class OutgoingMigration {
  /** Settles when it is certain where the workload is, and not before. */
  readonly settled: Promise<MigrationReport>
  readonly to: NodeId
  phase: MigrationPhase = 'preparing'
  readonly #context: MigrationContext
  #parts: OutgoingMigrationParts
  readonly #handover: Handover
  #startedMs: number
  readonly #hasLeft = Promise.withResolvers<boolean>()
  #sender: StateSender | undefined
  #hold: StandbyHold | undefined
  /** What had been sent when a standby got the command to move, and the driver's checks of that command. */
  #adoption: (Required<Pick<MigrationReport, 'prepared'>> & { readonly checked: Promise<void> }) | undefined
  #manifest: Promise<WorkloadManifest> | undefined

  constructor(context: MigrationContext, parts: OutgoingMigrationParts) {
    const { workload, to } = parts
    this.#context = context
    this.#parts = parts
    this.to = to
    this.#handover = new Handover(context, workload, to, (phase) => this.#notify(phase))
    this.#startedMs = context.clock.monotonicMs()
    this.settled = this.#run()
  }

  /** Gives a standby the command to move. @returns false if this migration is no standby, or if that has not begun or is ending */
  adopt(workload: Workload, command: MoveCommand): boolean {
    const { standby } = this.#parts
    if (!standby || standby.signal.aborted || !this.#hold || !this.#manifest || workload !== this.#parts.workload) return false
    const { rawBytes = 0, wireBytes = 0 } = this.#sender?.progress ?? {}
    this.#adoption = { prepared: { rawBytes, wireBytes }, checked: this.#hold.adopt(this.#manifest) }
    // `#checkCommand` reports a failure at the end of the round.
    this.#adoption.checked.catch(() => undefined)
    this.#parts = { ...this.#parts, ...command }
    this.#startedMs = this.#context.clock.monotonicMs()
    standby.takeCommand(command.options.signal)
    return true
  }

  get #downtimeMs(): number {
    return this.#parts.options.downtimeMs ?? this.#parts.workload.timing?.downtimeMs ?? 100
  }

  /** The standby, until it has become a move. */
  get #standby(): OutgoingStandby | undefined {
    return this.#parts.standby?.isAdopted ? undefined : this.#parts.standby
  }

  async #run(): Promise<MigrationReport> {
    using _slots = disposable(() => this.#parts.slots[Symbol.dispose]())
    using _stays = disposable(() => this.#hasLeft.resolve(false))
    const { standby } = this.#parts
    const { state, wireBytes, moved, movedMs, target, pipe } = await (standby ? this.#standBy(standby) : this.#move())
    await this.#waitForStart(moved, target)
    const nowMs = this.#context.clock.monotonicMs()
    // Clients are sent to the new node before the copy here is freed, since that takes time.
    this.#notify('done')
    await this.#handover.release(moved)
    this.#hasLeft.resolve(true)
    return {
      workload: this.#parts.workload.id,
      from: this.#context.self,
      to: this.to,
      epoch: moved.epoch,
      digest: state.digest,
      totalMs: nowMs - this.#startedMs,
      pausedMs: nowMs - state.stoppedMs,
      pause: { lastRoundMs: state.endedMs - state.stoppedMs, transferMs: movedMs - state.endedMs, startMs: nowMs - movedMs },
      ...(state.throttled && { throttled: state.throttled }),
      rawBytes: state.rawBytes,
      wireBytes,
      rounds: state.rounds,
      budgetMs: this.#downtimeMs,
      encoding: state.encoding,
      ...(state.reusedBytes && { reusedBytes: state.reusedBytes }),
      ...(pipe && { lanes: pipe.lanes }),
      ...(this.#adoption && { prepared: this.#adoption.prepared }),
    }
  }

  async #move(): Promise<CompletedTransfer> {
    using ending = new LinkedAbort(this.#parts.options.signal, this.#context.closing)
    if (this.#parts.previousExport) await this.#parts.previousExport
    await this.#parts.slots.waitToBegin(ending.signal)
    ending.signal.throwIfAborted()
    return await this.#sendState(await this.#requireOwnership(), ending.signal)
  }

  /** Runs a standby. If it turns out to be of no use after the command to move, an ordinary move replaces it and reports any refusal. */
  async #standBy(standby: OutgoingStandby): Promise<CompletedTransfer> {
    const { workload } = this.#parts
    const giveWay = (): Promise<unknown> => {
      standby.end('it gives way to other work', 'gave-way')
      return standby.ended.promise
    }
    try {
      using _standby = standby
      using hold = await workload.standBy?.(giveWay)
      this.#hold = hold
      using _held = disposable(() => void (this.#hold = undefined))
      return await this.#sendState(await unlessAborted(standby.signal, this.#requireOwnership()), standby.signal)
    } catch (error) {
      // A guest that is stopped for other work fails its export in many ways.
      standby.finish(standby.signal.aborted ? standby.signal.reason : error)
      if (!standby.hasCommand || standby.isAdopted || standby.signal.aborted) throw error
      this.#context.logger.warn({ workload: workload.id, to: this.to, error }, 'the standby cannot be adopted; sending everything')
      this.#parts = { ...this.#parts, standby: undefined }
      this.#adoption = undefined
      this.#sender = undefined
      return await this.#move()
    }
  }

  /** Has the driver, the ownership record and the target decide anew, since the preparation may be minutes old. */
  async #checkCommand(grant: Grant, migration: string, signal: AbortSignal): Promise<void> {
    const { limits, requestClient } = this.#context
    const admitted = requestClient.request(this.to, { question: 'adopt', migration }, { timeoutMs: limits.prepareTimeoutMs, signal })
    const [{ epoch }] = await Promise.all([this.#requireOwnership(), this.#adoption?.checked, admitted])
    if (epoch !== grant.epoch) throw new DwcpError('ERR_MIGRATION_NOT_OWNER', `${grant.workload} has another epoch than its standby`)
  }

  async #waitForStart(moved: Grant, target: PreparedTarget): Promise<void> {
    if (!target.isDurable) return this.#handover.waitForStart(moved)
    try {
      await this.#handover.leaveDurable(moved)
    } catch (error) {
      // If a replica took over before the transfer, the target still waits for its grant.
      cancelTarget(this.#context, this.to, target.migration)
      throw error
    }
  }

  async #requireOwnership(): Promise<Grant> {
    const { ownership, self } = this.#context
    const grant = await ownership.current(this.#parts.workload.id)
    if (grant?.owner === self && grant.ended === undefined) return grant
    throw new DwcpError(
      'ERR_MIGRATION_NOT_OWNER',
      `${this.#parts.workload.id} does not belong to this node: ${grant?.ended ?? (grant ? `${grant.owner} owns it` : 'nobody owns it here')}`,
    )
  }

  /**
   * Sends all of the state and then transfers ownership. If the pipe fails, or the target does not have the baseline that it named,
   * everything is sent again without either.
   */
  async #sendState(grant: Grant, signal: AbortSignal): Promise<CompletedTransfer> {
    const { linkNamed, logger } = this.#context
    const { workload } = this.#parts
    const manifest = await unlessAborted(signal, this.#describe())
    const migration = crypto.randomUUID()
    const preparing = this.#prepare(grant, manifest, migration, signal)
    // The link is measured while the target prepares. If it has no session yet, the second call measures it.
    const classified = Promise.resolve(linkNamed?.(this.to)).catch(() => undefined)
    using lanes = new OutgoingLanes(this.#context, { workload, manifest, to: this.to, migration }, classified)
    const first = await Promise.race([preparing, this.#preview(lanes, { manifest, migration, prepared: preparing }, signal)])
    await linkNamed?.(this.to)
    const taken = await lanes.take(first)
    try {
      using pipe = taken && new PipeSender(this.#context, first, taken)
      return await this.#attempt(grant, first, pipe, signal)
    } catch (error) {
      const isOfPipe = taken !== undefined && PIPE_FAILURES.some((code) => isDwcpError(error, code) || isRefusal(error, code))
      if (!isOfPipe && (first.baselines.length === 0 || !isRefusal(error, 'ERR_HDE_BASELINE_MISSING'))) throw error
      const why = isOfPipe ? 'the pipe has failed' : 'the target has lost its baseline'
      logger.warn({ workload: workload.id, to: this.to, error }, `${why}; sending everything`)
      lanes[Symbol.dispose]()
      await preparing.catch(() => undefined)
      const second = await this.#prepare(grant, await this.#describe(), crypto.randomUUID(), signal)
      return await this.#attempt(grant, { ...second, baselines: [] }, undefined, signal)
    }
  }

  async #describe(): Promise<WorkloadManifest> {
    const { workload } = this.#parts
    this.#notify('preparing')
    this.#manifest = workload.describe()
    const manifest = await this.#manifest
    if (!('replica' in workload) || workload.replica === undefined || isDurable(manifest)) return manifest
    throw new TypeError(`${workload.id} is durable, so its manifest needs the entry "durable" in "requires"`)
  }

  async #prepare(grant: Grant, manifest: WorkloadManifest, migration: string, signal: AbortSignal): Promise<PreparedTarget> {
    const question = { question: this.#standby ? 'standby' : 'prepare', migration, epoch: grant.epoch, manifest } as const
    try {
      const held = await prepareTarget(this.#context, this.to, { workload: this.#parts.workload, question, signal })
      return { ...held, migration, regions: manifest.regions, isDurable: isDurable(manifest), prepared: Promise.resolve() }
    } catch (error) {
      if (question.question === 'standby' && isRefusal(error, 'ERR_MIGRATION_PROTOCOL'))
        throw new DwcpError('ERR_MIGRATION_REFUSED', `${this.to} has a version that cannot prepare a move: upgrade it`, { cause: error })
      throw error
    }
  }

  /**
   * Returns the target's early answer, so that the export can fill the lanes or make its hints while the target still prepares. If the
   * export could not begin early, it returns `prepared`.
   */
  async #preview(
    lanes: OutgoingLanes,
    {
      manifest,
      migration,
      prepared,
    }: { readonly manifest: WorkloadManifest; readonly migration: string; readonly prepared: Promise<PreparedTarget> },
    signal: AbortSignal,
  ): Promise<PreparedTarget> {
    const { workload } = this.#parts
    if (workload.timing === undefined) return prepared
    const asked = { workload, question: { question: 'preview', migration }, signal } as const
    // Older versions do not know the question.
    const [held, hasLanes] = await Promise.all([askHeldStates(this.#context, this.to, asked).catch(() => undefined), lanes.opensEarly])
    const canBegin = held !== undefined && (hasLanes || held.extensions.includes(REPLY_EXTENSION))
    return canBegin ? { ...held, migration, regions: manifest.regions, isDurable: isDurable(manifest), prepared } : prepared
  }

  async #attempt(grant: Grant, target: PreparedTarget, pipe: PipeSender | undefined, signal: AbortSignal): Promise<CompletedTransfer> {
    const { clock, closing, ownership, transport } = this.#context
    const { workload } = this.#parts
    const options = (): StateSenderOptions['options'] => {
      const { maxRounds = 30, exceedDowntime = false } = this.#parts.options
      return { downtimeMs: this.#downtimeMs, maxRounds, exceedDowntime }
    }
    const { encoder, since, mayReturn } = this.#encoderFor(target, pipe !== undefined)
    const abort = new AbortController()
    using ending = new LinkedAbort(signal, abort.signal)
    using link = new TargetLink(this.#context, this.to, () => ({ slots: this.#parts.slots, downtimeMs: this.#downtimeMs }))
    const prepared = unlessAborted(ending.signal, target.prepared)
    using replying = new LinkedAbort(ending.signal)
    using _replied = disposable(() => replying.abort())
    const replier = this.#context.replies.targetFor(this.#context, { ...target, to: this.to, workload }, replying.signal)
    const sender = new StateSender({
      prepared,
      context: this.#context,
      workload,
      encoder,
      pipe,
      get options() {
        return options()
      },
      standby: this.#standby?.rounds(() => this.#checkCommand(grant, target.migration, ending.signal), ending.signal),
      link,
      notify: (phase) => this.#notify(phase),
      signal: ending.signal,
      migration: target.migration,
      since,
      mayReturn,
      extensions: target.extensions,
      target: replier,
      sync: target.isDurable || workload.timing || pipe ? (frames) => this.#sync(target.migration, frames, ending.signal) : undefined,
      isDurable: target.isDurable,
    })
    this.#sender = sender
    const onProgress = (progress: ObjectProgress): void => {
      sender.onProgress(progress)
      if (sender.progress.ackedBytes > STARTED_BYTES) this.#parts.slots.prepared()
    }
    const receipt = prepared.then(() =>
      transport.sendObject(this.to, STATE_CHANNEL, { stream: sender.frames }, { class: 'migration', signal: abort.signal, onProgress }),
    )
    receipt.catch((error: unknown) => abort.abort(error))
    using _watch = watchForStall(this.#context, { to: this.to, migration: target.migration, workload, sender, pipe, abort, prepared })
    let sent: CompletedTransfer
    let isOffered = false
    let isMoved = false
    try {
      const state = await sender.finished
      const departure = { workload, regions: target.regions, hasLeft: this.#hasLeft.promise.then((has) => has && isMoved) }
      const held = (pipe ?? replier) && this.#context.leftBaselines.begin({ ...departure, link: pipe?.isLocal ? undefined : this.to })
      await Promise.all([ownership.targetConsents ? undefined : receipt, workload.readyToLeave])
      isOffered = true
      const moved = await this.#handover.transfer(grant, ending.signal)
      isMoved = true
      await held
      sent = { target, pipe, moved, movedMs: clock.monotonicMs(), state, wireBytes: sender.progress.wireBytes }
    } catch (error) {
      abort.abort(error)
      await sender.finished.catch(() => undefined)
      encoder.close()
      cancelTarget(this.#context, this.to, target.migration)
      // A closing node ends its workloads, except those that outlive it.
      const runsOn = !closing.aborted || ('detach' in workload && !isOffered)
      if (sender.stopped && runsOn && !isDwcpError(error, 'ERR_MIGRATION_LOST')) await workload.resume()
      throw await rejectionOf(error, receipt)
    }
    // If this throws, the workload must not be resumed: it belongs to the target now.
    encoder.close(pipe ? undefined : sent.state.digest)
    return sent
  }

  /**
   * Pages that the target still has are left out only if the encoder keeps no shadow copy of the target's memory. An encoder with a
   * baseline or for a slow link keeps one, and needs all pages.
   */
  #encoderFor(target: PreparedTarget, isPiped: boolean): Pick<StateSenderOptions, 'encoder' | 'since' | 'mayReturn'> {
    const { baselines, regions, since, knownState } = target
    const { codec } = this.#context
    const options = { workload: this.#parts.workload.id, regions, link: this.to }
    if (isPiped) {
      const encoder = codec.encoder({ ...options, regions: regions.map((region) => ({ ...region, image: false })) })
      return { encoder, since: since ?? knownState, mayReturn: this.#isFastLink(options) }
    }
    if (since !== undefined && this.#isFastLink(options)) return { encoder: codec.encoder(options), since, mayReturn: true }
    const encoder = codec.encoder({ ...options, have: baselines })
    return { encoder, since: knownState, mayReturn: encoder.onFastLink === true }
  }

  #isFastLink(options: Parameters<StateCodec['encoder']>[0]): boolean {
    const encoder = this.#context.codec.encoder(options)
    encoder.close()
    return encoder.onFastLink === true
  }

  /** This only shortens the pause, so a failure is ignored. If it matters, the target rejects the state too. */
  async #sync(migration: string, frames: number, signal: AbortSignal): Promise<void> {
    const { limits, requestClient } = this.#context
    const question = { question: 'sync', migration, frames } as const
    const timeoutMs = limits.stallTimeoutMs * (this.#parts.workload.timing?.patience ?? 1)
    await requestClient.request(this.to, question, { timeoutMs, signal }).catch(() => undefined)
  }

  #notify(phase: MigrationPhase): void {
    const isNew = phase !== this.phase
    this.phase = phase
    // The target may be away for long, and freeing the copy here takes time, so other migrations wait for neither.
    if (phase === 'settling' || phase === 'done') this.#parts.slots[Symbol.dispose]()
    if (isNew) this.#parts.onPhase(phase)
    const progress = this.#sender?.progress ?? { round: 0, rawBytes: 0, roundRawBytes: 0, wireBytes: 0, ackedBytes: 0 }
    // Who owns the workload must not depend on how well its progress can be displayed.
    callListener(
      () => this.#parts.options.onProgress?.({ phase, ...progress }),
      (error) => reportThrown(this.#context.logger, { workload: this.#parts.workload.id, error }, 'a progress callback threw'),
    )
  }
}

interface PreparedTarget extends HeldStates {
  readonly isDurable: boolean
  readonly migration: string
  readonly regions: WorkloadManifest['regions']
  /** Resolves when the target can take the state, and rejects with its refusal. */
  readonly prepared: Promise<unknown>
}

interface CompletedTransfer {
  readonly target: PreparedTarget
  readonly pipe: PipeSender | undefined
  readonly moved: Grant
  readonly movedMs: number
  readonly state: SentState
  readonly wireBytes: number
}

/** If the transport rejected the object, that is the cause: the sender only saw that its frames were no longer read. */
async function rejectionOf(error: unknown, receipt: Promise<unknown>): Promise<unknown> {
  const rejected = await receipt.then(
    () => undefined,
    (reason: unknown) => reason,
  )
  return isDwcpError(rejected) ? rejected : error
}
