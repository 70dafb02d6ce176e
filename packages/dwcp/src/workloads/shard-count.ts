// How a node knows and tells the number of a program's shards. docs/internals/wire/requests.md describes the bytes.
import { DwcpError, isDwcpError, type WorkloadId } from '@dwcp/interface'
import { customSection, moduleTraits } from '@dwcp/wasm/internal/host'
import { encodeCustomSection } from './custom-section.js'
import type { Answering } from './held-calls.js'
import { checkClientRequest, outlineOf, traitsOf, type WithModule } from './owned-programs.js'

/** A request with this count only asks for the true one. */
export const UNKNOWN_COUNT = 0

/** The first byte of a request that says how many shards its sender expects, and of the answer that corrects it: `~`. */
const MARK = 0x7e
const HEAD_BYTES = 3
/** The custom section with the number of shards, in digits. As a part of the module, it is stored, copied and moved with each shard. */
const SHARDS_SECTION = 'dwcp.shards'
const knownCounts = new WeakMap<Uint8Array, number>()

/** Gives the module that each shard of a program runs. @throws `ERR_CORE_UNSUPPORTED` if it is no class. */
export function shardedModule(workload: WorkloadId, module: Uint8Array | undefined, count: number): Uint8Array {
  if (module === undefined || moduleTraits(module).source === undefined) {
    const message = `${workload} cannot have shards with this program, since only the objects of a class can be spread`
    throw new DwcpError('ERR_CORE_UNSUPPORTED', message, { details: { workload } })
  }
  if (customSection(module, SHARDS_SECTION) !== undefined)
    throw new RangeError('this is the module of a shard: give the one that was built')
  return Buffer.concat([module, sectionOf(count)])
}

/** Gives the module as it was built, from that of a shard. Any other module is given back as it is. */
export function unshardedModule(module: Uint8Array): Uint8Array {
  const section = sectionOf(shardCountOf({ module }) ?? 1)
  const at = Buffer.from(module.buffer, module.byteOffset, module.length).lastIndexOf(section)
  return at < 0 ? module : Buffer.concat([module.subarray(0, at), module.subarray(at + section.length)])
}

const sectionOf = (count: number): Uint8Array => encodeCustomSection(SHARDS_SECTION, String(count))

/** How many shards the program of a workload has. Undefined if it is no class. */
export function shardCountOf(workload: WithModule | undefined): number | undefined {
  const module = outlineOf(workload)
  if (module === undefined || traitsOf({ module }).source === undefined) return undefined
  const count = knownCounts.get(module) ?? (Number(new TextDecoder().decode(customSection(module, SHARDS_SECTION))) || 1)
  knownCounts.set(module, count)
  return count
}

/** The name of a program, from that of any of its shards. */
export const programOfShard = (workload: WorkloadId): WorkloadId => workload.replace(/~\d+$/, '')

export const withCount = (count: number, payload: Uint8Array = new Uint8Array(0)): Uint8Array =>
  Buffer.concat([Uint8Array.of(MARK, count >> 8, count & 0xff), payload])

export const countIn = (bytes: Uint8Array): number | undefined =>
  bytes[0] === MARK && bytes.length >= HEAD_BYTES ? ((bytes[1] ?? 0) << 8) | (bytes[2] ?? 0) : undefined

/** A request to a class, without the count that its sender may have put before it. */
export const innerPayload = (payload: Uint8Array): Uint8Array => (countIn(payload) === undefined ? payload : payload.subarray(HEAD_BYTES))

/**
 * Hands the request of a client to a workload. A client that expects another number of shards is told the true one instead, since it
 * would make an object a second time, in the wrong shard.
 */
export function handOver(workload: Answering, ...[request, options]: Parameters<Answering['request']>): Promise<Uint8Array> {
  const expected = countIn(request.payload)
  const count = expected === undefined ? undefined : shardCountOf(workload)
  if (count === undefined || expected === count) {
    const inner = count === undefined ? request : { ...request, payload: innerPayload(request.payload) }
    checkClientRequest(workload, inner.payload)
    return workload.request(inner, options)
  }
  if (expected !== UNKNOWN_COUNT) return Promise.resolve(withCount(count))
  // The program gets an empty request in its place, since it takes a client's next one only after this one.
  return workload.request({ ...request, payload: new Uint8Array(0) }).then(
    () => withCount(count),
    (error: unknown) => (isDwcpError(error, 'ERR_WORKLOAD_TRAPPED') ? withCount(count) : Promise.reject(error)),
  )
}
