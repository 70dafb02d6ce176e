import { setTimeout as delay } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { isRecord } from '@dwcp/base'
import { HashChainVerifier, hashChain, kv, simulation } from '@dwcp/core/samples'
import { decodeFeedEvents, decodeResult, encodeCall, encodeFeedRead } from '@dwcp/program/internal/wire'
import { cliError } from '../errors.js'
import { formatBytes, formatCount } from '../terminal/units.js'
import type { Proof } from './demo-options.js'

export type Ask = (payload: Uint8Array) => Promise<Uint8Array>
export type OnProgress = (done: number, of: number) => void

/**
 * The rating of an answer. `repeated` means that an effect happened twice or the state went back, and `wrong` that the answer contradicts
 * the expected one.
 */
export type Judgement = 'right' | 'repeated' | 'wrong'

export interface WorkloadTester {
  prepare(ask: Ask, onProgress: OnProgress): Promise<void>
  next(): Uint8Array
  /** Rates the answer to the latest request. Answers come in the order of the requests. */
  judge(reply: Uint8Array): Judgement
  /** Checks the workload's whole state while it runs. No other request is open meanwhile. */
  verify(ask: Ask, onProgress: OnProgress): Promise<Proof>
}

export type MemoryShape = Parameters<typeof simulation.configure>[0]

const KEY = 'balance'
const VALUE_BYTES = 32 * 1024

export const PAGE_BYTES = 4096
/** The most pages that the program checks in one request. */
const PAGES_PER_CHECK = 256
/** If no page was filled for this long, the simulation cannot get the memory. */
const FILL_PATIENCE_MS = 10_000

const MEMBERS = 100
/** The timer ticks every 50 ms. On a busy host it may be late, so the tester looks for up to 5 s. */
const LOOK_MS = 10
const MAX_LOOKS = 500

/** Recomputes the hash chain and compares it with each answer. A slice that was lost, repeated or run twice changes all later links. */
export function createChainTester(): WorkloadTester {
  const verifier = new HashChainVerifier()
  let seen = 0
  const judge: WorkloadTester['judge'] = (reply) => {
    const status = hashChain.decode(reply)
    if (status.links < seen) return 'repeated'
    seen = status.links
    return verifier.verify(status) ? 'right' : 'wrong'
  }
  return {
    prepare: async () => undefined,
    next: () => hashChain.status(),
    judge,
    async verify(ask) {
      const verified = judge(await ask(hashChain.status())) === 'right'
      const links = `${formatCount(seen)} links recomputed here`
      return { verified, text: verified ? `${links}: the same last link` : `${links}: another last link` }
    },
  }
}

/**
 * Increments a number by compare-and-swap. It equals the client's own count only if each request was done exactly once. The store also
 * contains `bytes` of other values, which must not change.
 */
export function createLedgerTester(bytes: number): WorkloadTester {
  const values = Math.ceil(bytes / VALUE_BYTES)
  let count = 0
  return {
    async prepare(ask, onProgress) {
      for (let index = 0; index < values; index++) {
        await ask(kv.put(`value-${index}`, valueOf(index)))
        onProgress((index + 1) * VALUE_BYTES, values * VALUE_BYTES)
      }
    },
    next: () => kv.cas(KEY, count === 0 ? undefined : numberBytes(count), numberBytes(count + 1)),
    judge(reply) {
      const { status, value } = kv.decode(reply)
      if (status === 'done') {
        count++
        return 'right'
      }
      if (status !== 'differs' || numberIn(value) !== count + 1) return 'wrong'
      count++
      return 'repeated'
    },
    async verify(ask, onProgress) {
      const found = numberIn(kv.decode(await ask(kv.get(KEY))).value)
      let unchanged = 0
      for (let index = 0; index < values; index++) {
        const { value } = kv.decode(await ask(kv.get(`value-${index}`)))
        if (Buffer.compare(value, valueOf(index)) === 0) unchanged++
        onProgress((index + 1) * VALUE_BYTES, values * VALUE_BYTES)
      }
      const valuesText = unchanged === values ? `all ${formatBytes(values * VALUE_BYTES)}` : `only ${unchanged} of ${values} values`
      return {
        verified: found === count && unchanged === values,
        text: `${formatCount(count)} raises, the number is ${formatCount(found)}${values > 0 ? `; ${valuesText} beside it as written` : ''}`,
      }
    },
  }
}

function numberBytes(value: number): Uint8Array {
  const bytes = new Uint8Array(8)
  new DataView(bytes.buffer).setFloat64(0, value)
  return bytes
}

/** Decodes the number; -1 if the bytes are not one. */
function numberIn(bytes: Uint8Array): number {
  return bytes.length === 8 ? new DataView(bytes.buffer, bytes.byteOffset).getFloat64(0) : -1
}

/** Computes a value from its index by xorshift32, so that all values differ. */
function valueOf(index: number): Uint8Array {
  const words = new Uint32Array(VALUE_BYTES / 4)
  let state = Math.imul(index + 1, 0x9e3779b1) | 1
  for (let word = 0; word < words.length; word++) {
    state ^= state << 13
    state ^= state >>> 17
    state ^= state << 5
    words[word] = state
  }
  return new Uint8Array(words.buffer)
}

/** Requests the simulation's status, and recomputes the expected content of each of its pages. */
export function createMemoryTester(shape: MemoryShape): WorkloadTester {
  let seen = 0
  return {
    async prepare(ask, onProgress) {
      let filled = -1
      let sinceMs = performance.now()
      let status = simulation.decode(await ask(simulation.configure(shape)))
      while (status.filled < shape.pages) {
        if (status.filled > filled) sinceMs = performance.now()
        filled = status.filled
        if (performance.now() - sinceMs > FILL_PATIENCE_MS) {
          throw cliError(
            'ERR_CLI_CHILD',
            `the simulation stopped filling its memory at page ${filled} of ${shape.pages}: try fewer --bytes`,
          )
        }
        onProgress(status.filled * PAGE_BYTES, shape.pages * PAGE_BYTES)
        status = simulation.decode(await ask(simulation.status()))
      }
    },
    next: () => simulation.status(),
    judge(reply) {
      const { filled, written } = simulation.decode(reply)
      if (written < seen) return 'repeated'
      seen = written
      return filled === shape.pages ? 'right' : 'wrong'
    },
    async verify(ask, onProgress) {
      let right = 0
      for (let first = 0; first < shape.pages; first += PAGES_PER_CHECK) {
        const count = Math.min(PAGES_PER_CHECK, shape.pages - first)
        const { written, checksum } = simulation.decode(await ask(simulation.check(first, count)))
        if (checksum === simulation.expectedChecksum(shape, first, count, written)) right += count
        seen = Math.max(seen, written)
        onProgress((first + count) * PAGE_BYTES, shape.pages * PAGE_BYTES)
      }
      return {
        verified: right === shape.pages,
        text: `${formatCount(right)} of ${formatCount(shape.pages)} pages hold what they must after ${formatCount(seen)} rewrites`,
      }
    },
  }
}

const nameOf = (line: number): string => `member-${line % MEMBERS}`

/** Speaks in the room of samples/room.ts, and keeps its own account of what the room's map and feed must hold. */
export function createRoomTester(): WorkloadTester {
  const members = new Map<string, number>()
  let lines = 0
  const look = async (ask: Ask): Promise<Readonly<Record<string, unknown>>> => {
    const seen = decodeResult(await ask(encodeCall({ method: 'look', args: [] })))
    return isRecord(seen) ? seen : {}
  }
  return {
    prepare: async () => undefined,
    next: () => encodeCall({ method: 'say', args: [nameOf(lines), `line ${lines}`] }),
    judge(reply) {
      const name = nameOf(lines++)
      const expected = (members.get(name) ?? 0) + 1
      members.set(name, expected)
      const count = decodeResult(reply)
      return count === expected ? 'right' : typeof count === 'number' ? 'repeated' : 'wrong'
    },
    async verify(ask) {
      const first = await look(ask)
      const { from, events } = decodeFeedEvents(await ask(encodeFeedRead({ feed: 'said', from: 'oldest' })))
      let isTicking = false
      for (let looks = 0; looks < MAX_LOOKS && !isTicking; looks++) {
        await delay(LOOK_MS)
        isTicking = Number((await look(ask))['ticks']) > Number(first['ticks'])
      }
      const isMapRight = isDeepStrictEqual(first['members'], members)
      const isFeedRight = from + events.length === lines && events.every((event, at) => event === `${nameOf(from + at)}: line ${from + at}`)
      return {
        verified: isMapRight && isFeedRight && isTicking,
        text: `${formatCount(lines)} calls; its Map is ${isMapRight ? 'right' : 'wrong'}, its feed is ${isFeedRight ? 'complete' : 'wrong'}, and its timer ${isTicking ? 'goes on' : 'has stopped'}`,
      }
    },
  }
}
