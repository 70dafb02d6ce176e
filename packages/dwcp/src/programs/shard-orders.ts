import { types } from 'node:util'
import { KeyedSerialQueue, messageOf, settleEach, valuesOf } from '@dwcp/base'
import { DwcpError, isDwcpError, type UpgradeReport, type WorkloadId } from '@dwcp/interface'
import { moduleTraits } from '@dwcp/wasm/internal/host'
import type { NodeFleet } from '../fleet/fleet-types.js'
import type { Runnable } from '../kinds/run-spec.js'
import type { RunOptions, StartedWorkload } from '../scheduling/run-options.js'
import { shardedModule } from '../workloads/shard-count.js'
import type { ShardRouter } from './calls/shard-router.js'
import { isLaterShard, isShardDown, laterShards } from './calls/shards.js'

interface ShardOrderParts {
  readonly starter: { run(what: Runnable, options: RunOptions): Promise<StartedWorkload> }
  readonly router: ShardRouter
  readonly orders: Pick<NodeFleet, 'end' | 'upgrade'>
  /** Makes a dry run on the owner of a shard. */
  readonly tryUpgrade: (shard: WorkloadId, module: Uint8Array) => Promise<unknown>
  /** The hash of the code that a shard runs, as far as the fleet knows. */
  readonly sourceOf: (shard: WorkloadId) => string | undefined
  /** Whether the workload was last on a node that is away. */
  readonly isAway: (workload: WorkloadId) => boolean
}

/** Starts, upgrades and ends all shards of a program. It goes on past one that is down, and giving the order again completes it. */
export class ShardOrders {
  readonly #parts: ShardOrderParts
  readonly #upgrades = new KeyedSerialQueue<WorkloadId>()

  constructor(parts: ShardOrderParts) {
    this.#parts = parts
  }

  async run(what: Runnable, count: number, options: RunOptions): Promise<StartedWorkload> {
    const { orders, router, starter } = this.#parts
    const { id, durable, signal } = options
    if (id === undefined || isLaterShard(id)) throw new RangeError('a program with shards needs an id that does not end in ~ and a number')
    const module = shardedModule(id, types.isUint8Array(what) ? what : undefined, count)
    const first = await starter.run(module, options)
    // A start script must work while the owner is down or the program has failed. The other shards are then left as they are.
    if (first.isNew === false && (first.reason !== undefined || first.state === 'waiting')) return first
    const found = first.isNew === false ? await router.count(id, signal ? { signal } : {}) : count
    if (found !== count) {
      const message = `${id} exists with ${found} shard${found === 1 ? '' : 's'}, and that number cannot change: run it so, or end it first`
      throw new DwcpError('ERR_CORE_OTHER_PROGRAM', message, { details: { workload: id, shards: found } })
    }
    const started = [id]
    const failures: unknown[] = []
    for (const shard of laterShards(id, count)) {
      try {
        await starter.run(module, { ...options, id: shard })
        started.push(shard)
      } catch (error) {
        // Durable shards may have answered a client by now, so they stay.
        if (!durable) await Promise.allSettled(started.toReversed().map((name) => orders.end(name)))
        failures.push(explained(error, `${shard} could not start`, durable ? `run ${id} again to start the rest` : `${id} was ended again`))
        if (!durable || !isShardDown(error)) break
      }
    }
    if (failures.length > 0) throw failures[0]
    return { ...first, shards: count }
  }

  /**
   * Runs one upgrade of all shards at a time. An order goes on when its sender has gone, as a leader that has lost its lease has. If the
   * rollback overtook it, the last shards would get the bad release afterwards, and keep it.
   */
  inTurn<Result>(workload: WorkloadId, upgrade: () => Promise<Result>): Promise<Result> {
    return this.#upgrades.run(workload, upgrade)
  }

  /**
   * Call this before the first shard is upgraded. The migrations decide alike for all shards that run the same code. After an order that
   * has failed half-way some run other code, so those are asked first.
   *
   * @throws `ERR_WORKLOAD_VERSION`
   */
  async checkLater(workload: WorkloadId, count: number, module: Uint8Array): Promise<void> {
    const { sourceOf, tryUpgrade } = this.#parts
    const decided = [undefined, sourceOf(workload), moduleTraits(module).source]
    const undecided = laterShards(workload, count).filter((shard) => !decided.includes(sourceOf(shard)))
    const check = (shard: WorkloadId): Promise<unknown> =>
      tryUpgrade(shard, module).catch((error: unknown) => {
        // Any other failure is left to the upgrade itself, which can wait for work that a copy cannot.
        if (isDwcpError(error, 'ERR_WORKLOAD_VERSION'))
          throw explained(error, `${shard} runs other code than ${workload}`, 'no shard was changed')
      })
    valuesOf(await settleEach(undecided, check))
  }

  /** The shards that have this code from an order that has failed half-way. A second upgrade would replace the state that a revert needs. */
  doneBefore(workload: WorkloadId, count: number, module: Uint8Array): readonly WorkloadId[] {
    const { sourceOf } = this.#parts
    if (count === 1 || isLaterShard(workload)) return []
    const { source } = moduleTraits(module)
    const known = [workload, ...laterShards(workload, count)].filter((shard) => sourceOf(shard) !== undefined)
    const done = known.filter((shard) => sourceOf(shard) === source)
    return done.length < known.length ? done : []
  }

  /** Call this when the first shard has the new program. @param isDeclared - Whether a shard that runs it already is left as it is. */
  async upgradeLater(
    workload: WorkloadId,
    count: number,
    module: Uint8Array,
    isDeclared: (shard: WorkloadId) => boolean,
  ): Promise<(UpgradeReport | undefined)[]> {
    const reports: (UpgradeReport | undefined)[] = []
    const down = new Map<WorkloadId, unknown>()
    for (const shard of laterShards(workload, count)) {
      try {
        reports.push((await this.#parts.orders.upgrade(shard, module, { isDeclared: isDeclared(shard) })).upgrade)
      } catch (error) {
        const remedy = `only the shards before it run the new program: upgrade ${workload} again`
        if (!isShardDown(error)) throw explained(error, `${shard} could not be upgraded`, remedy)
        down.set(shard, error)
      }
    }
    if (down.size === 0) return reports
    const remedy = `the other shards run the new program: upgrade ${workload} again`
    throw explained([...down.values()][0], `${[...down.keys()].join(', ')} could not be upgraded`, remedy)
  }

  /** The first shard ends last, since only it says how many there are. A node that may never come back does not keep it alive. */
  async end(
    workload: WorkloadId,
    count: number,
    { reason, endFirst }: { readonly reason: string; endFirst(this: void): Promise<void> },
  ): Promise<void> {
    const { isAway, orders } = this.#parts
    const away: WorkloadId[] = []
    const end = (shard: WorkloadId): Promise<unknown> =>
      orders.end(shard, { reason }).catch((error: unknown) => {
        if (!isDwcpError(error, 'ERR_CORE_UNKNOWN_WORKLOAD')) throw explained(error, `${shard} could not be ended`, `end ${workload} again`)
        if (isAway(shard)) away.push(shard)
      })
    valuesOf(await settleEach(laterShards(workload, count), end))
    await endFirst()
    if (away.length === 0) return
    const message = `${workload} has ended, except for shards on nodes that are gone: end ${away.sort().join(', ')} when those are back`
    throw new DwcpError('ERR_CORE_UNKNOWN_WORKLOAD', message, { details: { workloads: away } })
  }
}

function explained(cause: unknown, what: string, remedy: string): unknown {
  if (!isDwcpError(cause)) return cause
  const { code, details, retryable } = cause
  return new DwcpError(code, `${what} (${remedy}): ${messageOf(cause)}`, { cause, details, retryable })
}
