// Keeps a shared heap usable at its limit. A trap there would undo one call, but a few of them make the program refuse all calls. So the
// methods that go on filling it are refused before they begin, and those that read or delete are not.
import { type Held, Refusal, turn, waiting } from './calls.js'
import { steadyMs } from './clock.js'
import { COLLECT, host } from './host.js'
import { addTimer } from './timers.js'

/** How much one method may keep beyond the limit. */
const SHARE_BYTES = 256 << 10
const COLLECT_EVERY_MS = 5000
/** The limits and their remedies, by what `full` of the glue gives. */
const LIMITS = [
  undefined,
  ['maxHeapBytes', 'build it with more and upgrade it'],
  ['demand.memory', 'raise that or the maxMemoryBytes of its node, and upgrade it'],
] as const

/** What each method has kept since the heap became full. */
const kept = new Map<string, number>()
let reached: (typeof LIMITS)[number]
/** When garbage may be collected next. It is infinite while a timer for that is set. */
let collectMs = 0

/** The method of a call, or the verb of an HTTP request. */
const purposeOf = ({ route }: Held): string => route.split(' ', 1).join()

export function noteFilled(grownBytes: number, full: number): void {
  reached = LIMITS[full]
  if (reached === undefined) return kept.clear()
  if (turn.call === undefined) return
  const purpose = purposeOf(turn.call)
  const bytes = (kept.get(purpose) ?? 0) + grownBytes
  if (bytes > 0) kept.set(purpose, bytes)
  else kept.delete(purpose)
  if (collectMs === Number.POSITIVE_INFINITY) return
  addTimer(collect, { owner: 'runtime', dueMs: Date.now() + Math.max(0, collectMs - steadyMs()) })
  collectMs = Number.POSITIVE_INFINITY
}

/** @throws Refusal if the heap is full, and calls like this one have used up their share. */
export function requireRoom(held: Held): void {
  if (reached === undefined) return
  const purpose = purposeOf(held)
  let bytes = kept.get(purpose) ?? 0
  // A response that is being read is no data.
  for (const call of waiting) if (call.bodyBytes !== undefined && purposeOf(call) === purpose) bytes -= call.bodyBytes
  if (bytes < SHARE_BYTES) return
  const [limit, remedy] = reached
  const message = `the memory of this program is full (${limit}), so the call was not carried out; delete data, or ${remedy}`
  throw new Refusal('ERR_PROGRAM_STOPPED', message, { isHeapFull: true, limit })
}

/** The engine collects only when its heap has grown by half, so what was deleted may still count. */
function collect(): void {
  turn.call = undefined
  collectMs = steadyMs() + COLLECT_EVERY_MS
  host(COLLECT)
}
