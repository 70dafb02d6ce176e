import { isDwcpError } from '@dwcp/interface'
import type { WasmRequestOptions } from '../../driver/worker-thread.js'
import { chainStartOf } from '../../module/call-chain.js'
import { NODE_REQUEST_BYTE } from '../../module/class-module.js'
import type { WorkloadRequest } from '../../worker/client-requests.js'
import { clientOfLane } from '../../worker/lanes.js'
import type { RequestName } from '../../worker/slice-input.js'

type Progress = Pick<WasmRequestOptions, 'onHeld'>

interface OpenRequestsOptions {
  /** Aborts when the workload stops on this node. */
  readonly ending: AbortSignal
  /** Resolves with the program's answer, which may not be safe yet. */
  ask(request: WorkloadRequest, options: Progress | undefined): Promise<Uint8Array>
  safe(): Promise<void>
  /** The error with which new requests are refused while the log cannot grow. */
  full(): unknown
}

interface HeldBack {
  readonly chainMs: number
  /** What the requests of each client wait for. */
  readonly clients: Map<string, PromiseWithResolvers<void>>
  bytes: number
}

/** Clients may go on sending until the requests that are held back have so many bytes, each with what it takes beside its payload. */
const MAX_REPORTED_BYTES = 32 << 20
const REQUEST_BYTES = 2048
/** UTF-8 cannot hold half of a surrogate pair, so such a name would be another one in a replay. */
const LONE_SURROGATE = /\p{Surrogate}/u

/** Follows the requests of a durable workload from their arrival until their answers are safe. */
export class OpenRequests {
  readonly #options: OpenRequestsOptions
  readonly #inWorker = new Map<string, number>()
  readonly #unanswered = new Set<string>()
  #heldBack: HeldBack | undefined
  answers = 0

  constructor(options: OpenRequestsOptions) {
    this.#options = options
  }

  /** The requests that the worker has. They are refused if it never ends its slice. */
  get inWorker(): readonly RequestName[] {
    return [...this.#inWorker]
  }

  /** Lets new requests wait, except those that calls under way may need: the node's, and the calls of chains that began by `chainMs`. */
  holdBack(chainMs: number): void {
    this.#heldBack = { clients: new Map(), bytes: 0, ...this.#heldBack, chainMs }
  }

  letThrough(): void {
    for (const turn of this.#heldBack?.clients.values() ?? []) turn.resolve()
    this.#heldBack = undefined
  }

  /** Remembered answers and final refusals pass the gate too, since they show what the program has done. */
  async answer(request: WorkloadRequest, options?: Progress): Promise<Uint8Array> {
    const { client, sequence } = request
    this.#options.ending.throwIfAborted()
    if (LONE_SURROGATE.test(client)) throw new RangeError('client must be well-formed Unicode')
    // A request that is repeated while it waits for the disk will be carried out, so it must not be refused.
    const key = `${sequence} ${client}`
    const full = this.#options.full()
    if (full !== undefined && !this.#unanswered.has(key)) throw full
    this.#unanswered.add(key)
    try {
      if (this.#heldBack !== undefined && request.payload[0] !== NODE_REQUEST_BYTE) await this.#turnOf(request, this.#heldBack, options)
      const answer = await this.#carryOut(request, options)
      await this.#options.safe()
      this.answers++
      return answer
    } finally {
      this.#unanswered.delete(key)
    }
  }

  #turnOf({ client, payload }: WorkloadRequest, heldBack: HeldBack, options: Progress | undefined): Promise<void> {
    const { chainMs, clients } = heldBack
    const name = clientOfLane(client)
    const turn = clients.get(name) ?? Promise.withResolvers<void>()
    const startMs = chainStartOf(payload)
    // An empty request asks for the number of shards, which a class has to know before its first call.
    if (payload.length > 0 && (startMs === undefined || startMs > chainMs)) {
      clients.set(name, turn)
      heldBack.bytes += payload.length + REQUEST_BYTES
      // A client has only so many requests open that are not held, and the call that the upgrade waits for may be behind them.
      if (heldBack.bytes <= MAX_REPORTED_BYTES) options?.onHeld?.()
    } else {
      // The requests of a client begin in their order, so its earlier ones go too.
      clients.delete(name)
      turn.resolve()
    }
    return turn.promise
  }

  async #carryOut(request: WorkloadRequest, options: Progress | undefined): Promise<Uint8Array> {
    const { client, sequence } = request
    if (!this.#inWorker.has(client)) this.#inWorker.set(client, sequence)
    try {
      return await this.#options.ask(request, options)
    } catch (error) {
      if (isDwcpError(error) && !error.retryable) await this.#options.safe()
      throw error
    } finally {
      if (this.#inWorker.get(client) === sequence) this.#inWorker.delete(client)
    }
  }
}
