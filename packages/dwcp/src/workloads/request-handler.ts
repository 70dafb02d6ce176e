import { channel } from 'node:diagnostics_channel'
import { messageOf } from '@dwcp/base'
import { isDwcpError, type Principal, type WorkloadId } from '@dwcp/interface'
import { laneName } from '@dwcp/wasm/host'
import { namedLaneOwner } from './batch-messages.js'
import { MAX_PAYLOAD_BYTES } from './batch-stream.js'
import type { Call, Calls, Outcome, Refusal, RequestLabels } from './batch-types.js'
import type { Caller } from './caller.js'
import { type Answering, HeldCalls, type Waiter } from './held-calls.js'
import type { NodeCounter } from './node-counts.js'
import type { ProgramErrors } from './program-errors.js'
import { handOver } from './shard-count.js'
import type { Whereabouts } from './whereabouts.js'

export interface RequestHandlerParts {
  readonly find: (workload: WorkloadId) => Answering | undefined
  /** Throws if the client may not send requests. */
  readonly authorize: (from: Principal) => void
  readonly counter: NodeCounter
  readonly errors: ProgramErrors
}

/** What the diagnostics channel `dwcp:request` gets each time that a node hands a request to a workload. */
export interface RequestEvent extends RequestLabels {
  readonly workload: WorkloadId
  readonly caller: Principal
  readonly lengthBytes: number
}

/** A client with more unread results gets its requests back until it has read them. */
const MAX_BACKLOG_BYTES = 64 << 20
/** How many repetitions of one held request wait for its answer. */
const MAX_WAITERS = 1024
const requests = channel('dwcp:request')

/** Hands the requests of clients to the workloads of this node, and sends back what becomes of each. */
export class RequestHandler {
  readonly #parts: RequestHandlerParts
  readonly #whereabouts: Whereabouts
  readonly #held = new HeldCalls()

  constructor(parts: RequestHandlerParts, whereabouts: Whereabouts) {
    this.#parts = parts
    this.#whereabouts = whereabouts
  }

  take(caller: Caller, batch: Calls): void {
    const { workload, calls } = batch
    const refusal = this.refusalOf(caller)
    if (refusal !== undefined) {
      for (const { sequence } of calls) caller.addResult(workload, { kind: 'refused', sequence, ...refusal })
      return
    }
    const local = this.#parts.find(workload)
    // The state of a workload that is on its way has its last answers to this client. The requests are handled as soon as it runs.
    const arriving = local === undefined ? this.#whereabouts.arrival(workload) : undefined
    if (arriving !== undefined) return void arriving.then(() => this.take(caller, batch))
    const owner = caller.laneOwner(batch.instance)
    for (const call of calls) {
      const { sequence } = call
      if (local === undefined)
        caller.addResult(workload, { kind: 'returned', sequence }, () => void this.#whereabouts.sendOn(caller, workload, sequence))
      else if (caller.stream.backlogBytes > MAX_BACKLOG_BYTES) caller.addResult(workload, { kind: 'returned', sequence })
      else void this.#carryOut(caller, { workload, local, owner }, call)
    }
  }

  /** Why this client is not served, if it is not. */
  refusalOf({ isOwn, peer }: Caller): Refusal | undefined {
    try {
      if (!isOwn) this.#parts.authorize(peer)
      return undefined
    } catch (error) {
      return refusalFor(error)
    }
  }

  async #carryOut(
    caller: Caller,
    { workload, local, owner }: { readonly workload: WorkloadId; readonly local: Answering; readonly owner: string },
    { sequence, lane, order, isRepeated, payload, tenant, traceparent, named }: Call,
  ): Promise<void> {
    const client = laneName(named ? namedLaneOwner(named.name) : owner, lane)
    const request =
      order > 0
        ? { client, sequence: named?.sequence ?? sequence, isRepeated, payload, after: order }
        : { client, sequence: named?.sequence ?? sequence, isRepeated, payload }
    const earlier = this.#held.waitersOf(local, client, request.sequence)
    if (earlier !== undefined) {
      earlier.push({ caller, sequence })
      // The node cannot tell which calls a client has given up. One that has not is sent again.
      this.#interrupt(earlier.splice(0, earlier.length - MAX_WAITERS), workload, local)
      return caller.addResult(workload, { kind: 'held', sequence })
    }
    publish({ workload, caller: caller.peer, lengthBytes: payload.length, tenant, traceparent })
    const { counter, errors } = this.#parts
    const begun = counter.beginRequest(local, payload)
    const waiters = [{ caller, sequence }]
    const onHeld = (): void => {
      this.#held.add(local, client, { sequence: request.sequence, waiters })
      caller.addResult(workload, { kind: 'held', sequence })
    }
    try {
      const answer = await handOver(local, request, { onHeld })
      counter.endRequest(begun, answer.length > MAX_PAYLOAD_BYTES, errors.note(workload, local, answer), answer)
      if (answer.length <= MAX_PAYLOAD_BYTES) tell(waiters, workload, { kind: 'answer', payload: answer })
      else tell(waiters, workload, { kind: 'refused', ...tooLong(answer) })
    } catch (error) {
      if (isDwcpError(error, 'ERR_WORKLOAD_BUSY')) return tell(waiters, workload, { kind: 'returned' })
      if (hasStopped(error)) return this.#interrupt(waiters, workload, local)
      if (!isDwcpError(error, 'ERR_CORE_STOPPED')) counter.endRequest(begun, true)
      tell(waiters, workload, { kind: 'refused', ...refusalFor(error) })
    } finally {
      counter.meters.withdraw(begun)
      this.#held.delete(local, client, waiters)
    }
  }

  #interrupt(waiters: readonly Waiter[], workload: WorkloadId, local: Answering): void {
    for (const { caller, sequence } of waiters) {
      caller.addResult(workload, { kind: 'interrupted', sequence }, () => {
        if (this.#parts.find(workload) === local) this.#whereabouts.letWait(caller, workload, sequence)
        else void this.#whereabouts.locate(caller, workload, sequence)
      })
    }
  }
}

function tell(waiters: readonly Waiter[], workload: WorkloadId, outcome: Outcome): void {
  for (const { caller, sequence } of waiters) caller.addResult(workload, { sequence, ...outcome })
}

function publish(event: RequestEvent): void {
  if (requests.hasSubscribers) requests.publish(event)
}

const hasStopped = (error: unknown): boolean => isDwcpError(error, 'ERR_WORKLOAD_MOVED') || isDwcpError(error, 'ERR_WORKLOAD_STOPPED')

function refusalFor(error: unknown): Refusal {
  const message = messageOf(error).slice(0, 4096)
  return { code: isDwcpError(error) ? error.code : 'ERR_WORKLOAD_FAILED', message }
}

function tooLong({ length }: Uint8Array): Refusal {
  const message = `the request was carried out, but its answer has ${length} bytes and a client takes ${MAX_PAYLOAD_BYTES}; keep maxReplyBytes below that`
  return { code: 'ERR_WORKLOAD_LIMIT', message }
}
