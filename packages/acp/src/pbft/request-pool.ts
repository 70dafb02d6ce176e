import type { MemberId } from '../raft/quorum.js'
import { type Batch, bytesOfRequest, type Request, type Statement } from './data/message.js'
import { type Cursor, follows, isPast } from './execution.js'
import type { Replica } from './replica.js'

export interface Pending {
  readonly request: Request
  readonly arrivedMs: number
  /** When this member first sent it to the primary of this view. Only from then on is the primary to blame for it. */
  forwardedMs?: number | undefined
}

/** The requests of one start of one member. */
interface Queue {
  starts: number
  readonly pending: Map<number, Pending>
  bytes: number
  /** The last request that a batch of this view has. */
  proposed: Cursor
  /** The last request that was executed. */
  executed: Cursor
  /** When `proposed` last moved, and when the next request began to wait for its execution. */
  proposedMs: number
  waitingMs: number
}

/** What an author may have outstanding. Others keep twice as much, because they may lag behind it. */
export const OUTSTANDING = { requests: 256, bytes: 4_194_304 } as const

/** What a message needs besides its request, with the driver's envelope. */
const ENVELOPE_BYTES = 2048

/** The signed requests that are not executed yet. */
export class RequestPool {
  readonly #replica: Replica
  readonly #queues = new Map<MemberId, Queue>()
  /** The author whose turn it is to come first in a batch. */
  #turn = 0

  constructor(replica: Replica) {
    this.#replica = replica
    for (const member of replica.members) {
      const proposed = replica.execution.cursorOf(member)
      this.#queues.set(member, {
        starts: proposed.view,
        pending: new Map(),
        bytes: 0,
        proposed,
        executed: proposed,
        proposedMs: 0,
        waitingMs: 0,
      })
    }
  }

  has({ digest, sequence, signer, view }: Statement): boolean {
    const known = this.#queues.get(signer)?.pending.get(sequence)?.request.statement
    return known?.view === view && known.digest === digest
  }

  /** The next request to propose or execute always has room. Otherwise a liar could fill the primary's queue, and have it blamed. */
  wants({ body, statement }: Request): boolean {
    if (body.length + ENVELOPE_BYTES > this.#replica.options.messageBytes) return false
    const queue = this.#queues.get(statement.signer)
    if (queue === undefined || this.has(statement) || isPast(statement, queue.executed)) return false
    if (statement.view !== queue.starts) return statement.view > queue.starts && statement.sequence === 1
    const hasRoom = queue.pending.size < 2 * OUTSTANDING.requests && queue.bytes < 2 * OUTSTANDING.bytes
    return hasRoom || follows(statement, queue.proposed) || follows(statement, queue.executed)
  }

  add(request: Request): void {
    const { statement } = request
    const { nowMs } = this.#replica
    const queue = this.#queues.get(statement.signer)
    if (queue === undefined || !this.wants(request) || !this.#replica.options.admits(request)) return
    if (statement.view > queue.starts) restart(queue, statement.view)
    const known = queue.pending.get(statement.sequence)
    if (known) return this.#replica.compare([known.request.statement, statement])
    if (follows(statement, queue.executed)) queue.waitingMs = nowMs
    queue.pending.set(statement.sequence, { request, arrivedMs: nowMs })
    queue.bytes += bytesOfRequest(request)
  }

  /** Takes requests for a batch, one of each author in turn. */
  take(mostBytes: number): readonly Request[] {
    const queues = [...this.#queues.values()]
    const taken: Request[] = []
    this.#turn += 1
    for (let at = this.#turn, bytes = 0, idle = 0; idle < queues.length; at += 1) {
      const queue = queues[at % queues.length]
      const request = queue && after(queue, queue.proposed)?.request
      idle = request ? 0 : idle + 1
      if (!queue || !request) continue
      bytes += bytesOfRequest(request)
      if (bytes > mostBytes && taken.length > 0) break
      taken.push(request)
      queue.proposed = request.statement
    }
    return taken
  }

  /** Notes what the primary has proposed. */
  proposed({ requests }: Batch): void {
    for (const { statement } of requests) {
      const queue = this.#queues.get(statement.signer)
      if (queue === undefined || !follows(statement, queue.proposed)) continue
      queue.proposed = statement
      queue.proposedMs = this.#replica.nowMs
    }
  }

  /** Drops what was executed. */
  executed(): void {
    const { execution, nowMs } = this.#replica
    for (const [member, queue] of this.#queues) {
      const cursor = execution.cursorOf(member)
      if (isPast(cursor, queue.executed)) continue
      // The next request begins to wait now, also if this member has never had the one before it.
      queue.executed = cursor
      queue.waitingMs = nowMs
      if (cursor.view > queue.starts) restart(queue, cursor.view)
      if (isPast(queue.proposed, cursor)) queue.proposed = cursor
      for (const [sequence, { request }] of queue.pending) {
        if (!isPast(request.statement, cursor)) continue
        queue.pending.delete(sequence)
        queue.bytes -= bytesOfRequest(request)
      }
    }
  }

  /** A new primary proposes everything again, and has its full time for that. */
  beginView(): void {
    for (const queue of this.#queues.values()) {
      queue.proposed = queue.executed
      queue.waitingMs = this.#replica.nowMs
      for (const pending of queue.pending.values()) pending.forwardedMs = undefined
      // The author may have lost a right since. No primary could get such a request decided, and each would be blamed for that.
      if (![...queue.pending.values()].every(({ request }) => this.#replica.options.admits(request))) restart(queue, queue.starts)
    }
  }

  /** The next request of each author that no batch has yet, with the time at which the one before got into a batch. */
  unproposed(): readonly { readonly pending: Pending; readonly proposedMs: number }[] {
    return [...this.#queues.values()].flatMap((queue) => {
      const pending = after(queue, queue.proposed)
      return pending ? [{ pending, proposedMs: queue.proposedMs }] : []
    })
  }

  /** How long the request has waited that could be executed next and has waited longest. */
  get longestWaitMs(): number {
    let longestMs = 0
    for (const queue of this.#queues.values())
      if (after(queue, queue.executed)) longestMs = Math.max(longestMs, this.#replica.nowMs - queue.waitingMs)
    return longestMs
  }
}

function after({ pending, starts }: Queue, last: Cursor): Pending | undefined {
  return starts < last.view ? undefined : pending.get(starts === last.view ? last.sequence + 1 : 1)
}

function restart(queue: Queue, starts: number): void {
  queue.starts = starts
  queue.pending.clear()
  queue.bytes = 0
}
