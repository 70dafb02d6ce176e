// How the objects of a class are spread over workloads.
import { createHash } from 'node:crypto'
import { isDwcpError, type WorkloadId } from '@dwcp/interface'

export const MAX_SHARDS = 256

/** The first shard has the program's own name. */
export const shardName = (workload: WorkloadId, index: number): WorkloadId => (index === 0 ? workload : `${workload}~${index}`)

export const isLaterShard = (workload: WorkloadId): boolean => /~\d+$/.test(workload)

/** The shards that follow the first. A later shard has none. */
export const laterShards = (workload: WorkloadId, count: number): readonly WorkloadId[] =>
  Array.from({ length: isLaterShard(workload) ? 0 : count - 1 }, (_, at) => shardName(workload, at + 1))

/** The shard of a named object. It must never change, since stored objects depend on it. */
export const shardOf = (object: string, count: number): number =>
  count === 1 ? 0 : createHash('sha256').update(object).digest().readUInt32BE() % count

/** Whether an order has failed since its shard is lost, hangs or cannot be reached. That says nothing about the other shards. */
export const isShardDown = (error: unknown): boolean =>
  isDwcpError(error) &&
  /^ERR_(AMST_\w+|CORE_(NO_ANSWER|UNKNOWN_WORKLOAD|WORKLOAD_LOST)|WORKLOAD_(UNRESPONSIVE|DISK_\w+|DAMAGED))$/.test(error.code)
