// What the runtime does with the error that another class has answered, before the calling code sees it.
import type { Failure } from '../src/messages/failure.js'
import { textOf } from './bytes.js'

/** The node holds each such refusal back for a second. A bound is needed, since calls that wait for each other may fill the queue. */
const MAX_REFUSALS = 300
const ERROR = 'E'.charCodeAt(0)
const MAX_CALLEE_FRAMES = 24

/** How often each call has found no room. */
const refusals = new WeakMap<object, number>()

/**
 * Whether a call has to be made again, because its callee had no room and has not begun it. The callee remembers that answer, so only
 * a call under a new number can succeed. The number is taken in the heap, and so a crash cannot lead to two such calls.
 */
export function isToRepeat(call: object, result: Uint8Array): boolean {
  if (result[0] !== ERROR || !isFull(textOf(result))) return false
  const count = (refusals.get(call) ?? 0) + 1
  refusals.set(call, count)
  return count <= MAX_REFUSALS
}

/** The frames of a callee's error, each with the name of its workload, to be put above those of the caller. */
export function calleeFrames({ stack }: Failure, fields: object): string {
  if (!('workload' in fields) || typeof stack !== 'string' || stack === '') return ''
  const frames = stack.split('\n').slice(0, MAX_CALLEE_FRAMES)
  return frames.map((frame) => (frame.endsWith(']') ? `${frame}\n` : `${frame} [${String(fields.workload)}]\n`)).join('')
}

function isFull(text: string): boolean {
  try {
    const { code, details }: Failure = JSON.parse(text.slice(1))
    return code === 'ERR_PROGRAM_BAD_REQUEST' && details['isFull'] === true
  } catch {
    // The callee is no class.
    return false
  }
}
