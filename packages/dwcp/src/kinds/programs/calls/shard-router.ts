import { SharedAbort, unlessAborted } from '@dwcp/base'
import { type Clock, DwcpError, isDwcpError, type WorkloadId } from '@dwcp/interface'
import type { Requester, WorkloadRequestOptions } from '../../../client/requester.js'
import { setBounded } from '../../../links/bounded-map.js'
import { countIn, UNKNOWN_COUNT, withCount } from '../../../workloads/shard-count.js'
import type { ProgramTarget } from './program-types.js'
import { isLaterShard, shardName, shardOf } from './shards.js'

/** The requests that wait for the number of a program's shards, in the order of their calls. */
interface Lookup {
  readonly waiting: Set<(count: number) => void>
  readonly over: AbortController
}

const DEFAULT_TIMEOUT_MS = 30_000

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
      now = await this.count(workload, options)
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
      const count = await unlessAborted(options.signal, this.count(workload, { ...options, signal: over.signal }))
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

const isGone = (error: unknown): boolean =>
  isDwcpError(error) && ['ERR_CORE_UNKNOWN_WORKLOAD', 'ERR_CORE_WORKLOAD_ENDED', 'ERR_CORE_WORKLOAD_LOST'].includes(error.code)
