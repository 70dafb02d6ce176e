import { isNativeError } from 'node:util/types'
import { corrupt, outOfMemory, tooLarge, unavailable } from './errors.js'

/**
 * Runs a native job that `signal` can abort: the job then ends within milliseconds, and the promise rejects with the signal's reason. The
 * job gets a word of memory, `stop`, that it polls. Without a signal it gets none.
 */
export async function runAbortable<T>(signal: AbortSignal | undefined, start: (stop?: Int32Array) => Promise<T>): Promise<T> {
  if (signal === undefined) return start()
  signal.throwIfAborted()
  const stop = new Int32Array(1)
  const set = (): void => void Atomics.store(stop, 0, 1)
  signal.addEventListener('abort', set)
  try {
    return await start(stop)
  } finally {
    signal.removeEventListener('abort', set)
    signal.throwIfAborted()
  }
}

type Start = (stop?: Int32Array) => Promise<Uint8Array>

/** Does both: the job can be aborted, and its faults become errors with a code. */
export const runJob = (what: string, maxBytes: number, signal: AbortSignal | undefined, start: Start): Promise<Uint8Array> =>
  withAddonError(what, maxBytes, runAbortable(signal, start))

/** Turns a fault of the addon into an error with its code. The numbers are those of `enum class Fault` in native/system/outcome.h. */
export async function withAddonError(what: string, maxBytes: number, work: Promise<Uint8Array>): Promise<Uint8Array> {
  try {
    return await work
  } catch (error) {
    if (!isNativeError(error) || !('fault' in error)) throw error
    switch (error.fault) {
      case 1:
        throw unavailable(what, error.message)
      case 2:
        throw tooLarge(what, maxBytes, error.message)
      case 3:
        throw corrupt(what, error.message)
      case 4:
        throw outOfMemory(what, error.message)
      default:
        throw error
    }
  }
}
