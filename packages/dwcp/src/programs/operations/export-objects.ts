import { codeOf, LinkedAbort, sleep, unlessAborted } from '@dwcp/base'
import { DwcpError, isDwcpError, type NodeId, type WorkloadId } from '@dwcp/interface'
import type { LoadedObjects } from '@dwcp/wasm/internal/durable'
import { PROGRAM_KIND } from '../../kinds/kind-names.js'
import { RETRY_MS } from '../../limits.js'
import { requireCopyHere, takeExportSlot } from '../../operations/entry/exports.js'
import { findOwner } from '../../operations/entry/forwarding.js'
import type { OperationContext } from '../../operations/entry/operation.js'
import { shardCountOf } from '../../workloads/shard-count.js'
import { laterShards } from '../calls/shards.js'

/** How long a shard that is being moved, upgraded or taken over is waited for. */
const SETTLE_MS = 30_000
/** The errors that these cause. */
const PASSING = ['ERR_WORKLOAD_STATE', 'ERR_WORKLOAD_MOVED', 'ERR_CORE_NO_ANSWER']

/**
 * Sends the objects of a class as events. Each shard's owner gives a checkpoint as for a backup, and this node reads its own copy of
 * that. So the workload neither runs nor waits for the caller, and its owner need not know the operation.
 */
export async function exportObjects(
  workload: WorkloadId,
  prefix: string,
  call: OperationContext<{ text: string }>,
): Promise<{ readonly count: number }> {
  using _slot = takeExportSlot(call)
  using ending = new LinkedAbort(call.signal, call.context.closing)
  const context = { ...call, signal: ending.signal }
  const shards = [workload]
  let count = 0
  for (const shard of shards) {
    // Each shard makes a main object, and calls reach only that of the first.
    await using objects = await loadSettled(shard, { prefix, hasMain: shard === workload }, context)
    if (shard === workload) shards.push(...laterShards(workload, shardCountOf(objects) ?? 1))
    for (let text = await objects.read(); text !== undefined;) {
      for (let at = text.indexOf('\n'); at >= 0; at = text.indexOf('\n', at + 1)) count++
      ;[text] = await Promise.all([objects.read(), unlessAborted(ending.signal, context.send({ text }))])
    }
  }
  return { count }
}

async function loadSettled(
  shard: WorkloadId,
  choice: { prefix: string; hasMain: boolean },
  call: OperationContext,
): Promise<LoadedObjects> {
  const { context, fleet, signal } = call
  const { loadObjects } = await import('@dwcp/wasm/internal/durable')
  const { dataDirectory: directory, wasm } = context.options
  const options = { id: shard, directory, signal, ...(wasm?.workerFile && { workerFile: wasm.workerFile }), ...choice }
  const untilMs = context.clock.monotonicMs() + SETTLE_MS
  // It ends at `untilMs`.
  for (let isKnown = !choice.hasMain; ; await sleep(context.clock, RETRY_MS, signal)) {
    let objects: LoadedObjects | undefined
    try {
      const owner = await ownerOf(shard, call)
      isKnown = true
      await fleet.checkpoints.fetch(owner, shard, async (bytes) => void (objects = await loadObjects(bytes, options)), { signal })
      if (objects === undefined) throw unsupported(shard, 'has finished, so it has no objects')
      return objects
    } catch (error) {
      await objects?.[Symbol.asyncDispose]()
      // An owner that gives up in the middle of the checkpoint cancels its stream, with its own code as the reason.
      const code = String(isDwcpError(error, 'ERR_AMST_CANCELLED') ? error.details['peerCode'] : codeOf(error))
      const isPassing = PASSING.includes(code) || (isKnown && code === 'ERR_CORE_UNKNOWN_WORKLOAD')
      if (!isPassing || context.clock.monotonicMs() > untilMs) throw error
    }
  }
}

/** @throws unless this node may have a checkpoint of the shard. */
async function ownerOf(shard: WorkloadId, call: OperationContext): Promise<NodeId> {
  const { fleet, node, runtime, signal } = call
  const owner = runtime.table.has(shard) ? node.id : await unlessAborted(signal, findOwner(shard, call))
  const listed = fleet.view.workloads().find((one) => one.id === shard && one.node === owner)
  if ((listed?.kind ?? PROGRAM_KIND) !== PROGRAM_KIND) throw unsupported(shard, 'was not built from a class, so it has no objects')
  if (owner === node.id ? !runtime.table.isDurable(shard) : listed !== undefined && !listed.durable)
    throw unsupported(shard, 'is not durable, and an export reads a checkpoint, as a backup does: start it with --durable')
  if (owner !== node.id) await requireCopyHere(shard, owner, call)
  return owner
}

export const unsupported = (workload: WorkloadId, why: string): DwcpError =>
  new DwcpError('ERR_CORE_UNSUPPORTED', `${workload} ${why}`, { details: { workload } })
