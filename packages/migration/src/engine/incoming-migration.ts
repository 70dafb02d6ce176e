import { disposable, messageOf, Notifier, unlessAborted, untilAborted, untilAnswered } from '@dwcp/base'
import { decodePipeRun, PIPE_EXTENSION, readFrames } from '@dwcp/base/moves'
import {
  type Decoder,
  type Digest,
  DwcpError,
  encodeEnding,
  type Grant,
  type IncomingObject,
  isDwcpError,
  type NodeId,
  type StateChunk,
  type Workload,
  type WorkloadManifest,
  type WorkloadTarget,
} from '@dwcp/interface/internal'
import { releaseBody } from '@dwcp/native-rdma/internal/memory'
import { type MigrationContext, SETTLE_RETRY_MS } from './migration-context.js'
import { isDurable, type Outcome, type PrepareAnswer } from './migration-messages.js'
import type { PipeReceiver } from './pipe-receiver.js'
import { REPLY_EXTENSION, sendReplies } from './replies.js'

/** A workload that has begun to run on this node. */
export interface IncomingWorkload {
  readonly workload: Workload
  readonly grant: Grant
  readonly from: NodeId
}

/** Receives a durable workload, and has it on the disk when `import` resolves. */
export interface DurableArrivalTarget extends WorkloadTarget {
  /** Cancels the migration, unless this node owns the workload already. */
  readonly abandoned?: AbortSignal
  /**
   * Takes the place of `start`, and is called as soon as this node owns the workload. A durable workload is never taken back, so it may run
   * while its grant is activated. Nothing that it says goes out before `activation` has resolved.
   */
  readonly startEarly?: (grant: Grant, activation: Promise<unknown>) => Promise<Workload>
}

/** What the target has prepared for a migration. */
export interface IncomingParts {
  readonly migration: string
  readonly from: NodeId
  readonly manifest: WorkloadManifest
  readonly target: DurableArrivalTarget
  /** The target's end of the pipe, which the migration disposes of. */
  readonly pipe?: PipeReceiver | undefined
  readonly isStandby?: boolean
}

/**
 * The target's side of one migration: it prepares, receives the state, and then gets the right to run the workload. Until this node
 * owns the workload, every failure leaves nothing of it here.
 */
export class IncomingMigration {
  readonly migration: string
  readonly from: NodeId
  readonly workload: string
  /** Settles when the workload runs here, or when this migration can no longer start it. */
  readonly outcome: Promise<Outcome>
  /** Settles together with `outcome`. */
  readonly finished: Promise<void>
  readonly manifest: WorkloadManifest
  /** Whether the source has yet to get the command to move. A standby never receives a whole state, and so it can never run. */
  isStandby: boolean
  readonly #context: MigrationContext
  readonly #target: DurableArrivalTarget
  readonly #pipe: PipeReceiver | undefined
  readonly #abort = new AbortController()
  readonly #verified = Promise.withResolvers<boolean>()
  readonly #progress = new Notifier()
  #takenFrames = 0
  /** How many chunks and syncs wait for the driver. */
  #driverCalls = 0
  #isOver = false
  #receiving = false
  #granted = false
  #lastHeardMs: number
  #idleTimer: Disposable

  constructor(context: MigrationContext, parts: IncomingParts, epoch: number, onIncoming: (incoming: IncomingWorkload) => Promise<void>) {
    this.#context = context
    this.migration = parts.migration
    this.from = parts.from
    this.workload = parts.manifest.workload
    this.manifest = parts.manifest
    this.isStandby = parts.isStandby === true
    this.#target = parts.target
    this.#pipe = parts.pipe
    this.#lastHeardMs = context.clock.monotonicMs()
    this.#idleTimer = this.#expireWhenIdle(context.limits.idleTimeoutMs)
    this.outcome = this.#start(epoch, onIncoming)
    this.finished = this.outcome.then(() => undefined)
  }

  get prepareAnswer(): PrepareAnswer {
    return prepareAnswerOf(this.#context, { manifest: this.manifest, target: this.#target, pipe: this.#pipe })
  }

  get takenFrames(): number {
    return this.#takenFrames
  }

  /** Restarts the idle timeout, since something came from the source. */
  heard(): void {
    this.#lastHeardMs = this.#context.clock.monotonicMs()
  }

  /** Receives the state. Resolves when all of it is here and verified. */
  async receive(frames: AsyncIterable<Uint8Array>): Promise<void> {
    if (this.#receiving) throw new DwcpError('ERR_MIGRATION_PROTOCOL', `the state of migration ${this.migration} was sent twice`)
    this.#receiving = true
    const decoder = this.#context.codec.decoder({ workload: this.workload, regions: this.manifest.regions })
    // The source gives up by itself if a reply does not reach it.
    const replying = { onFailure: (error: unknown) => this.cancel(error), onReply: () => this.heard(), signal: this.#abort.signal }
    sendReplies(this.#context, { from: this.from, migration: this.migration, target: this.#target }, replying).catch(() => undefined)
    try {
      const expected: Digest[] = []
      const found = await this.#target.import(this.#chunks(frames, decoder, expected))
      if (expected.length !== 1 || expected[0] !== found) {
        throw new DwcpError(
          'ERR_MIGRATION_DIGEST',
          `the state of ${this.workload} arrived as ${found}, its source has ${expected[0] ?? 'named none'}; nothing of it is run`,
        )
      }
      decoder.close(this.#pipe?.isUsed ? undefined : found)
      this.heard()
      this.#verified.resolve(true)
    } catch (error) {
      decoder.close()
      this.cancel(error)
      throw error
    }
  }

  /** Resolves when the target has taken so many frames and has synced them, or when no more will come. A lasting failure cancels. */
  async sync(frames: number): Promise<void> {
    while (this.#takenFrames < frames && !this.#isOver) await this.#progress.wait()
    try {
      using _call = this.#callDriver()
      if (!this.#isOver) await this.#target.sync?.()
    } catch (error) {
      if (!isDwcpError(error) || error.retryable) throw error
      // A source goes on after any answer to `sync`, so the rejection of its state must reach it first.
      this.cancel(error)
      await this.finished
      throw error
    }
  }

  /** Cancels the migration. This has no effect once this node owns the workload. */
  cancel(reason: unknown): void {
    if (!this.#granted) this.#abort.abort(reason)
  }

  async *#chunks(frames: AsyncIterable<Uint8Array>, decoder: Decoder, expected: Digest[]): AsyncGenerator<StateChunk, void, undefined> {
    const target = this.#target
    const place = decoder.place?.bind(decoder)
    const memoryOf = target.memory?.bind(target)
    const read = (target.borrowsPages && decoder.view?.bind(decoder)) || decoder.decode.bind(decoder)
    const decode = place && memoryOf ? (frame: Uint8Array) => place(frame, memoryOf) : read
    const { signal } = this.#abort
    const pipe = this.#pipe
    for await (const frame of untilAborted(frames, signal)) {
      const run = pipe && decodePipeRun(frame)
      const chunks = run ? [await pipe.receive(run, { manifest: this.manifest, target }, signal)] : await decode(frame)
      for (const chunk of chunks) {
        if (this.isStandby && (chunk.kind === 'stopped' || chunk.kind === 'final'))
          throw new DwcpError('ERR_MIGRATION_PROTOCOL', `the last round of ${this.workload} comes before its standby was adopted`)
        if (chunk.kind === 'final') expected.push(chunk.digest)
        using _call = this.#callDriver()
        yield chunk
      }
      // The buffers are freed here, since V8 would run a full garbage collection for each 64 MiB of them.
      const borrowed = target.borrowsPages ? chunks.flatMap((chunk) => (chunk.kind === 'pages' ? [chunk.bytes, frame] : [])) : []
      for (const bytes of borrowed) if (bytes.length > 0) releaseBody(bytes)
      this.#takenFrames++
      this.heard()
      this.#progress.notify()
    }
  }

  async #start(epoch: number, onIncoming: (incoming: IncomingWorkload) => Promise<void>): Promise<Outcome> {
    const { ownership } = this.#context
    const { workload, from } = this
    let active: Grant
    let activation: Promise<Grant>
    try {
      const { signal } = this.#abort
      const consent = (): Promise<boolean> => unlessAborted(signal, this.#verified.promise)
      const grant = await ownership.awaitGrant(workload, { from, afterEpoch: epoch, consent, signal })
      this.#granted = true
      if (!(await this.#verified.promise))
        throw new DwcpError('ERR_MIGRATION_PROTOCOL', `${workload} was granted before its state was verified`)
      activation = this.#activate(grant)
      // `startEarly` awaits the activation, unless it fails before that.
      activation.catch(() => undefined)
      active = this.#target.startEarly ? { ...grant, active: true } : await activation
    } catch (error) {
      return await this.#discard(error)
    } finally {
      this.#verified.resolve(false)
      this.#isOver = true
      this.#progress.notify()
      this.#idleTimer[Symbol.dispose]()
      this.#pipe?.[Symbol.dispose]()
    }
    return this.#run(active, activation, onIncoming)
  }

  async #discard(error: unknown): Promise<Outcome> {
    const { closing, logger } = this.#context
    const { workload, from } = this
    if (this.isStandby) logger.info({ workload, from, reason: reasonOf(error) }, 'a standby on this node has ended')
    else logger.warn({ workload, from, error }, 'the incoming migration failed: the workload does not start on this node')
    const mayOwn = this.#granted && closing.aborted
    const freed = mayOwn && this.#target.detach ? this.#target.detach() : this.#target.discard()
    await freed.catch((cause: unknown) => logger.error({ workload, cause }, 'the received state could not be freed'))
    return { outcome: 'not-started', reason: reasonOf(error) }
  }

  /**
   * Repeats the activation until its outcome is known. The state here may be the only copy, and no other node starts the workload in
   * the meantime.
   */
  #activate(grant: Grant): Promise<Grant> {
    const { clock, closing, logger, ownership } = this.#context
    const message = 'it is not known yet whether an incoming workload may start on this node; asking again'
    const warn = (error: unknown): void => logger.warn({ workload: this.workload, from: this.from, error }, message)
    return untilAnswered(() => ownership.activate(grant), { clock, pauseMs: SETTLE_RETRY_MS, signal: closing, onRetry: warn })
  }

  /**
   * Starts the workload. After the activation no other node can run it, so a failure ends it here. That end is recorded before the
   * source gets its answer. A durable workload does not end, since it can go on from the disk.
   */
  async #run(active: Grant, activation: Promise<Grant>, onIncoming: (incoming: IncomingWorkload) => Promise<void>): Promise<Outcome> {
    const { ownership, logger } = this.#context
    let workload: Workload | undefined
    try {
      workload = await (this.#target.startEarly?.(active, activation) ?? this.#target.start(active))
      if (this.#pipe?.isUsed) this.#context.pipedFrom.set(workload, this.from)
      await onIncoming({ workload, grant: active, from: this.from })
      return { outcome: 'running' }
    } catch (error) {
      if (isDurable(this.manifest)) {
        await workload?.release(active)
        return this.#discard(error)
      }
      const reason = reasonOf(error)
      logger.error(
        { workload: this.workload, from: this.from, error },
        'this node took a workload over and could not start it: the workload is lost',
      )
      const freed = await Promise.allSettled([
        workload ? workload.release(active) : this.#target.discard(),
        ownership.end(active, encodeEnding('not-started', reason)),
      ])
      for (const each of freed)
        if (each.status === 'rejected')
          logger.error(
            { workload: this.workload, cause: each.reason },
            'the lost workload could not be freed, or its end could not be recorded',
          )
      return { outcome: 'lost', reason }
    }
  }

  #callDriver(): Disposable {
    this.#driverCalls++
    return disposable(() => void this.#driverCalls--)
  }

  #expireWhenIdle(delayMs: number): Disposable {
    const { clock, limits, self } = this.#context
    return clock.after(delayMs, () => {
      const leftMs = this.#lastHeardMs + limits.idleTimeoutMs - clock.monotonicMs()
      if (leftMs > 0) {
        this.#idleTimer = this.#expireWhenIdle(leftMs)
        return
      }
      const what =
        this.#driverCalls > 0
          ? `${self} has been unable to take ${this.workload} for ${limits.idleTimeoutMs} ms, since its disk or the process that receives it hangs`
          : `${this.from} has sent nothing of ${this.workload} for ${limits.idleTimeoutMs} ms`
      this.cancel(new DwcpError('ERR_MIGRATION_IDLE', `${what}; the incoming migration is cancelled`))
    })
  }
}

/** Lists what this node has of a workload already, and the extensions of its driver and its engine. */
export function prepareAnswerOf(
  { codec }: MigrationContext,
  { manifest, pipe, target }: Pick<IncomingParts, 'manifest' | 'pipe'> & { readonly target: WorkloadTarget | undefined },
): PrepareAnswer {
  const own = [...(pipe && target?.sink ? [PIPE_EXTENSION] : []), ...(target?.replies ? [REPLY_EXTENSION] : [])]
  return { baselines: codec.baselines(manifest.workload), keptState: target?.former, extensions: [...(target?.extensions ?? []), ...own] }
}

function reasonOf(error: unknown): string {
  return messageOf(error).slice(0, 4096)
}

/** The longest first frame, which holds the name of the migration. */
const MAX_HEADER_BYTES = 256

/** The migration or the prefetch that reads a state stream. */
export type StateReceiver = Pick<IncomingMigration, 'heard' | 'receive'>

/** Passes an incoming state stream to the migration that its first frame names. */
export async function openStateStream(
  object: IncomingObject,
  maxFrameBytes: number,
  find: (migration: string) => StateReceiver,
): Promise<void> {
  const found: StateReceiver[] = []
  const pieces = withCallback(object.stream, () => found[0]?.heard())
  const frames = readFrames(pieces, maxFrameBytes, MAX_HEADER_BYTES, releaseBody)
  const first = await frames.next()
  if (first.done) throw new DwcpError('ERR_MIGRATION_PROTOCOL', 'the state stream ended before its header')
  const migration = find(new TextDecoder().decode(first.value))
  found.push(migration)
  await migration.receive(frames)
}

/** A reader that fails does not close the stream, since the source would then hear only that, and not the failure. */
async function* withCallback(stream: AsyncIterable<Uint8Array>, onPiece: () => void): AsyncGenerator<Uint8Array, void, undefined> {
  const pieces = stream[Symbol.asyncIterator]()
  for (let next = await pieces.next(); !next.done; next = await pieces.next()) {
    onPiece()
    yield next.value
  }
}
