// Who may use the reserve of a full shard. Reading, deleting and finishing have to go on there, whatever the writers try meanwhile.
import { BODY_METHOD, CLASS_REQUEST } from '@dwcp/interface/internal'
import type { Outcome, Turn } from './heap.js'
import type { ShardStore } from './shard-store.js'

/** What a turn would add. Both numbers are negative if it frees memory. */
export interface Growth {
  /** What it adds to the record of its object. Even a read adds a little, since it rearranges the heap. */
  readonly storedBytes: number
  /** What it adds to the memory that the heap has allocated. A read adds only what the engine makes at its first use. */
  readonly keptBytes: number
}

/** How deep into the reserve a turn may go, and how much of it all turns of one purpose may keep. */
const OF_CALLS = { depthRatio: 3 / 4, shareRatio: 1 / 16 }
const OF_BEGUN_WORK = { depthRatio: 7 / 8, shareRatio: 1 / 8 }
/** A call that keeps more than this is certainly a write. */
const MAX_KEPT_BYTES = 4096
/** A collection of garbage changes up to this much of a small heap. More than that is data, as in an array that was allocated before. */
const REARRANGED_BYTES = 64 << 10
/** A heap holds a secret in several encodings, to hide them in the log. */
const STORED_PER_ENV_BYTE = 8
const MAX_PURPOSES = 256
const MAX_PURPOSE_LENGTH = 64
/** No method has such a name. */
const TIMERS = '!timers'
const RESULTS = '!result'
const PIECES = `.${BODY_METHOD}`

/**
 * Decides on a turn for which only the reserve has room. What it keeps is charged to its purpose: its method, the timers, or the results of
 * effects. So one that goes on writing uses up its own share, and the others go on.
 */
export function admitToReserve(store: ShardStore, turn: Turn, outcome: Outcome, { keptBytes, storedBytes }: Growth): boolean {
  const { reserveBytes, roomBytes, state } = store
  if (roomBytes >= 0) state.charges.clear()
  const { sent } = outcome
  // A stream gives back what it keeps, so it is charged like its reads. Half of their share stays for those.
  const isStream = keptBytes > MAX_KEPT_BYTES && streamIn(turn, outcome) !== undefined
  if (isStream && (state.charges.get(PIECES) ?? 0) + keptBytes > (OF_BEGUN_WORK.shareRatio * reserveBytes) / 2) return false
  const wanted = isStream ? PIECES : purposeOf(turn)
  const isBegun = wanted === TIMERS || wanted === RESULTS || wanted === PIECES
  const purpose = isBegun || state.charges.has(wanted) || state.charges.size < MAX_PURPOSES ? wanted : ''
  const { depthRatio, shareRatio } = isBegun ? OF_BEGUN_WORK : OF_CALLS
  const bytesOf = (kind: string): number =>
    sent.reduce((sum, [ticket, bytes]) => (ticket < 0 && beginsWith(bytes, `!["${kind}"`) ? sum + bytes.length : sum), 0)
  const effectBytes = bytesOf('effect')
  const noticeBytes = bytesOf('notice')
  const addedBytes = storedBytes + effectBytes + noticeBytes
  // A node of the tree is at least half full.
  if (addedBytes > 0 && 2 * addedBytes > roomBytes + depthRatio * reserveBytes) return false
  // A session keeps a result until its client has confirmed the notice with it.
  if (!isBegun && keptBytes + effectBytes > MAX_KEPT_BYTES + 2 * noticeBytes) return false
  const chargedBytes = state.charges.get(purpose) ?? 0
  const chargeBytes = Math.max(keptBytes, storedBytes - REARRANGED_BYTES - STORED_PER_ENV_BYTE * (state.env?.length ?? 0))
  if (chargeBytes > 0 && chargedBytes >= shareRatio * reserveBytes) return false
  if (chargedBytes + chargeBytes > 0) state.charges.set(purpose, chargedBytes + chargeBytes)
  else state.charges.delete(purpose)
  return true
}

/** Whether the node has to keep the result of an effect for now. Its object could not be refused one without losing it. */
export function mustResultWait(store: ShardStore, lengthBytes: number): boolean {
  const { reserveBytes, roomBytes, state } = store
  const isSpent = roomBytes < 0 && (state.charges.get(RESULTS) ?? 0) >= OF_BEGUN_WORK.shareRatio * reserveBytes
  // The difference of a heap has five bytes for four, in nodes that are half full.
  const isTooLarge = 2.5 * lengthBytes + 2 * REARRANGED_BYTES > roomBytes + OF_BEGUN_WORK.depthRatio * reserveBytes
  return (isSpent || isTooLarge) && store.laterRules.apply()
}

/** Whether there is room for what the shard itself stores for readers. */
export function hasRoomForReaders(store: ShardStore, lengthBytes: number): boolean {
  const { reserveBytes, roomBytes } = store
  return lengthBytes < roomBytes || (lengthBytes < roomBytes + OF_CALLS.depthRatio * reserveBytes && store.laterRules.apply())
}

/** The id and the first piece of the response with which a turn has answered its request, if more pieces follow. */
export function streamIn({ ticket }: Turn, { sent }: Outcome): { readonly stream: string; readonly first: Buffer } | undefined {
  const answer = ticket < 0 ? undefined : sent.find(([answered]) => answered === ticket)?.[1]
  const end = beginsWith(answer, 'H[') ? (answer?.indexOf(0) ?? -1) : -1
  const stream: unknown = end < 0 ? undefined : JSON.parse(answer?.toString('utf8', 1, end) ?? '')[4]
  return answer !== undefined && typeof stream === 'string' ? { stream, first: answer.subarray(end + 1) } : undefined
}

export const beginsWith = (bytes: Uint8Array | undefined, text: string): boolean =>
  Buffer.from(bytes?.subarray(0, text.length) ?? []).toString('latin1') === text

/** The method of a call, also over a socket, the verb of an HTTP request, or else the kind of the turn. */
function purposeOf({ inbox: [request] }: Turn): string {
  if (request === undefined) return TIMERS
  const end = request.indexOf(0)
  const head = Buffer.from(request.subarray(0, end < 0 ? undefined : end)).toString()
  try {
    const list: unknown[] = JSON.parse(head.slice(1))
    // The typed encoding begins with the places of the list's items.
    const method = head[0] === CLASS_REQUEST.typedCall ? list[Number(Object(list[0])[1])] : list[1]
    const [kind, , , called]: unknown[] = list[0] === 'order' && Array.isArray(list[3]) ? list[3] : []
    if (head[0] === CLASS_REQUEST.node && kind === undefined) return `!${String(list[0])}`
    const name = head[0] === CLASS_REQUEST.node ? (kind === 'call' ? called : kind) : method
    return `.${String(name).slice(0, MAX_PURPOSE_LENGTH)}`
  } catch {
    // The heap has refused it.
    return ''
  }
}
