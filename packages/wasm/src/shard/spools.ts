// Responses for which a full shard has no room. Their pieces are taken from the heap at once, and wait outside of the shard's memory.
import { createHash } from 'node:crypto'
import { BODY_METHOD, CLASS_REQUEST, STREAM_TIMEOUT_MS } from '@dwcp/interface/internal'
import type { Heap, Outcome, Surroundings, Turn } from './heap.js'
import { beginsWith, hasRoomForReaders, streamIn } from './reserve.js'
import { failureAnswer } from './shard-host.js'
import type { ShardStore, Spooled } from './shard-store.js'

/** The whole body of a response that a heap had begun to stream. */
export interface Spool {
  readonly stream: string
  /** The answer to the read at each position. */
  readonly pieces: ReadonlyMap<number, Buffer>
  readonly lengthBytes: number
  readonly digest: string
}

/** A turn, and the turns that have then freed what it kept only for its caller. */
export interface Unburdened {
  readonly turns: readonly Turn[]
  readonly outcome: Outcome
  readonly spool: Spool | undefined
}

/** The most that the pieces of all responses take, unless the shard itself is smaller. */
const MAX_SPOOLED_BYTES = 256 << 20
/** No request of a client gets this ticket. */
const OWN_TICKET = 2 ** 31 - 1
const COLLECT = Buffer.from('!["collect"]')
const CUT_OFF = 'the response was cut off, since the shard of its object is full and the object has changed meanwhile; ask again'

/**
 * The pieces are no part of a checkpoint, so each one drops them. The request is then run once more on a copy of its object, and the
 * response goes on if it comes out the same. Nothing that this second run does is kept or sent.
 */
export class Spools {
  readonly #store: ShardStore
  /** The oldest comes first. */
  readonly #loaded = new Map<string, Spool>()

  constructor(store: ShardStore) {
    this.#store = store
  }

  get #maxBytes(): number {
    return Math.min(MAX_SPOOLED_BYTES, this.#store.maxBytes)
  }

  /**
   * Reads the response of a turn to its end, if it has begun one, and collects the heap's garbage. What is left is what the turn has written.
   *
   * @returns undefined if the response has to wait for something, or is too large. The heap is then of no more use.
   */
  unburden(
    heap: Heap,
    { name, turn, outcome }: { name: string; turn: Turn; outcome: Outcome },
    around: Surroundings,
  ): Unburdened | undefined {
    const turns = [turn]
    const whole = { ...outcome, sent: [...outcome.sent] }
    const ask = (request: Buffer): Buffer | undefined => {
      const next: Turn = { call: 'serve', inbox: [request], ticket: OWN_TICKET, nowMs: turn.nowMs, leadMs: turn.leadMs }
      const { sent, trap } = heap.run(next, around)
      turns.push(next)
      for (const one of sent.filter(([ticket]) => ticket !== OWN_TICKET)) {
        whole.sent.push(one)
        whole.sentBytes += one[1].length
      }
      return trap === undefined ? sent.find(([ticket]) => ticket === OWN_TICKET)?.[1] : undefined
    }
    const begun = streamIn(turn, outcome)
    const spool =
      begun && this.#drain(begun, (at) => ask(Buffer.from(CLASS_REQUEST.plainCall + JSON.stringify([name, BODY_METHOD, begun.stream, at]))))
    if (begun !== undefined && spool === undefined) return undefined
    return ask(COLLECT) && { turns, outcome: whole, spool }
  }

  /** @returns false if there is no room to note its request. */
  add(spool: Spool, name: string, { inbox: [request = new Uint8Array(0)], nowMs, leadMs, seed, key, cryptoResults }: Turn): boolean {
    const { state } = this.#store
    const base64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64')
    const drawn = { seed, key: key && base64(key), ...(cryptoResults && { cryptoResults: cryptoResults.map(base64) }) }
    const spooled: Spooled = { name, digest: spool.digest, request: base64(request), nowMs, leadMs: leadMs || undefined, ...drawn }
    const all = [...(state.spooled ?? []), [spool.stream, spooled] as const].filter(([, one]) => one.nowMs + STREAM_TIMEOUT_MS > nowMs)
    if (!hasRoomForReaders(this.#store, 2 * JSON.stringify(all).length)) return false
    state.spooled = new Map(all)
    this.#load(spool)
    return true
  }

  /**
   * Answers the read of a piece, or the end of its reader.
   *
   * @param repeat - Runs a request again without a trace.
   * @returns undefined if the request is for the heap.
   */
  read(request: Buffer, repeat: (name: string, turn: Turn) => Spool | undefined): Buffer | string | undefined {
    const { spooled: all } = this.#store.state
    if (!all?.size) return undefined
    const [name, , stream, position] = bodyReadIn(request)
    const spooled = all.get(String(stream))
    if (spooled === undefined || spooled.name !== name || !this.#store.laterRules.apply()) return undefined
    const isCancel = position === undefined || position === null
    const spool = isCancel ? undefined : (this.#loaded.get(String(stream)) ?? repeat(spooled.name, turnOf(spooled)))
    const piece = spool?.digest === spooled.digest ? spool.pieces.get(Number(position)) : undefined
    this.#loaded.delete(String(stream))
    if (spool !== undefined && beginsWith(piece, 'B[false]')) this.#load({ ...spool, stream: String(stream) })
    else all.delete(String(stream))
    return isCancel ? 'J' : (piece ?? failureAnswer('ERR_PROGRAM_INTERRUPTED', CUT_OFF, { details: { isShardFull: true } }))
  }

  /** A replay begins without the pieces, so they must be gone wherever one can begin. */
  unload(): void {
    this.#loaded.clear()
  }

  #drain({ stream, first }: { stream: string; first: Buffer }, read: (position: number) => Buffer | undefined): Spool | undefined {
    const pieces = new Map<number, Buffer>()
    const hash = createHash('sha256').update(first)
    for (let lengthBytes = first.length; lengthBytes <= this.#maxBytes;) {
      const piece = read(lengthBytes)
      if (piece === undefined || !beginsWith(piece, 'B[')) return undefined
      const pieceBytes = piece.length - piece.indexOf(0) - 1
      pieces.set(lengthBytes, piece)
      hash.update(piece)
      lengthBytes += pieceBytes
      if (beginsWith(piece, 'B[true]')) return { stream, pieces, lengthBytes, digest: hash.digest('base64') }
      if (pieceBytes === 0) return undefined
    }
    return undefined
  }

  #load(spool: Spool): void {
    let lengthBytes = [...this.#loaded.values()].reduce((sum, one) => sum + one.lengthBytes, spool.lengthBytes)
    for (const [stream, one] of this.#loaded)
      if (lengthBytes > this.#maxBytes && this.#loaded.delete(stream)) lengthBytes -= one.lengthBytes
    this.#loaded.set(spool.stream, spool)
  }
}

function turnOf({ request, nowMs, leadMs = 0, seed, key, cryptoResults = [] }: Spooled): Turn {
  const drawn = { ...(seed !== undefined && { seed }), ...(key !== undefined && { key: Buffer.from(key, 'base64') }) }
  const results = cryptoResults.map((result) => Buffer.from(result, 'base64'))
  return { call: 'serve', inbox: [Buffer.from(request, 'base64')], ticket: OWN_TICKET, nowMs, leadMs, ...drawn, cryptoResults: results }
}

function bodyReadIn(request: Buffer): readonly unknown[] {
  if (!beginsWith(request, CLASS_REQUEST.plainCall) || !request.includes(`"${BODY_METHOD}"`)) return []
  try {
    const list: unknown = JSON.parse(request.toString('utf8', 1))
    return Array.isArray(list) && list[1] === BODY_METHOD ? list : []
  } catch {
    // The heap refuses it.
    return []
  }
}
