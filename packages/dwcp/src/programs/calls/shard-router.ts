import { LinkedAbort, SharedAbort, unlessAborted, unlessLate } from '@dwcp/base'
import { type Clock, DwcpError, isDwcpError, type WorkloadId } from '@dwcp/interface'
import type { Requester, WorkloadRequestOptions } from '../../client/requester.js'
import { setBounded } from '../../links/bounded-map.js'
import { countIn, UNKNOWN_COUNT, withCount } from '../../workloads/shard-count.js'
import type { ProgramTarget } from './program-types.js'
import { isLaterShard, MAX_SHARDS, shardName, shardOf } from './shards.js'

/** The requests that wait for the number of a program's shards, in the order of their calls. */
interface Lookup {
  readonly waiting: Set<(count: number) => void>
  readonly over: AbortController
}

const DEFAULT_TIMEOUT_MS = 30_000
/** When a shard has not told the number for this long, or for a quarter of a request's time, the next one is asked too. */
const PATIENCE_MS = 1000

/** Sends each request to the shard of its object. The first request for a named object learns how many shards there are. */
export class ShardRouter {
  readonly #requester: Pick<Requester, 'request'>
  readonly #clock: Clock
  readonly #counts = new Map<WorkloadId, number>()
  readonly #lookups = new Map<WorkloadId, Lookup>()

  constructor(requester: Pick<Requester, 'request'>, clock: Clock) {
    this.#requester = requester
    this.#clock = clock
  }

  send(target: ProgramTarget, payload: Uint8Array, options: WorkloadRequestOptions): Promise<Uint8Array> {
    const { workload, object = '' } = target
    const count = object === '' ? 1 : this.#counts.get(workload)
    if (count !== undefined && !this.#lookups.has(workload)) return this.#sendTo(count, { workload, object, payload }, options)
    const { timeoutMs = DEFAULT_TIMEOUT_MS } = options
    const startedMs = this.#clock.monotonicMs()
    return this.#afterLookup(workload, options, (found) => {
      const leftMs = Math.max(0, Math.round(timeoutMs - this.#clock.monotonicMs() + startedMs))
      return this.#sendTo(found, { workload, object, payload }, { ...options, timeoutMs: leftMs })
    })
  }

  /** The shard of an object, as far as earlier requests have told. */
  knownShardOf({ workload, object = '' }: ProgramTarget): WorkloadId {
    return object === '' ? workload : shardName(workload, shardOf(object, this.#counts.get(workload) ?? 1))
  }

  /** Asks a program how many shards it has. */
  async count(workload: WorkloadId, { caller: _caller, ...options }: WorkloadRequestOptions): Promise<number> {
    const count = countIn((await this.#requester.request(workload, withCount(UNKNOWN_COUNT), options)).payload)
    if (!count) throw new DwcpError('ERR_PROGRAM_BAD_ANSWER', `${workload} was not built from a class`, { details: { workload } })
    return count
  }

  /** Asks the shard with this index, and the later ones while those before them are lost or silent. It fails as the first does. */
  async #countOfAny(workload: WorkloadId, index: number, options: WorkloadRequestOptions): Promise<number> {
    using asking = new LinkedAbort(options.signal)
    const { timeoutMs = DEFAULT_TIMEOUT_MS } = options
    const own = this.count(shardName(workload, index), { ...options, signal: asking.signal })
    const wasLost = own.then(() => false, isLost)
    const isDown = (await unlessLate(this.#clock, Math.min(PATIENCE_MS, timeoutMs / 4), wasLost)) ?? true
    if (!isDown || isLaterShard(workload) || index + 1 === MAX_SHARDS) return await own
    // Only the first shard is expected to appear. The absence of another says that there are no more.
    const { isExpected: _isExpected, outlasts: _outlasts, ...plain } = options
    const later = this.#countOfAny(workload, index + 1, { ...plain, signal: asking.signal }).then(
      (count) => (count > index + 1 ? count : own),
      () => own,
    )
    try {
      return await Promise.race([later, wasLost.then((is) => (is ? later : own))])
    } finally {
      asking.abort()
    }
  }

  async #sendTo(
    count: number,
    request: { readonly workload: WorkloadId; readonly object: string; readonly payload: Uint8Array },
    options: WorkloadRequestOptions,
  ): Promise<Uint8Array> {
    const { workload, object, payload } = request
    if (object === '') return (await this.#requester.request(workload, payload, options)).payload
    if (count > 1 && isLaterShard(workload))
      throw new DwcpError('ERR_PROGRAM_BAD_REQUEST', `${workload} is a shard: name its program, and the object finds its shard`)
    const shard = shardName(workload, shardOf(object, count))
    let now: number | undefined
    try {
      const answer = (await this.#requester.request(shard, withCount(count, payload), options)).payload
      now = countIn(answer)
      if (now === undefined) return answer
    } catch (error) {
      if (shard === workload || !isGone(error)) throw error
      now = await this.#countOfAny(workload, 0, options)
      if (now === count) throw error
    }
    // The program was ended, and started again with another number of shards.
    this.#counts.delete(workload)
    if ((await this.count(workload, options)) === count)
      throw new DwcpError('ERR_CORE_OTHER_PROGRAM', `${shard} is no shard of ${workload}: end it`, { details: { workload: shard } })
    return this.send(request, payload, options)
  }

  /** Each request asks by itself, so that it has its own time limit and error. The first answer lets all of them go. */
  async #afterLookup(
    workload: WorkloadId,
    options: WorkloadRequestOptions,
    go: (count: number) => Promise<Uint8Array>,
  ): Promise<Uint8Array> {
    const lookup = this.#lookups.get(workload) ?? { waiting: new Set(), over: new SharedAbort() }
    this.#lookups.set(workload, lookup)
    const { waiting, over } = lookup
    const end = (): void => {
      if (!over.signal.aborted) this.#lookups.delete(workload)
      over.abort()
    }
    let sent: Promise<Uint8Array> | undefined
    const begin = (count: number): void => void (sent = go(count))
    waiting.add(begin)
    try {
      const count = await unlessAborted(options.signal, this.#countOfAny(workload, 0, { ...options, signal: over.signal }))
      if (!over.signal.aborted) {
        setBounded(this.#counts, workload, count)
        end()
        for (const each of waiting) each(count)
      }
    } catch (error) {
      if (sent === undefined) throw error
    } finally {
      waiting.delete(begin)
      if (waiting.size === 0) end()
    }
    return sent ?? Promise.reject(over.signal.reason)
  }
}

const isLost = (error: unknown): boolean => isDwcpError(error, 'ERR_CORE_WORKLOAD_LOST')

const isGone = (error: unknown): boolean =>
  isDwcpError(error) && ['ERR_CORE_UNKNOWN_WORKLOAD', 'ERR_CORE_WORKLOAD_ENDED', 'ERR_CORE_WORKLOAD_LOST'].includes(error.code)
