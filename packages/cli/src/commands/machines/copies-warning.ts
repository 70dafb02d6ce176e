import type { Health } from '@dwcp/core/internal'
import { answerWith, printWarning } from '../../connection/call.js'
import type { ReachedNode } from '../../connection/state-directory.js'

/** Says which machines lack copies after they have moved while they were off. A move makes their equal copies old ones. */
export async function warnOfLostCopies(
  { caller }: Pick<ReachedNode, 'caller'>,
  moves: readonly { readonly workload: string; readonly isOff?: boolean }[],
): Promise<void> {
  const off = moves.flatMap(({ isOff, workload }) => (isOff ? [workload] : []))
  // Best effort: the move is done, and "dwcp fleet --check" says the same.
  const answer = off.length === 0 ? undefined : await caller.call('fleet').catch(() => undefined)
  for (const { message, workload } of answer === undefined ? [] : answerWith<Health>(answer, 'problems').problems)
    if (workload !== undefined && off.includes(workload)) printWarning(message)
}
