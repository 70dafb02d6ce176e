import { LinkedAbort } from '@dwcp/base'
import { refusal } from './errors.js'

/** Follows these signals, each of which any number of calls may share. @throws the reason of one that has aborted. */
export function linkedTo(...signals: readonly (AbortSignal | undefined)[]): LinkedAbort {
  for (const signal of signals.filter((one) => one !== undefined)) {
    if (typeof signal?.throwIfAborted !== 'function') throw refusal('"signal" must be an AbortSignal')
    signal.throwIfAborted()
    // Node warns of more than ten listeners on one signal.
    if (signal instanceof AbortSignal) globalThis.process?.getBuiltinModule?.('node:events').setMaxListeners(0, signal)
  }
  return new LinkedAbort(...signals)
}
