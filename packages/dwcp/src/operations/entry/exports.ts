// The limits of exports, which pass a workload's state through the node that is called.
import { disposable } from '@dwcp/base'
import { DwcpError, type NodeId, type WorkloadId } from '@dwcp/interface'
import type { OperationContext } from './operation.js'

/** Each export holds a thread or a process, and memory. A tenant has its own count, so that it cannot lock others out. */
const MAX_EXPORTS = 4

const running = new WeakMap<object, Set<{ readonly tenant: string | undefined }>>()

/** Counts an export until it is disposed of. @throws `ERR_WORKLOAD_BUSY` */
export function takeExportSlot({ node, role, tenant }: OperationContext): Disposable {
  const slot = { tenant: role && tenant }
  const slots = running.get(node) ?? new Set()
  if ([...slots].filter((other) => other.tenant === slot.tenant).length >= MAX_EXPORTS)
    throw new DwcpError('ERR_WORKLOAD_BUSY', `${node.id} runs ${MAX_EXPORTS} exports already; try again when one has ended`, {
      retryable: true,
    })
  running.set(node, slots.add(slot))
  return disposable(() => void slots.delete(slot))
}

/** @throws `ERR_CORE_DENIED` unless this node may have the state that `holder` would send */
export async function requireCopyHere(workload: WorkloadId, holder: NodeId, { context, node, signal }: OperationContext): Promise<void> {
  if (holder === node.id) return
  await context.rules.refresh(workload, signal)
  const why = context.rules.whyNotOn(workload, node.id)
  if (why !== undefined) throw new DwcpError('ERR_CORE_DENIED', `an export would copy ${workload} to ${node.id}, and ${why}: ask ${holder}`)
}
