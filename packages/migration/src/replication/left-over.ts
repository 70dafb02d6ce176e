import { decodeEnding, type Grant, type StoredWorkload } from '@dwcp/interface/internal'

/** Whether a workload has ended without anybody giving up this copy, which may be its last. A machine's disks stay in any case. */
export function isLeftOver({ ended, epoch, keepers }: Grant, stored: StoredWorkload | undefined): boolean {
  if (ended === undefined || keepers === undefined || stored === undefined || stored.outlivesNode) return false
  const { cause } = decodeEnding(ended)
  const term = stored.content?.ends.at(-1)?.term ?? 0
  // An epoch in which nothing has run, such as that of a failed restore, does not replace the state before it.
  return cause === 'node-dead' || ((cause === 'not-started' || cause === 'lost') && term > 0 && term < epoch)
}
