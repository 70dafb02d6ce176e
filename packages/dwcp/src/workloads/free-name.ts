import { messageOf } from '@dwcp/base'
import { DwcpError, encodeEnding, isDwcpError, type NodeId, type OwnershipLedger, type WorkloadId } from '@dwcp/interface/internal'
import type { Migrator, Whereabouts } from '@dwcp/migration'

/**
 * Frees the name of a workload that was given to another node and has ended since. Without a group, only the nodes that had the
 * workload know of its end.
 * @throws `ERR_OWNERSHIP_EPOCH`, which says who has the name, or who does not answer.
 */
export async function freeName(
  workload: WorkloadId,
  parts: { readonly self: NodeId; readonly ownership: OwnershipLedger; readonly migrator: Migrator },
): Promise<void> {
  const { migrator, ownership, self } = parts
  const given = ownership.known(workload)
  if (given === undefined || given.ended !== undefined || given.owner === self) return
  if (migrator.phase(workload) !== undefined) throw nameTaken(workload, `it is still on its way to ${given.owner}`)
  let now: Whereabouts
  try {
    now = await migrator.whereabouts(given)
  } catch (cause) {
    if (isDwcpError(cause, 'ERR_MIGRATION_CLOSED')) throw cause
    throw nameTaken(
      workload,
      `it moved to ${given.owner}, which does not say whether it has ended there (${messageOf(cause)}); start ${given.owner}`,
      cause,
    )
  }
  // The workload was given back to this node, whose process ended before it could take it.
  const isLost = now.owner === self
  if (now.ended === undefined && !isLost) throw nameTaken(workload, `it is on ${now.owner}; end it there`)
  await ownership.end(given, now.ended ?? encodeEnding('lost', `${given.owner} gave it back to a process that had ended`))
}

export function nameTaken(workload: WorkloadId, why: string, cause?: unknown): DwcpError {
  const message = `there is a workload named ${workload} already: ${why}, or choose another name`
  return new DwcpError('ERR_OWNERSHIP_EPOCH', message, { cause, details: { workload, reason: 'name-taken' } })
}
