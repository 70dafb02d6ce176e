import { untilAborted } from '@dwcp/base'
import { type Decoder, type Digest, DwcpError, type NodeId, type StateChunk, type WorkloadTarget } from '@dwcp/interface'
import { type IncomingParts, prepareAnswerOf } from './incoming-migration.js'
import type { MigrationContext } from './migration-context.js'
import type { PrepareAnswer } from './migration-messages.js'
import { sendReplies } from './replies.js'

interface PrefetchParts extends Omit<IncomingParts, 'isStandby' | 'pipe' | 'target'> {
  readonly name: Digest
  /** The driver's target, which is undefined if only the codec keeps a baseline. */
  readonly target: WorkloadTarget | undefined
}

/** The target's side of one prefetch. It decodes the state, which verifies each frame, and keeps it as a baseline. Nothing of it runs. */
export class IncomingPrefetch {
  readonly migration: string
  readonly from: NodeId
  /** Resolves when the prefetch is over and its target is freed. */
  readonly finished: Promise<void>
  readonly #context: MigrationContext
  readonly #parts: PrefetchParts
  readonly #abort = new AbortController()
  readonly #over = Promise.withResolvers<void>()
  /** The idle timeout runs only until the state begins to come. A prefetch gives way to all other traffic, so it may be silent for long. */
  readonly #idleTimer: Disposable
  #isReceiving = false

  constructor(context: MigrationContext, parts: PrefetchParts) {
    const { clock, limits, logger } = context
    this.#context = context
    this.#parts = parts
    this.migration = parts.migration
    this.from = parts.from
    this.#idleTimer = clock.after(limits.idleTimeoutMs, () => this.cancel(new DwcpError('ERR_MIGRATION_IDLE', `${this.from} sent nothing`)))
    this.finished = this.#over.promise
      .then(() => parts.target?.discard())
      .catch((error: unknown) => logger.error({ workload: parts.manifest.workload, error }, 'the target of a prefetch could not be freed'))
  }

  get prepareAnswer(): PrepareAnswer {
    return prepareAnswerOf(this.#context, this.#parts)
  }

  heard(): void {
    this.#idleTimer[Symbol.dispose]()
  }

  async receive(frames: AsyncIterable<Uint8Array>): Promise<void> {
    const { manifest, name, target } = this.#parts
    if (this.#isReceiving) throw new DwcpError('ERR_MIGRATION_PROTOCOL', `the state of prefetch ${this.migration} was sent twice`)
    this.#abort.signal.throwIfAborted()
    this.#isReceiving = true
    this.heard()
    const decoder = this.#context.codec.decoder({ workload: manifest.workload, regions: manifest.regions })
    // The source gives up by itself if a reply does not reach it.
    const replying = { onFailure: (error: unknown) => this.cancel(error), onReply: () => undefined, signal: this.#abort.signal }
    sendReplies(this.#context, this.#parts, replying).catch(() => undefined)
    try {
      const chunks = this.#chunks(frames, decoder)
      if (target?.store) await target.store(chunks, name)
      else for await (const _ of chunks);
      decoder.close(name)
    } catch (error) {
      decoder.close()
      throw error
    } finally {
      this.#over.resolve()
      await this.finished
    }
  }

  cancel(reason: unknown): void {
    this.heard()
    this.#abort.abort(reason)
    if (!this.#isReceiving) this.#over.resolve()
  }

  async *#chunks(frames: AsyncIterable<Uint8Array>, decoder: Decoder): AsyncGenerator<StateChunk, void, undefined> {
    let last: StateChunk | undefined
    for await (const frame of untilAborted(frames, this.#abort.signal)) for (last of await decoder.decode(frame)) yield last
    if (last?.kind !== 'final' || last.digest !== this.#parts.name)
      throw new DwcpError('ERR_MIGRATION_PROTOCOL', `prefetch ${this.migration} ended before its last frame`)
  }
}
