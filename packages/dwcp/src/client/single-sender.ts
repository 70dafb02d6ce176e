import { DwcpError, olderMessages, type WorkloadId } from '@dwcp/interface'
import { laneName } from '@dwcp/migration/host'
import type { Result } from '../workloads/batch-types.js'
import { encodeMessage, MAX_SINGLE_BYTES, type SingleResult, WORKLOAD_CHANNEL } from '../workloads/request-messages.js'
import type { KnownNode, KnownNodes } from './known-nodes.js'
import type { NodeLink } from './node-link.js'
import type { OpenRequest, OwnSequences } from './open-request.js'

export interface SingleSenderParts {
  readonly nodes: KnownNodes
  readonly ownSequences: OwnSequences
  /** The name whose lanes the client uses, if it can open sessions under their names. It cannot where names are proved. */
  readonly laneOwner: string | undefined
}

/**
 * Sends the oldest request of a workload to nodes of former versions, which know a request by the name of its session. One that a
 * newer node may have taken on a lane needs a session under the name of that lane.
 */
export class SingleSender {
  readonly #workload: WorkloadId
  readonly #parts: SingleSenderParts
  readonly #laneLinks = new Map<KnownNode, Promise<NodeLink | undefined>>()

  constructor(workload: WorkloadId, parts: SingleSenderParts) {
    this.#workload = workload
    this.#parts = parts
  }

  /** @returns why such a node cannot be asked for this request, if it cannot. */
  send(node: KnownNode, request: OpenRequest): DwcpError | undefined {
    const { laneOwner, ownSequences } = this.#parts
    const details = { node: node.name, workload: this.#workload }
    if (request.named !== undefined) {
      const text = `${node.name} runs a former version, which cannot make the requests of a named caller count once: upgrade it`
      return new DwcpError('ERR_CORE_OLDER_NODE', text, { details })
    }
    if (request.doubts === 0) request.ownSequence ??= ownSequences.next()
    const { lane = 0, ownSequence, payload, sequence } = request
    const message = encodeMessage({ kind: 'ask', workload: this.#workload, sequence: ownSequence ?? sequence, payload })
    if (message.length > MAX_SINGLE_BYTES) {
      const fits = MAX_SINGLE_BYTES - message.length + payload.length
      const text = `a request of ${payload.length} bytes; ${node.name} runs a former version, which takes ${fits} whatever maxRequestBytes is`
      return new DwcpError('ERR_WORKLOAD_LIMIT', text, { details })
    }
    if (ownSequence !== undefined) {
      if (!node.send(message)) return undefined
    } else if (laneOwner !== undefined) void this.#sendOnLane(node, laneName(laneOwner, lane), message)
    else {
      const text = `${this.#workload} has gone to ${node.name}, which runs a former version and cannot tell whether this request was carried out`
      return new DwcpError('ERR_CORE_NO_ANSWER', text, { retryable: true, details })
    }
    request.heldBy = node.link
    request.sends++
    request.doubts++
    return undefined
  }

  /** Call this when the oldest request has ended. */
  release(): void {
    if (this.#laneLinks.size === 0) return
    for (const opening of this.#laneLinks.values()) void opening.then((link) => link?.close())
    this.#laneLinks.clear()
  }

  async #sendOnLane(node: KnownNode, name: string, message: Uint8Array): Promise<void> {
    // If the node cannot be reached, the request is repeated.
    const opening = this.#laneLinks.get(node) ?? this.#parts.nodes.linkAs(node, name).catch(() => undefined)
    this.#laneLinks.set(node, opening)
    const link = await opening
    if (this.#laneLinks.get(node) !== opening || link?.send(WORKLOAD_CHANNEL, message)) return
    this.#laneLinks.delete(node)
    await link?.close()
  }
}

/** Turns the reply of such a node into the result of `request`. Undefined if it is the reply to another one. */
export function resultOf(reply: SingleResult, { sequence, ownSequence }: OpenRequest): Result | undefined {
  if (reply.sequence !== (ownSequence ?? sequence)) return undefined
  if (reply.kind === 'answer') return { ...reply, sequence }
  if (reply.code === 'ERR_WORKLOAD_BUSY') return { kind: 'returned', sequence }
  // These versions have no field for the number.
  return { ...reply, sequence, newest: olderMessages.newestRequest(reply.message) }
}
