import { messageOf, settleEach, valuesOf } from '@dwcp/base'
import { DwcpError, isDwcpError, type NodeId, type UpgradeReport, type WorkloadId } from '@dwcp/interface'
import { moduleTraits } from '@dwcp/wasm/internal/host'
import * as v from 'valibot'
import { DryRunSchema } from '../../operations/entry/dry-run.js'
import type { OperationContext } from '../../operations/entry/operation.js'
import { shardedModule } from '../../workloads/shard-count.js'
import type { WorkloadStatus } from '../../workloads/workload-status.js'
import { isShardDown, laterShards } from '../calls/shards.js'
import { joinReports, type UpgradedWorkload } from '../calls/upgrade-reports.js'
import type { DurablePrograms } from '../durable/durable-programs.js'

const Tried = v.object({ upgrade: v.optional(v.custom<UpgradeReport>((report) => typeof report === 'object')) })

/** An owner of 3.4.0 would let the variables of a class start over without a word. @throws `ERR_CORE_OLDER_NODE` */
export function refuseClassFor(owner: NodeId, workload: WorkloadId, module: Uint8Array): void {
  if (moduleTraits(module).source === undefined) return
  const message = `${owner} is too old to carry the variables and static fields of ${workload}; upgrade that node first, or move ${workload}`
  throw new DwcpError('ERR_CORE_OLDER_NODE', message, { details: { workload, node: owner } })
}

export async function previewProgramRevert(workload: WorkloadId, context: OperationContext): Promise<readonly string[]> {
  const { savedMs, formerProgram } = (await durableOf(workload, context)).formerState(workload)
  const later = await shardsToRevert(workload, formerProgram, context)
  const what = `${workload} would go back to its program and state of ${new Date(savedMs).toISOString()}`
  return [`${what}, and lose all that was written since`, ...later.flatMap(({ effects }) => effects)]
}

export async function revertProgram(workload: WorkloadId, context: OperationContext): Promise<WorkloadStatus> {
  const { fleet, node, runtime, signal } = context
  const durable = await durableOf(workload, context)
  // The first shard goes last, so that an order which has failed half-way is completed by giving it again.
  for (const { shard } of await shardsToRevert(workload, durable.formerState(workload).formerProgram, context))
    await node.operations.call('revert', { workload: shard }, { signal, user: `node:${node.id}` })
  await durable.revert(workload)
  fleet.publisher.publish()
  return runtime.table.status(workload)
}

/** Tries a new program on a copy of the state of a workload of this node, and of its other shards. */
export async function tryUpgrade(workload: WorkloadId, module: Uint8Array, context: OperationContext): Promise<UpgradedWorkload> {
  const { node, runtime, signal } = context
  const count = countOf(workload, context)
  const programs = await durableOf(workload, context)
  const notes: string[] = []
  const tryOn = async (shard: WorkloadId): Promise<UpgradeReport | undefined> => {
    if (shard === workload) {
      const { note, report } = await programs.tryUpgrade(workload, count > 1 ? shardedModule(workload, module, count) : module)
      if (note) notes.unshift(note)
      return report
    }
    const args = { workload: shard, module: Buffer.from(module).toString('base64'), dryRun: true }
    try {
      return v.parse(Tried, await node.operations.call('upgrade', args, { signal })).upgrade
    } catch (error) {
      // A rollback begins with a dry run, and must reach the shards that run.
      if (!isShardDown(error)) throw error
      return void notes.push(`${shard} was not tried: ${messageOf(error)}`)
    }
  }
  const upgrade = joinReports(valuesOf(await settleEach([workload, ...laterShards(workload, count)], tryOn)))
  return { ...runtime.table.status(workload), ...(upgrade && { upgrade }), ...(notes.length > 0 && { note: notes.join('; ') }) }
}

/** @throws `ERR_CORE_NOT_DURABLE`, `ERR_CORE_UNKNOWN_WORKLOAD` */
async function durableOf(workload: WorkloadId, { fleet, runtime }: OperationContext): Promise<DurablePrograms> {
  if (runtime.table.isDurable(workload)) return runtime.durable.programs()
  fleet.mover.localWorkload(workload)
  throw new DwcpError('ERR_CORE_NOT_DURABLE', `${workload} is not durable, so it has no upgrades`, { details: { workload } })
}

/** The later shards that have to go back too. It fails if one of them cannot, unless that runs the former program already. */
async function shardsToRevert(
  workload: WorkloadId,
  formerProgram: string,
  context: OperationContext,
): Promise<readonly { readonly shard: WorkloadId; readonly effects: readonly string[] }[]> {
  const { node, signal } = context
  const found = []
  for (const shard of laterShards(workload, countOf(workload, context))) {
    try {
      const { effects } = v.parse(DryRunSchema, await node.operations.call('revert', { workload: shard, dryRun: true }, { signal }))
      found.push({ shard, effects })
    } catch (error) {
      const isBack = node.fleet.workloads().some(({ id, durable }) => id === shard && durable?.program === formerProgram)
      if (!isBack || !isDwcpError(error, 'ERR_CORE_NO_FORMER_STATE')) throw error
    }
  }
  return found
}

const countOf = (workload: WorkloadId, { node }: OperationContext): number =>
  node.workloads().find(({ id }) => id === workload)?.shards ?? 1
