import { answerWith, printWarning } from '../../connection/call.js'
import type { ReachedNode } from '../../connection/state-directory.js'

interface Listing {
  readonly snapshots: readonly { readonly workload: string; readonly name: string; readonly stays?: string; readonly problem?: string }[]
}

/** Names the machines of which a drained node keeps snapshots, since those are lost with its disk. */
export async function warnOfSnapshots({ caller }: ReachedNode): Promise<void> {
  // Best effort: the drain is done anyway.
  const answer = await caller.call('snapshot.list', { isLocal: true }).catch(() => undefined)
  const all = answer === undefined ? [] : answerWith<Listing>(answer, 'snapshots').snapshots
  for (const { name, problem, workload } of all)
    if (problem !== undefined)
      printWarning(`the snapshot ${name} of ${workload} stays on this node, since it is damaged and cannot be restored`)
  const left = all.filter(({ problem }) => problem === undefined)
  for (const machine of new Set(left.map(({ workload }) => workload))) {
    const why = left.find(({ stays, workload }) => workload === machine && stays !== undefined)?.stays
    printWarning(`the snapshots of ${machine} stay on this node, and can be restored only while it runs${why ? `: ${why}` : ''}`)
  }
}
