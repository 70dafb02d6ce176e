import { sleep } from '@dwcp/base'
import { type Clock, isDwcpError } from '@dwcp/interface'
import { decodeFeedEvents, decodeHttpResponse, decodeResult, encodeCall, encodeFeedRead, encodeHttpRequest } from '@dwcp/program/wire'
import type { WorkloadRequestOptions } from '../client/requester.js'
import { RETRY_MS } from '../limits.js'
import type {
  FeedEntry,
  FeedOptions,
  ProgramCallOptions,
  ProgramCalls,
  ProgramRequest,
  ProgramResponse,
  ProgramTarget,
} from './program-types.js'
import type { ShardRouter } from './shard-router.js'

/** Speaks the messages of classes. Its caller has checked the arguments. */
export class ClassCalls implements ProgramCalls {
  readonly #router: ShardRouter
  readonly #clock: Clock

  constructor(router: ShardRouter, clock: Clock) {
    this.#router = router
    this.#clock = clock
  }

  async call(target: ProgramTarget, method: string, args: readonly unknown[], options: ProgramCallOptions): Promise<unknown> {
    const request = encodeCall({ object: target.object, method, args, encoding: options.encoding })
    return decodeResult(await this.#router.send(target, request, options))
  }

  async fetch(target: ProgramTarget, request: ProgramRequest, options: WorkloadRequestOptions): Promise<ProgramResponse> {
    return decodeHttpResponse(await this.#router.send(target, encodeHttpRequest({ ...request, object: target.object }), options))
  }

  async bounds(target: ProgramTarget, feed: string, options: WorkloadRequestOptions): ReturnType<ProgramCalls['bounds']> {
    // The refusal of a position that no feed reaches names both ends, and brings no events along.
    const request = encodeFeedRead({ object: target.object, feed, from: Number.MAX_SAFE_INTEGER })
    const answer = await this.#router.send(target, request, options)
    try {
      const { from } = decodeFeedEvents(answer)
      return { oldest: from, next: from }
    } catch (error) {
      if (!isDwcpError(error, 'ERR_PROGRAM_FEED_GAP')) throw error
      return { oldest: Number(error.details['oldest']), next: Number(error.details['next']) }
    }
  }

  async *follow(target: ProgramTarget, feed: string, options: FeedOptions & { readonly signal: AbortSignal }): AsyncGenerator<FeedEntry> {
    const { from = 'oldest', signal } = options
    // A position may be held for long, and so would not show in time whether the program is there.
    if (typeof from === 'number') await this.bounds(target, feed, options)
    let position = from
    // Ends when the reader stops, or with an error.
    for (;;) {
      const read = encodeFeedRead({ object: target.object, feed, from: position })
      const answer = await (typeof position === 'number' ? this.#await(target, read, signal) : this.#router.send(target, read, options))
      if (answer.length === 0) continue
      const { from: first, events } = decodeFeedEvents(answer)
      position = first
      for (const event of events) {
        signal.throwIfAborted()
        yield { position: position++, event }
      }
    }
  }

  /** Gives no bytes if the reader should ask again, as an upgrade does. Reading changes nothing, so it outlasts a program's troubles. */
  async #await(target: ProgramTarget, read: Uint8Array, signal: AbortSignal): Promise<Uint8Array> {
    try {
      return await this.#router.send(target, read, { signal, timeoutMs: Infinity })
    } catch (error) {
      if (!isDwcpError(error) || !(error.retryable || error.code.startsWith('ERR_WORKLOAD_'))) throw error
      await sleep(this.#clock, RETRY_MS, signal)
      return new Uint8Array(0)
    }
  }
}
