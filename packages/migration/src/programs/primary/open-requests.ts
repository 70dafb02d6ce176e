import { Deferred } from '@dwcp/base'
import { isDwcpError } from '@dwcp/interface'
import type { WasmRequestOptions } from '../driver/worker-thread.js'
import { NODE_REQUEST_BYTE } from '../module/class-module.js'
import type { WorkloadRequest } from '../worker/client-requests.js'
import type { RequestName } from '../worker/slice-input.js'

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

/** UTF-8 cannot hold half of a surrogate pair, so such a name would be another one in a replay. */
const LONE_SURROGATE = /\p{Surrogate}/u

/** Follows the requests of a durable workload from their arrival until their answers are safe. */
export class OpenRequests {
  readonly #options: OpenRequestsOptions
  readonly #inWorker = new Map<string, number>()
  readonly #unanswered = new Set<string>()
  #heldBack: Deferred | undefined
  answers = 0

  constructor(options: OpenRequestsOptions) {
    this.#options = options
  }

  /** The requests that the worker has. They are refused if it never ends its slice. */
  get inWorker(): readonly RequestName[] {
    return [...this.#inWorker]
  }

  /** Lets new requests wait, except those of the node, which bring the results that calls under way are waiting for. */
  holdBack(): void {
    this.#heldBack ??= new Deferred()
  }

  letThrough(): void {
    this.#heldBack?.resolve()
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
      if (this.#heldBack !== undefined && request.payload[0] !== NODE_REQUEST_BYTE) await this.#heldBack.promise
      const answer = await this.#carryOut(request, options)
      await this.#options.safe()
      this.answers++
      return answer
    } finally {
      this.#unanswered.delete(key)
    }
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
