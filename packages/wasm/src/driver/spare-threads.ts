// Starting a thread costs several times as much as waking a class in one. So a thread that was cleared waits a while for the next program.
import type { Worker } from 'node:worker_threads'
import { returnMemorySoon } from './memory-return.js'

/** So many threads wait for long, as for the next wave of a release, in which each upgrade takes two. The others only serve their burst. */
const KEPT = { threads: 16, ms: 20_000, othersMs: 1_000 } as const

interface Spare {
  /** The file that it runs. */
  readonly file: string
  readonly timer: NodeJS.Timeout
  readonly onGone: () => void
}

const spares = new Map<Worker, Spare>()

/** Takes over a thread that has nothing of its last program left. It does not keep the process alive. */
export function keepSpare(worker: Worker, file: string): void {
  const timer = setTimeout(() => void end(worker), spares.size < KEPT.threads ? KEPT.ms : KEPT.othersMs).unref()
  const onGone = (): void => void end(worker)
  spares.set(worker, { file, timer, onGone })
  worker.on('error', onGone).on('exit', onGone).unref()
}

/** The thread that was cleared last, so that the others can end. */
export function takeSpare(file: string): Worker | undefined {
  const [worker, spare] = [...spares].findLast(([, one]) => one.file === file) ?? []
  if (worker === undefined || spare === undefined) return undefined
  spares.delete(worker)
  clearTimeout(spare.timer)
  worker.off('error', spare.onGone).off('exit', spare.onGone).ref()
  return worker
}

export async function endSpares(): Promise<void> {
  await Promise.all([...spares.keys()].map(end))
}

async function end(worker: Worker): Promise<void> {
  clearTimeout(spares.get(worker)?.timer)
  if (!spares.delete(worker)) return
  await worker.terminate()
  returnMemorySoon()
}
