import type { Read } from '../raft/ready-builder.js'
import { encodeItems } from '../wire/pbft-codec.js'
import { bytesOfRequest, type Item, type Request } from './data/message.js'
import { isPast } from './execution.js'
import type { Replica } from './replica.js'
import { OUTSTANDING, type RequestPool } from './request-pool.js'

const UNSIGNED_ITEMS_MAX = 65_536
/** About how many bytes an item takes besides a command. */
const ITEM_BYTES = 16

/** Signs this member's commands in batches, and sends them until they are executed. */
export class OwnRequests {
  readonly #replica: Replica
  readonly #pool: RequestPool
  readonly #unsigned: Item[] = []
  readonly #reads: number[] = []
  /** A read sees all that was answered before it began once a request that was signed after that is executed. */
  readonly #outstanding: { readonly request: Request; readonly reads: readonly number[] }[] = []
  /** Requests that only this member has. A primary keeps its own, because the others get them in its proposal. */
  readonly #unsent: Request[] = []
  #outstandingBytes = 0
  #sequence = 0
  #movedMs = 0

  constructor(replica: Replica, pool: RequestPool) {
    this.#replica = replica
    this.#pool = pool
  }

  /** @returns false if too many wait already. */
  add(item: Item): boolean {
    return this.#unsigned.length < UNSIGNED_ITEMS_MAX && this.#unsigned.push(item) > 0
  }

  read(id: number): boolean {
    return this.#reads.length < UNSIGNED_ITEMS_MAX && this.#reads.push(id) > 0
  }

  /** Call this only once the count of starts is on disk. Otherwise a later start could sign other requests under the same numbers. */
  sign(): void {
    const { ballot, id, isActive, nowMs, others, outbox, primary, signatures } = this.#replica
    while (this.#unsigned.length + this.#reads.length > 0 && this.#hasRoom) {
      const body = encodeItems(this.#takeItems())
      this.#sequence += 1
      const claim = { kind: 'request', view: ballot.starts, sequence: this.#sequence, digest: signatures.cryptography.hash(body) } as const
      const request = { statement: this.#replica.sign(claim), body }
      if (this.#outstanding.length === 0) this.#movedMs = nowMs
      this.#outstanding.push({ request, reads: this.#reads.splice(0) })
      this.#outstandingBytes += bytesOfRequest(request)
      this.#pool.add(request)
      this.#unsent.push(request)
    }
    if (primary !== id || !isActive) for (const request of this.#unsent.splice(0)) outbox.send(others, { kind: 'request', request })
  }

  /** Drops what was executed. @returns the reads that waited for it. */
  executed(): readonly Read[] {
    const { execution, id: self, nowMs } = this.#replica
    const cursor = execution.cursorOf(self)
    const waiting = this.#outstanding.findIndex(({ request }) => !isPast(request.statement, cursor))
    const done = this.#outstanding.splice(0, waiting < 0 ? this.#outstanding.length : waiting)
    if (done.length > 0) this.#movedMs = nowMs
    for (const { request } of done) this.#outstandingBytes -= bytesOfRequest(request)
    this.#unsent.splice(0, this.#unsent.length - this.#outstanding.length)
    // After the seal, the latest state may belong to the next epoch.
    return execution.isSealed ? [] : done.flatMap(({ reads }) => reads.map((id) => ({ id, index: execution.index })))
  }

  /** Sends the first requests again if none was executed for so long. */
  repeat(afterMs: number): void {
    const { nowMs, options, others, outbox } = this.#replica
    if (nowMs - this.#movedMs < afterMs) return
    this.#movedMs = nowMs
    let bytes = 0
    for (const { request } of this.#outstanding) {
      if (bytes > options.batchBytes) return
      bytes += bytesOfRequest(request)
      outbox.send(others, { kind: 'request', request })
    }
  }

  get #hasRoom(): boolean {
    return this.#outstanding.length < OUTSTANDING.requests && this.#outstandingBytes < OUTSTANDING.bytes
  }

  #takeItems(): readonly Item[] {
    const { batchBytes, commandsPerSignature } = this.#replica.options
    let bytes = 0
    const over = this.#unsigned.findIndex((item, at) => {
      bytes += ITEM_BYTES + (item.kind === 'command' ? item.proposal.length : 0)
      return at > 0 && (at >= commandsPerSignature || bytes > batchBytes)
    })
    return this.#unsigned.splice(0, over < 0 ? this.#unsigned.length : over)
  }
}
