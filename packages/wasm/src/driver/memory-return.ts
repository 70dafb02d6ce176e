import { returnMemory } from '@dwcp/native-rdma/memory'

/** Workers often end in bursts, and what a move has freed is soon needed again. So memory is returned after a pause, or at the latest then. */
const PAUSE_MS = 3_000
const LATEST_MS = 30_000

let due: { readonly timer: NodeJS.Timeout; readonly sinceMs: number } | undefined

/** Call this when a worker has ended. Its memory would otherwise stay with the process, whose allocator all nodes in it share. */
export function returnMemorySoon(): void {
  if (due !== undefined) return void (performance.now() - due.sinceMs < LATEST_MS && due.timer.refresh())
  const run = (): void => {
    due = undefined
    // Best effort: the next worker that ends tries again.
    returnMemory().catch(() => undefined)
  }
  due = { timer: setTimeout(run, PAUSE_MS).unref(), sinceMs: performance.now() }
}
