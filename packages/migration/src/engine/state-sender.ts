import { AsyncQueue, onAbort, withoutUndefined } from '@dwcp/base'
import { frameHeader, PIPE_PAGE_BYTES } from '@dwcp/base/moves'
import {
  type Digest,
  DwcpError,
  type Encoder,
  type EncoderStats,
  type ExportSteering,
  type ExportTarget,
  type ObjectProgress,
  type StateChunk,
  type Workload,
} from '@dwcp/interface'
import type { MigrationContext } from './migration-context.js'
import { streamHeader } from './migration-messages.js'
import type { MigrateOptions, MigrationPhase, MigrationProgress, MigrationReport, MigrationRound } from './migration-report.js'
import type { StandbyRounds } from './outgoing-standby.js'
import type { PipeSender } from './pipe-sender.js'
import { createPrecopyPolicy } from './precopy-policy.js'
import type { TargetLink } from './target-link.js'

/** What was sent, and when the workload stopped. */
export interface SentState {
  readonly digest: Digest
  readonly stoppedMs: number
  readonly throttled: MigrationReport['throttled']
  /** The time at which the last frame was queued. */
  readonly endedMs: number
  readonly rounds: readonly MigrationRound[]
  readonly rawBytes: number
  readonly encoding: EncoderStats
  readonly reusedBytes: MigrationReport['reusedBytes']
}

export interface StateSenderOptions {
  readonly context: MigrationContext
  readonly workload: Workload
  readonly encoder: Encoder
  readonly pipe?: PipeSender | undefined
  /** This is read anew after each round, since a prepared move gets its options with the command to move. */
  readonly options: Required<Pick<MigrateOptions, 'downtimeMs' | 'maxRounds' | 'exceedDowntime'>>
  readonly standby?: StandbyRounds | undefined
  readonly link: Pick<TargetLink, 'forecast' | 'requestDeadline' | 'waitToStop'>
  readonly notify: (phase: MigrationPhase) => void
  readonly signal: AbortSignal
  readonly migration: string
  /** `since`, `mayReturn`, `extensions` and `target` have the meaning that they have in `ExportControl`. */
  readonly since?: Digest | undefined
  readonly mayReturn: boolean
  readonly extensions?: readonly string[]
  readonly target?: ExportTarget | undefined
  /** Waits until the target has so many frames in place. A workload has this if it is durable, has a `timing` or uses a pipe. */
  readonly sync?: ((frames: number) => Promise<void>) | undefined
  readonly isDurable?: boolean
  /**
   * Resolves when the target has prepared. Until then it may still refuse, so only pages of the first round are sent, and no phase is
   * reported.
   */
  readonly prepared?: Promise<unknown>
}

/** A durable workload gets up to so many further rounds while more than {@link SMALL_ROUND_BYTES} are left. */
const MAX_REPEATED_ROUNDS = 8
const SMALL_ROUND_BYTES = 256 << 10
const SHORT_FRAME_BYTES = 16 << 10

/**
 * Sends the state of one workload. It takes chunks from the driver, encodes them, and queues the frames for the transport; after each
 * round the policy decides how to go on. It does not wait for the transport to read, so that an abort takes effect at once.
 */
export class StateSender {
  readonly frames: AsyncIterable<Uint8Array>
  /** Lets encoding go on while frames are being sent, and makes it wait when the transport does not keep up. */
  readonly #queue: AsyncQueue<Uint8Array>
  /** Resolves when the last frame is queued. Rejects with what ended the export. */
  readonly finished: Promise<SentState>
  /** Whether the workload has been asked to stop, or has stopped by itself. Only `resume` then lets it run on here. */
  stopped = false
  readonly #parts: StateSenderOptions
  readonly #stop = new AbortController()
  #steering: ExportSteering
  readonly #rounds: MigrationRound[] = []
  #roundStartedMs: number
  #roundRawBytes = 0
  #roundZeroBytes = 0
  /** What was queued before this round. */
  #earlierWireBytes = 0
  #rawBytes = 0
  /** The bytes of the state stream that were queued, and those that the target has read. Neither counts the pipe. */
  #queuedBytes = 0
  #ackedBytes = 0
  /** The frames that the target has not acknowledged, each with the place in the stream at which it ends. */
  readonly #lent: { readonly frame: Uint8Array; readonly endBytes: number }[] = []
  #zeroPages = 0
  #frames = 0
  #repeatedRounds = 0
  #isPrepared = false
  #decide: ReturnType<typeof createPrecopyPolicy> | undefined
  #onAcked: (() => void) | undefined

  constructor(parts: StateSenderOptions) {
    this.#parts = parts
    this.#steering = { bytesPerSecond: Number.POSITIVE_INFINITY, downtimeMs: parts.options.downtimeMs, throttleRatio: 0 }
    this.#roundStartedMs = parts.context.clock.monotonicMs()
    this.#queue = new AsyncQueue({ max: parts.context.limits.queueBytes, sizeOf: (frame) => frame.length })
    this.frames = this.#queue
    const prepared = Promise.resolve(parts.prepared).then(() => {
      this.#isPrepared = true
      if (this.#rawBytes > 0) parts.notify('copying')
    })
    // The caller aborts the signal if the target refuses.
    prepared.catch(() => undefined)
    this.finished = this.#run(prepared)
    this.finished.catch((error: unknown) => this.#queue.fail(error))
  }

  get progress(): Omit<MigrationProgress, 'phase'> {
    return {
      round: this.#rounds.length + 1,
      rawBytes: this.#rawBytes,
      roundRawBytes: this.#roundRawBytes,
      wireBytes: this.#wireBytes,
      ackedBytes: this.#ackedBytes + this.#pipedBytes,
      ...withoutUndefined({ pendingBytes: this.#parts.workload.pendingBytes }),
    }
  }

  /** Whether the target has yet to take something that was sent. */
  get isWaiting(): boolean {
    return this.#ackedBytes < this.#queuedBytes || this.#parts.pipe?.isSending === true
  }

  get #pipedBytes(): number {
    return this.#parts.pipe?.totals.wireBytes ?? 0
  }

  get #wireBytes(): number {
    return this.#queuedBytes + this.#pipedBytes
  }

  get #encoding(): EncoderStats {
    const { encoder, pipe } = this.#parts
    return pipe?.totals.with(encoder.stats()) ?? encoder.stats()
  }

  readonly onProgress = (progress: ObjectProgress): void => {
    this.#ackedBytes = progress.ackedBytes
    // The frames are freed here, since V8 would run a full garbage collection for about each 10 MB of them. A transport may keep some for
    // good.
    const acked = this.#lent.findLastIndex(({ endBytes }) => endBytes <= progress.ackedBytes) + 1
    for (const { endBytes, frame } of this.#lent.splice(0, acked))
      if (endBytes <= (progress.releasedBytes ?? 0)) this.#parts.encoder.release?.(frame)
    this.#onAcked?.()
  }

  async #run(prepared: Promise<void>): Promise<SentState> {
    const { migration, since, mayReturn, standby, workload } = this.#parts
    using _abort = onAbort(this.#parts.signal, () => {
      this.#queue.fail(this.#parts.signal.reason)
      this.#onAcked?.()
    })
    this.#parts.signal.throwIfAborted()
    await this.#push(streamHeader(migration))
    const steering = (): ExportSteering => this.#steering
    const pipe = this.#parts.pipe?.forExport((frame) => this.#pushState(frame), this.#parts.signal)
    const control = {
      get steering(): ExportSteering {
        return steering()
      },
      stop: this.#stop.signal,
      signal: this.#parts.signal,
      mayReturn,
      ...withoutUndefined({ since, extensions: this.#parts.extensions, target: this.#parts.target, pipe }),
    }
    let stoppedMs = 0
    let standstill: Workload['standstill']
    for await (const chunk of workload.export(control)) {
      if (chunk.kind === 'stopped') this.stopped = true
      if (!this.#isPrepared && chunk.kind !== 'pages' && chunk.kind !== 'opaque') await prepared
      if (chunk.kind === 'round') await this.#endRound(chunk)
      else if (chunk.kind === 'stopped') {
        if (standby) await standby.adopt()
        standstill = workload.standstill
        stoppedMs = this.#parts.context.clock.monotonicMs() - (standstill?.stoppedForMs ?? 0)
        this.#startRound()
        this.#parts.notify('stopped')
      }
      await this.#encode(chunk)
      if (chunk.kind === 'final') {
        this.#queue.end()
        const rounds = [...this.#rounds, this.#measureRound({ remainingBytes: 0, dirtyBytesPerSecond: 0 }, 0)]
        return {
          digest: chunk.digest,
          stoppedMs,
          throttled: standstill?.throttled,
          endedMs: this.#parts.context.clock.monotonicMs(),
          rounds,
          rawBytes: this.#rawBytes,
          encoding: this.#encoding,
          reusedBytes: workload.reusedBytes,
        }
      }
    }
    throw new DwcpError('ERR_MIGRATION_PROTOCOL', `the driver of ${this.#parts.workload.id} ended its export without a final chunk`)
  }

  async #encode(chunk: StateChunk): Promise<void> {
    const isPiped = chunk.kind === 'pages' && chunk.placed !== undefined
    if (!isPiped) for (const frame of await this.#parts.encoder.encode(chunk)) await this.#pushState(frame)
    if (chunk.kind !== 'pages') return
    const sentPages = chunk.pages.length - (chunk.referredPages ?? 0)
    const rawBytes = isPiped ? sentPages * PIPE_PAGE_BYTES : chunk.bytes.length
    const zeroPages = this.#encoding.pages.zero
    this.#roundRawBytes += rawBytes
    this.#rawBytes += rawBytes
    this.#roundZeroBytes += ((zeroPages - this.#zeroPages) * rawBytes) / Math.max(1, sentPages)
    this.#zeroPages = zeroPages
    if (this.#isPrepared) this.#parts.notify('copying')
  }

  #pushState(frame: Uint8Array): Promise<void> {
    this.#frames++
    return this.#push(frame)
  }

  async #push(frame: Uint8Array): Promise<void> {
    const header = frameHeader(frame)
    this.#queuedBytes += header.length + frame.length
    if (frame.length > SHORT_FRAME_BYTES) this.#lent.push({ frame, endBytes: this.#queuedBytes })
    // A short frame is joined to its header, since a further piece costs both nodes more than that copy.
    for (const piece of frame.length > SHORT_FRAME_BYTES ? [header, frame] : [Buffer.concat([header, frame])]) this.#queue.push(piece)
    await this.#queue.waitForRoom()
  }

  async #endRound(chunk: Extract<StateChunk, { kind: 'round' }>): Promise<void> {
    const { pipe, standby, workload } = this.#parts
    const scannedMs = this.#parts.context.clock.monotonicMs()
    // Bytes that are still on their way would delay the last round: the path must be empty before a stop. So would
    // pages that the target has yet to write to its disk.
    await Promise.all([this.#waitUntilAcked(), this.#parts.sync?.(this.#frames)])
    if (standby && (await standby.idle(this.#parts.context.clock.monotonicMs() - this.#roundStartedMs))) return this.#startRound()
    if (standby) await standby.adopt()
    const isWarm = standby?.isWarm() === true
    this.#decide ??= createPrecopyPolicy({
      ...withoutUndefined({ fixedPauseMs: workload.timing?.fixedPauseMs }),
      sendsWholePages: pipe !== undefined,
      isWarm,
      ...this.#parts.options,
    })
    const drainedMs = this.#parts.context.clock.monotonicMs()
    const grownBytes = (chunk.dirtyBytesPerSecond * (drainedMs - scannedMs)) / 1000
    const remainingBytes = chunk.remainingBytes + grownBytes
    const decision = this.#decide({
      remainingBytes,
      dirtyBytesPerSecond: chunk.dirtyBytesPerSecond,
      roundBytes: this.#roundRawBytes - this.#roundZeroBytes,
      roundWireBytes: this.#wireBytes - this.#earlierWireBytes,
      roundMs: drainedMs - this.#roundStartedMs,
      ...this.#parts.link.forecast(),
    })
    const round = this.#measureRound(chunk, decision.downtimeMsPredicted)
    this.#rounds.push(round)
    this.#startRound()
    if (decision.action === 'give-up')
      throw new DwcpError('ERR_MIGRATION_NOT_CONVERGING', decision.reason, { details: { workload: this.#parts.workload.id } })
    const isRepeated = decision.action === 'stop' && this.#isWorthRepeating(round, remainingBytes)
    if (isRepeated) this.#repeatedRounds++
    const isLast = decision.action === 'stop' && !isRepeated
    const hasWaited = await this.#parts.link.waitToStop(isLast, this.#parts.signal, isWarm)
    // If the workload has changed while it waited for a slot, another round sends the changes before the stop.
    if (isLast && !(hasWaited && chunk.dirtyBytesPerSecond > 0)) {
      this.#parts.signal.throwIfAborted()
      this.stopped = true
      this.#parts.link.requestDeadline((remainingBytes * round.wireBytes) / Math.max(1, round.rawBytes), decision.downtimeMsPredicted)
      this.#stop.abort()
      return
    }
    const bytesPerSecond = (round.rawBytes * 1000) / Math.max(1, round.durationMs)
    this.#steering = {
      bytesPerSecond,
      downtimeMs: this.#parts.options.downtimeMs,
      throttleRatio: decision.action === 'stop' ? 0 : decision.throttleRatio,
    }
  }

  /** Syncs take very different times, so the next round of a durable workload may leave less although the last ones did not. */
  #isWorthRepeating({ downtimeMsPredicted }: MigrationRound, remainingBytes: number): boolean {
    const { options, isDurable, workload } = this.#parts
    if (!isDurable || this.#repeatedRounds >= MAX_REPEATED_ROUNDS || this.#rounds.length >= options.maxRounds) return false
    // A guest always has a working set, so a further round would leave as much as the last.
    if (workload.timing) return false
    // A downtime that only just fits may not fit again.
    return remainingBytes > SMALL_ROUND_BYTES && 2 * downtimeMsPredicted < options.downtimeMs
  }

  #measureRound(
    { remainingBytes, dirtyBytesPerSecond }: Pick<MigrationRound, 'remainingBytes' | 'dirtyBytesPerSecond'>,
    downtimeMsPredicted: number,
  ): MigrationRound {
    return {
      rawBytes: this.#roundRawBytes,
      wireBytes: this.#wireBytes - this.#earlierWireBytes,
      durationMs: this.#parts.context.clock.monotonicMs() - this.#roundStartedMs,
      remainingBytes,
      dirtyBytesPerSecond,
      throttleRatio: this.#steering.throttleRatio,
      downtimeMsPredicted,
    }
  }

  #startRound(): void {
    this.#roundStartedMs = this.#parts.context.clock.monotonicMs()
    this.#roundRawBytes = 0
    this.#roundZeroBytes = 0
    this.#earlierWireBytes = this.#wireBytes
  }

  /**
   * Waits until the target has received everything. If the path is dead, the transport notices it and rejects the object, which aborts
   * this wait.
   */
  async #waitUntilAcked(): Promise<void> {
    while (this.#ackedBytes < this.#queuedBytes) {
      this.#parts.signal.throwIfAborted()
      await new Promise<void>((resolve) => (this.#onAcked = resolve))
    }
  }
}
