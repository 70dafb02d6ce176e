import { afterPromises, type ByteWriter } from '@dwcp/base'
import type { Clock, Principal, WorkloadId } from '@dwcp/interface'
import { beginResults, laneOwner, RESULTS_CHANNEL, withMark, writeResult } from './batch-messages.js'
import { BATCH_BYTES, BatchStream } from './batch-stream.js'
import type { Result } from './batch-types.js'
import { encodeMessage, type NodeReply, WORKLOAD_CHANNEL } from './request-messages.js'

/** The way back to a client. */
export interface CallerLink {
  readonly peer: Principal
  /** Set for the node's own client, which needs no right. */
  readonly isOwn?: true
  send(channel: string, message: Uint8Array): boolean
  isOpen(): boolean
}

/** A client, as the node sees it. The results of one turn of the event loop go to it together. */
export class Caller {
  readonly peer: Principal
  readonly isOwn: boolean
  readonly stream: BatchStream
  readonly #link: CallerLink
  readonly #markOf: (workload: WorkloadId) => string | undefined
  readonly #results = new Map<WorkloadId, ByteWriter>()
  /** What to do about a workload once the results have been sent. */
  readonly #afterResults = new Map<WorkloadId, () => void>()
  #owner = { instance: ' ', name: '' }

  constructor(link: CallerLink, clock: Clock, markOf: (workload: WorkloadId) => string | undefined) {
    this.#markOf = markOf
    this.peer = link.peer
    this.isOwn = link.isOwn ?? false
    this.#link = link
    this.stream = new BatchStream({ send: (message) => link.send(RESULTS_CHANNEL, message), isOpen: () => link.isOpen() }, clock)
  }

  get isOpen(): boolean {
    return this.#link.isOpen()
  }

  laneOwner(instance: string): string {
    if (this.#owner.instance !== instance) this.#owner = { instance, name: laneOwner(this.peer.nodeId, instance) }
    return this.#owner.name
  }

  reply(message: NodeReply): void {
    this.#link.send(WORKLOAD_CHANNEL, encodeMessage(message))
  }

  /** @param afterwards - Runs once for all results of this turn. */
  addResult(workload: WorkloadId, result: Result, afterwards?: () => void): void {
    if (this.#results.size === 0) afterPromises(this.#flush)
    let batch = this.#results.get(workload)
    if (batch !== undefined && batch.length >= BATCH_BYTES) {
      this.#send(workload, batch)
      batch = undefined
    }
    if (batch === undefined) this.#results.set(workload, (batch = beginResults(workload)))
    writeResult(batch, result)
    if (afterwards !== undefined) this.#afterResults.set(workload, afterwards)
  }

  #send(workload: WorkloadId, batch: ByteWriter): void {
    this.stream.send(withMark(batch, this.#markOf(workload)).finishPooled())
  }

  readonly #flush = (): void => {
    for (const [workload, batch] of this.#results) this.#send(workload, batch)
    this.#results.clear()
    if (this.#afterResults.size === 0) return
    for (const afterwards of this.#afterResults.values()) afterwards()
    this.#afterResults.clear()
  }
}
