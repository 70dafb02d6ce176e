// Keeps a shared heap usable at its limit. A trap there would undo one call, but a few of them make the program refuse all calls. So the
// methods that go on filling it are refused before they begin, and those that read or delete are not.
import { type Held, Refusal, turn } from './calls.js'
import { COLLECT, host } from './host.js'

/** How much one method may keep beyond the limit. */
const SHARE_BYTES = 256 << 10
const COLLECT_EVERY_MS = 5000
const FULL =
  'the memory of this program is full (maxHeapBytes), so the call was not carried out; delete data, or build it with more and upgrade it'

/** What each method has kept since the heap became full. */
const kept = new Map<string, number>()
let collectedMs = 0

/** The method of a call, or the verb of an HTTP request. */
const purposeOf = ({ route }: Held): string => route.split(' ', 1).join()

export function noteFilled(grownBytes: number, isFull: number): void {
  if (!isFull) return kept.clear()
  if (turn.call === undefined) return
  const purpose = purposeOf(turn.call)
  const bytes = (kept.get(purpose) ?? 0) + grownBytes
  if (bytes > 0) kept.set(purpose, bytes)
  else kept.delete(purpose)
}

/** @throws Refusal if the heap is full, and calls like this one have used up their share. */
export function requireRoom(held: Held): void {
  if (kept.size === 0 || (kept.get(purposeOf(held)) ?? 0) < SHARE_BYTES) return
  // The engine collects only when its heap has grown by half, so what was deleted may still count.
  if (Math.abs(Date.now() - collectedMs) >= COLLECT_EVERY_MS) {
    collectedMs = Date.now()
    host(COLLECT)
  }
  throw new Refusal('ERR_PROGRAM_STOPPED', FULL, { isHeapFull: true })
}
