// A TLS handshake takes milliseconds of the event loop. If hundreds began in one turn, the process would answer no probe for seconds, and
// all of them would time out and be repeated. The transports of a process share its loop, so they share this queue.
import { setImmediate } from 'node:timers'
import { disposable, onAbort } from '@dwcp/base'

/** A turn may begin one more handshake for each such span that the last one took, so that other work does not starve them. */
const TURN_MS_PER_HANDSHAKE = 50
const PER_TURN_MAX = 16

const waiting: (() => void)[] = []
let hasBegunInTurn = false

/**
 * Calls `begin` now, unless another handshake has begun in this turn of the event loop. Of those that wait, the newest comes first, since
 * the callers of the oldest are about to give up. Disposing of the result withdraws it.
 */
export function inHandshakeTurn(begin: () => void): Disposable {
  waiting.push(begin)
  if (!hasBegunInTurn) beginNext()
  return disposable(() => {
    const place = waiting.indexOf(begin)
    if (place >= 0) waiting.splice(place, 1)
  })
}

/** Resolves when a handshake may begin, or when `signal` aborts. */
export async function handshakeTurn(signal: AbortSignal): Promise<void> {
  const due = Promise.withResolvers<void>()
  using _turn = inHandshakeTurn(due.resolve)
  using _abort = onAbort(signal, due.resolve)
  await due.promise
}

function beginNext(lastTurnMs = 0): void {
  const due = waiting.splice(-Math.min(PER_TURN_MAX, 1 + Math.floor(lastTurnMs / TURN_MS_PER_HANDSHAKE)))
  hasBegunInTurn = due.length > 0
  if (!hasBegunInTurn) return
  const beganMs = performance.now()
  setImmediate(() => beginNext(performance.now() - beganMs))
  for (const begin of due) begin()
}
