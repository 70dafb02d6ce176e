import { performance } from 'node:perf_hooks'
import { setFlagsFromString } from 'node:v8'
import { loadAddon } from './addon.js'

/** V8 begins a full collection when the memory outside its heap has grown by 64 MiB. */
const PRESSURE_BYTES = 128 << 20
/** How long the thread is watched before a collection, and how long that collection in small steps is then given. */
const STEP_MS = 1_000
/** A thread that works more than this share of its time would soon need its heap again. */
const BUSY_RATIO = 0.5

const pause = (): Promise<unknown> => new Promise((resolve) => setTimeout(resolve, STEP_MS).unref())

/**
 * Gives memory that the process no longer uses back to the system. It prompts a garbage collection, which an idle process would put off
 * for ever, and which also shrinks the heap unless the thread is busy. With the addon it then has glibc release the free pages that it
 * keeps for each thread there ever was. The process may end before the promise resolves.
 *
 * @public
 */
export async function returnMemory(): Promise<void> {
  const before = performance.eventLoopUtilization()
  await pause()
  // After an ordinary collection V8 keeps its young generation and its free pages, which a burst leaves at 100 MB and more. It reads this
  // flag when a collection begins. The flag belongs to the whole process, so it is set back, unless the user has given it.
  const shrinks =
    performance.eventLoopUtilization(before).utilization < BUSY_RATIO && !process.execArgv.some((flag) => /optimize.for.size/.test(flag))
  try {
    if (shrinks) setFlagsFromString('--optimize-for-size')
    // Its pages are never touched, so it takes no memory.
    void new ArrayBuffer(PRESSURE_BYTES)
  } catch {
    // V8 has collected all that it could before it refused.
  }
  if (shrinks) setFlagsFromString('--no-optimize-for-size')
  await pause()
  const found = loadAddon()
  if ('addon' in found) await found.addon.trimHeap?.()
}
