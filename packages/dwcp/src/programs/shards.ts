// How the objects of a class are spread over workloads. docs/wire/requests.md describes the bytes.
import { createHash } from 'node:crypto'
import { type HostedWorkload, isDwcpError, type WorkloadId } from '@dwcp/interface'

type Answering = Required<Pick<HostedWorkload, 'request'>>

export const MAX_SHARDS = 256
/** A request with this count only asks for the true one. */
export const UNKNOWN_COUNT = 0

/** The first byte of a request that says how many shards its sender expects, and of the answer that corrects it: `~`. */
const MARK = 0x7e
const HEAD_BYTES = 3

/** The first shard has the program's own name. */
export const shardName = (workload: WorkloadId, index: number): WorkloadId => (index === 0 ? workload : `${workload}~${index}`)

export const isLaterShard = (workload: WorkloadId): boolean => /~\d+$/.test(workload)

/** The shard of a named object. It must never change, since stored objects depend on it. */
export const shardOf = (object: string, count: number): number =>
  count === 1 ? 0 : createHash('sha256').update(object).digest().readUInt32BE() % count

export const withCount = (count: number, payload: Uint8Array = new Uint8Array(0)): Uint8Array =>
  Buffer.concat([Uint8Array.of(MARK, count >> 8, count & 0xff), payload])

export const countIn = (bytes: Uint8Array): number | undefined =>
  bytes[0] === MARK && bytes.length >= HEAD_BYTES ? ((bytes[1] ?? 0) << 8) | (bytes[2] ?? 0) : undefined

/** Keeps a client that expects another number of shards from making an object a second time, in the wrong shard. */
export function checkingCount(program: Answering, count: number): Answering {
  return {
    request(request, ...rest) {
      const expected = countIn(request.payload)
      if (expected === undefined) return program.request(request, ...rest)
      const inner = { ...request, payload: request.payload.subarray(HEAD_BYTES) }
      if (expected === count) return program.request(inner, ...rest)
      if (expected !== UNKNOWN_COUNT) return Promise.resolve(withCount(count))
      // The program gets an empty request in its place, since it takes a client's next one only after this one.
      return program.request({ ...request, payload: new Uint8Array(0) }, ...rest).then(
        () => withCount(count),
        (error: unknown) => (isDwcpError(error, 'ERR_WORKLOAD_TRAPPED') ? withCount(count) : Promise.reject(error)),
      )
    },
  }
}
