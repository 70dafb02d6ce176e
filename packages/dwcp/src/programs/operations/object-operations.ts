import { withoutUndefined } from '@dwcp/base'
import { isDwcpError, MAX_OBJECT_NAME_LENGTH, type WorkloadId } from '@dwcp/interface/internal'
import { decodeResult, encodeNamesRead, type NamesRead } from '@dwcp/program/internal/wire'
import * as v from 'valibot'
import { ADMINISTER, type OperationContext, type Operations, operation } from '../../operations/entry/operation.js'
import { Count, Text } from '../../operations/entry/schemas.js'
import { callAsTenant } from '../../rulebook.js'
import { countIn, UNKNOWN_COUNT, withCount } from '../../workloads/shard-count.js'
import { isLaterShard, shardName } from '../calls/shards.js'
import { exportObjects, unsupported } from './export-objects.js'

const MAX_NAMES = 10_000
const NamePart = v.pipe(v.string(), v.maxLength(MAX_OBJECT_NAME_LENGTH))
const Names = v.object({
  names: v.array(v.string()),
  count: Count,
  notUpgraded: v.optional(v.array(v.tuple([v.string(), v.string()]))),
  upgrading: v.optional(Count, 0),
})

/** Lists and exports the objects of a class. Any node asks the shards itself, so their owners need not know the operations. */
export const OBJECT_OPERATIONS: Operations = {
  objects: operation({
    summary:
      'Lists the named objects of a class in all its shards, sorted by name. `count` includes those that were left out; ask again `after` the `next` name for them. `notUpgraded` says why an object that sleeps has kept its former code, and as an argument lists only those. `upgrading` counts the objects that the last upgrade has yet to reach.',
    right: 'request',
    role: 'caller',
    tenants: 'confined',
    args: v.object({
      workload: Text,
      prefix: v.optional(NamePart, ''),
      after: v.optional(NamePart, ''),
      limit: v.optional(v.pipe(v.number(), v.integer(), v.minValue(1), v.maxValue(MAX_NAMES)), 1000),
      notUpgraded: v.optional(v.boolean()),
    }),
    result: v.object({
      objects: v.array(v.object({ name: v.string(), shard: Text, notUpgraded: v.optional(v.string()) })),
      count: Count,
      next: v.optional(v.string()),
      upgrading: v.optional(Count),
    }),
    handle: ({ workload, ...read }, context) =>
      callAsTenant(context.role && context.tenant, workload, async () => {
        const pages = await Promise.all((await shardsOf(workload, context)).map((shard) => pageOf(shard, read, context)))
        // A shard that has left names out may have some that sort before those of the others.
        const [end] = pages.flatMap(({ names, count }) => (names.length < count ? names.slice(-1) : [])).toSorted()
        const objects = pages
          .flatMap(({ names, shard, reasons }) =>
            names
              .filter((name) => end === undefined || name <= end)
              .map((name) => ({ name, shard, ...withoutUndefined({ notUpgraded: reasons.get(name) }) })),
          )
          .toSorted((one, other) => (one.name < other.name ? -1 : 1))
          .slice(0, read.limit)
        const count = pages.reduce((sum, page) => sum + page.count, 0)
        const upgrading = pages.reduce((sum, page) => sum + page.upgrading, 0)
        return { objects, count, ...(objects.length < count && { next: objects.at(-1)?.name }), ...(upgrading > 0 && { upgrading }) }
      }),
  }),

  'objects.export': operation({
    summary:
      'Sends the fields of each object of a durable class as lines of JSON, in events `{ text }` that may end inside a line. It runs none of the class and changes nothing. Only the result, which counts the objects, says that the export is complete.',
    ...ADMINISTER,
    tenants: 'confined',
    args: v.object({ workload: Text, prefix: v.optional(NamePart, '') }),
    result: v.object({ count: Count }),
    events: v.object({ text: v.string() }),
    handle: ({ workload, prefix }, context) =>
      callAsTenant(context.role && context.tenant, workload, () => exportObjects(workload, prefix, context)),
  }),
}

async function ask(workload: WorkloadId, payload: Uint8Array, { node, signal, tenant }: OperationContext): Promise<Uint8Array> {
  return (await node.request(workload, payload, { signal, tenant })).payload
}

async function shardsOf(workload: WorkloadId, context: OperationContext): Promise<readonly WorkloadId[]> {
  const count = countIn(await ask(workload, withCount(UNKNOWN_COUNT), context))
  if (!count) throw unsupported(workload, 'was not built from a class, so it has no objects')
  return isLaterShard(workload) ? [workload] : Array.from({ length: count }, (_, index) => shardName(workload, index))
}

async function pageOf(
  shard: WorkloadId,
  read: NamesRead,
  context: OperationContext,
): Promise<{
  readonly shard: WorkloadId
  readonly names: readonly string[]
  readonly count: number
  readonly upgrading: number
  readonly reasons: ReadonlyMap<string, string>
}> {
  try {
    const { notUpgraded, ...page } = v.parse(Names, decodeResult(await ask(shard, encodeNamesRead(read), context)))
    // An upgrade carries all objects of a shared heap, or none.
    return { shard, reasons: new Map(notUpgraded), ...page, ...(read.notUpgraded && notUpgraded === undefined && { names: [], count: 0 }) }
  } catch (error) {
    if (!isDwcpError(error, 'ERR_PROGRAM_BAD_REQUEST')) throw error
    throw unsupported(shard, 'was built by an older DWCP and cannot list its objects: upgrade it to a new build of its class')
  }
}
