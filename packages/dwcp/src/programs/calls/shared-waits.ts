import { randomUUID } from 'node:crypto'
import { setImmediate } from 'node:timers'
import { unlessAborted } from '@dwcp/base'
import { type FeedWait, isDwcpError, type WorkloadId } from '@dwcp/interface'
import { decodeFeedWaits, encodeFeedWaits } from '@dwcp/program/internal/wire'
import type { ProgramTarget } from './program-types.js'
import type { ShardRouter } from './shard-router.js'

/** No events tell a reader to ask again, and nothing tells it to ask alone. */
type Outcome = readonly unknown[] | undefined

interface Reader {
  readonly resolve: (outcome: Outcome) => void
  readonly reject: (error: unknown) => void
}

/** The readers that wait at one shard. */
interface Shard {
  readonly name: WorkloadId
  readonly id: string
  /** Any object of the shard. */
  readonly target: ProgramTarget
  readonly readers: Map<number, Reader>
  readonly unsent: Map<number, FeedWait>
  readonly over: AbortController
  openRequests: number
  isDue: boolean
}

/** A request has at most 1 MiB, and a character takes at most six bytes. */
const MAX_REQUEST_LENGTH = 100_000
const READ_LENGTH = 16

/** Lets all readers of feeds wait with one request for each shard, so that they leave a workload's requests to its calls. */
export class SharedWaits {
  readonly #shards = new Map<WorkloadId, Shard>()
  readonly #router
  #lastRead = 0

  constructor(router: Pick<ShardRouter, 'send' | 'knownShardOf'>) {
    this.#router = router
  }

  /** Gives the events from that position on. @throws the errors of requests */
  async wait(target: ProgramTarget, { feed, from }: { feed: string; from: number }, signal: AbortSignal): Promise<Outcome> {
    signal.throwIfAborted()
    const name = this.#router.knownShardOf(target)
    const shard: Shard = this.#shards.get(name) ?? {
      name,
      target,
      id: randomUUID(),
      readers: new Map(),
      unsent: new Map(),
      over: new AbortController(),
      openRequests: 0,
      isDue: false,
    }
    this.#shards.set(name, shard)
    const read = ++this.#lastRead
    shard.unsent.set(read, [read, target.object ?? '', feed, from])
    this.#sendSoon(shard)
    try {
      return await unlessAborted(signal, new Promise<Outcome>((resolve, reject) => shard.readers.set(read, { resolve, reject })))
    } finally {
      shard.readers.delete(read)
      shard.unsent.delete(read)
      if (shard.readers.size === 0) this.#end(shard)
    }
  }

  /** The reads of one turn of the loop go together. */
  #sendSoon(shard: Shard): void {
    if (shard.isDue) return
    shard.isDue = true
    setImmediate(() => {
      shard.isDue = false
      while (!shard.over.signal.aborted && (shard.unsent.size > 0 || shard.openRequests === 0)) void this.#send(shard)
    })
  }

  async #send(shard: Shard): Promise<void> {
    const { id, target, readers, unsent, over } = shard
    const hasEarlier = readers.size > unsent.size
    const reads: FeedWait[] = []
    let length = 0
    for (const read of unsent.values()) {
      if (length > MAX_REQUEST_LENGTH) break
      length += read[1].length + read[2].length + READ_LENGTH
      reads.push(read)
      unsent.delete(read[0])
    }
    shard.openRequests++
    try {
      const answer = await this.#router.send(target, encodeFeedWaits([id, hasEarlier, reads]), { signal: over.signal, timeoutMs: Infinity })
      // An upgrade answers a held request with nothing.
      const ended = answer.length === 0 ? null : decodeFeedWaits(answer)
      if (ended === null) return this.#end(shard, ({ resolve }) => resolve([]))
      for (const [read, events] of ended) readers.get(read)?.resolve(events)
      shard.openRequests--
      this.#sendSoon(shard)
    } catch (error) {
      const isOlderBuild = isDwcpError(error, 'ERR_PROGRAM_BAD_REQUEST') && error.details['isFull'] !== true
      this.#end(shard, ({ resolve, reject }) => (isOlderBuild ? resolve(undefined) : reject(error)))
    }
  }

  #end(shard: Shard, tell?: (reader: Reader) => void): void {
    if (this.#shards.get(shard.name) === shard) this.#shards.delete(shard.name)
    if (tell !== undefined) shard.readers.forEach(tell)
    shard.over.abort()
  }
}
