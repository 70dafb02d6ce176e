import { unsupported } from '../errors.js'
import { type EngineMemory, engine, type Imports } from '../module/engine-types.js'
import { MAX_LOG_BYTES, STEADY_EXPORT, WASI_MODULE } from '../module/host-functions.js'
import { WASM_PAGE_BYTES } from '../module/module-check.js'
import { PATCHED_MEMORY } from '../module/module-patch.js'
import { asksForChanges, changesSoFar } from '../quickjs/changed-variables.js'
import { SECRET_KEY_BYTES, SecretRandom } from '../secret-random.js'
import { SeededRandom } from '../seeded-random.js'
import { applyDiff, diffOf, pagesOf, SCRATCH, ZEROS } from './heap-diff.js'
import type { ShardHost } from './shard-host.js'

/** All that one turn gets from outside, so that it can be run again. */
export interface Turn {
  readonly call: 'serve' | 'fire' | 'leave' | 'enter' | 'split' | 'init'
  readonly inbox: readonly Uint8Array[]
  /** The memory of the build, with which a heap that enters asks to be compared. */
  readonly snapshot?: ArrayBuffer
  /** What `hold` gives. */
  readonly ticket: number
  readonly nowMs: number
  /** How far `nowMs` is ahead of the time of day. */
  readonly leadMs: number
  /** These are drawn when the turn first needs them. */
  seed?: number
  key?: Uint8Array
  /** What `crypto` has given, in the order of its calls. */
  cryptoResults?: Uint8Array[]
}

/** What a turn has done. Nothing of it has left the heap yet. */
export interface Outcome {
  /** Its answers in their order. Replies have the ticket -1, and those that begin with `!` are messages to the shard. */
  readonly sent: (readonly [ticket: number, bytes: Buffer])[]
  sentBytes: number
  /** What it has last said of its work. */
  note?: string
  /** Why it was stopped. The heap is then of no more use. */
  trap?: string
}

/** Where a turn's randomness and signatures come from, and where its lines and notes go. */
export type Surroundings = Pick<ShardHost, 'random' | 'secretBytes' | 'crypto' | 'log' | 'note'>

class Stop extends Error {}

/** What one turn of an object may send. Upgrades are bounded by the size of the heap. */
const MAX_SENT_BYTES = 64 << 20
const ANSWER_OVERHEAD_BYTES = 64
const MAX_REASON_BYTES = 32 << 10
/** A small object has used only the start of each free block. Erasing the rest would be slow, and make it take memory. */
const ERASED_BYTES = 32 << 10
/** Where a heap has the address of its allocator's first block, and the flag of a block in use. guest/assembly/glue.ts is the other side. */
const FIRST_BLOCK_AT = 1108
const IS_IN_USE = 2

/** One instance of a class's engine. It takes the heap of one object after another. */
export class Heap {
  readonly engine: object
  /** The differences that have made the memory of zeros. They describe it until it runs a turn. */
  layers: readonly Uint8Array[] = []
  /** The object that it had last. */
  owner = 0
  readonly #exports: Readonly<Record<string, ((value?: number) => number) | undefined>>
  readonly #memory: EngineMemory
  #bytes: Buffer = ZEROS
  /** The lead in the last turn, if the build has the time of day as its only clock. */
  #hiddenLeadMs = 0
  #running:
    | {
        turn: Turn
        around: Surroundings
        outcome: Outcome
        /** The turn's inbox with the answer to the heap's question, once it has asked. */
        inbox?: readonly Uint8Array[]
        received: number
        calls: number
        random?: SeededRandom
        secret?: SecretRandom
      }
    | undefined

  constructor(compiled: object) {
    const { exports } = new engine.Instance(compiled, this.#imports())
    const memory = exports[PATCHED_MEMORY]
    if (!(memory instanceof engine.Memory)) throw unsupported('its memory is not to be had')
    this.engine = compiled
    this.#exports = Object(exports)
    this.#memory = memory
  }

  get memory(): ArrayBuffer {
    return this.#memory.buffer
  }

  /** The size of the instance's memory, which never shrinks. */
  get memoryBytes(): number {
    return this.#view().length
  }

  /** The size of the object's heap. */
  get heapBytes(): number {
    return Math.min((this.#exports['size']?.() ?? 0) * WASM_PAGE_BYTES, this.memoryBytes)
  }

  /** How much of the heap is in use. It walks all blocks of the allocator, each of which has its size and its flags at byte 4. */
  get allocatedBytes(): number {
    const { heapBytes } = this
    const bytes = this.#view()
    let sum = 0
    for (let at = bytes.readUInt32LE(FIRST_BLOCK_AT) - 8; at >= 0 && at + 8 <= heapBytes;) {
      const head = bytes.readUInt32LE(at + 4)
      const lengthBytes = head - (head % 8)
      if (lengthBytes < 16) break
      if (head & IS_IN_USE) sum += lengthBytes
      at += lengthBytes
    }
    return sum
  }

  get isBusy(): boolean {
    return (this.#exports['busy']?.() ?? 0) > 0
  }

  /** How many jumps and calls its last turn has taken, as the engine counts them. */
  get steps(): number {
    return this.#exports['steps']?.() ?? 0
  }

  /** When its next timer is due. */
  get wakeMs(): number {
    const dueMs = this.#exports['due']?.() ?? Number.NaN
    return Number.isNaN(dueMs) ? Number.POSITIVE_INFINITY : Math.max(0, dueMs + this.#hiddenLeadMs)
  }

  /** Takes back the layers that the next object does not share, and applies its own. Nothing of the former object stays. */
  load(layers: readonly Uint8Array[]): void {
    const missing = Math.max(...layers.map(pagesOf)) - this.memoryBytes / WASM_PAGE_BYTES
    if (missing > 0) this.#memory.grow(missing)
    const differs = (layer: Uint8Array, at: number): boolean => layer !== layers[at] && Buffer.compare(layer, layers[at] ?? ZEROS) !== 0
    const first = this.layers.findIndex(differs)
    const shared = first < 0 ? this.layers.length : first
    for (const layer of [...this.layers.slice(shared), ...layers.slice(shared)]) applyDiff(this.#memory.buffer, layer)
    this.layers = layers
    const bytes = this.#view()
    // Writing to the parts that were never used would make them take memory.
    for (let to = SCRATCH[1]; to > SCRATCH[0]; to -= WASM_PAGE_BYTES) {
      const from = Math.max(SCRATCH[0], to - WASM_PAGE_BYTES)
      if (bytes.compare(ZEROS, 0, to - from, from, to) !== 0) bytes.fill(0, from, to)
    }
  }

  /** Gives its difference from `image`, which is what the layers `below` make. It can then load another object. */
  save(below: readonly Uint8Array[], image: ArrayBuffer): Uint8Array {
    const pages = Math.max(this.heapBytes, image.byteLength) / WASM_PAGE_BYTES
    if (pages * WASM_PAGE_BYTES > this.memoryBytes) this.#memory.grow(pages - this.memoryBytes / WASM_PAGE_BYTES)
    const erasing = (maxBytes: number): Uint8Array => {
      this.#exports['eraseFree']?.(maxBytes)
      return diffOf(this.#memory.buffer, pages, image)
    }
    const small = this.heapBytes > image.byteLength ? undefined : erasing(ERASED_BYTES)
    const diff = small !== undefined && small.length <= ERASED_BYTES ? small : erasing(this.heapBytes)
    this.layers = [...below, diff]
    return diff
  }

  /** @throws what is no fault of the object, and may not happen again in a replay. */
  run(turn: Turn, around: Surroundings): Outcome {
    const outcome: Outcome = { sent: [], sentBytes: 0 }
    this.#hiddenLeadMs = STEADY_EXPORT in this.#exports ? 0 : turn.leadMs
    this.#running = { turn, around, outcome, received: 0, calls: 0 }
    try {
      this.#exports[turn.call]?.()
    } catch (error) {
      if (error instanceof Stop) outcome.trap = error.message
      else if (error instanceof engine.RuntimeError) outcome.trap = 'the program was stopped because its engine has crashed'
      else throw error
    } finally {
      this.#running = undefined
    }
    return outcome
  }

  #view(): Buffer {
    // A memory that grows empties its former buffer.
    if (this.#bytes === ZEROS || this.#bytes.length === 0) this.#bytes = Buffer.from(this.#memory.buffer)
    return this.#bytes
  }

  #imports(): Imports {
    const part = (at: number, lengthBytes: number): Buffer => this.#view().subarray(at >>> 0, (at >>> 0) + (lengthBytes >>> 0))
    const running = () => {
      if (this.#running === undefined) throw new Error('the class has called its host between two turns')
      return this.#running
    }
    const answer = (ticket: number, at: number, lengthBytes: number): void => {
      const { outcome, turn } = running()
      outcome.sentBytes += lengthBytes + ANSWER_OVERHEAD_BYTES
      if (outcome.sentBytes > MAX_SENT_BYTES + (turn.call === 'leave' || turn.call === 'split' ? 2 * this.memoryBytes : 0))
        throw new Stop(`the program was stopped because it has sent more than ${MAX_SENT_BYTES} bytes without waiting`)
      outcome.sent.push([ticket, Buffer.from(part(at, lengthBytes))])
    }
    const dwcp = {
      answer,
      reply: (at: number, lengthBytes: number) => {
        const now = running()
        const { inbox, snapshot } = now.turn
        if (snapshot === undefined || !asksForChanges(part(at, lengthBytes))) return answer(-1, at, lengthBytes)
        now.inbox = inbox.toSpliced(now.received, 0, ...changesSoFar(() => snapshot, this.memory))
      },
      hold: () => running().turn.ticket,
      now: () => running().turn.nowMs - this.#hiddenLeadMs,
      // The shard asks `due` instead.
      sleep: () => {},
      random() {
        const now = running()
        now.random ??= SeededRandom.seeded((now.turn.seed ??= Math.floor(now.around.random() * 2 ** 53)))
        return now.random.unit()
      },
      crypto(at: number, lengthBytes: number) {
        const now = running()
        const request = part(at, lengthBytes)
        const result = ((now.turn.cryptoResults ??= [])[now.calls++] ??= now.around.crypto(request))
        request.set(result)
        return result.length
      },
      receive(at: number, capacityBytes: number) {
        const now = running()
        const next = (now.inbox ?? now.turn.inbox)[now.received]
        if (next === undefined || next.length > capacityBytes) return -1 - (next?.length ?? 0)
        part(at, next.length).set(next)
        now.received++
        return next.length
      },
      log: (at: number, lengthBytes: number) => running().around.log(part(at, Math.min(lengthBytes, MAX_LOG_BYTES))),
      note(at: number, lengthBytes: number) {
        const { outcome, around } = running()
        around.note((outcome.note = part(at, Math.min(lengthBytes, MAX_LOG_BYTES)).toString()))
      },
      fail(at: number, lengthBytes: number) {
        const [message, note] = part(at, Math.min(lengthBytes, MAX_REASON_BYTES)).toString().split('\0')
        if (note !== undefined) running().outcome.note = note
        throw new Stop(message)
      },
    }
    const wasi = {
      clock_time_get(_clock: number, _precision: bigint, at: number) {
        const { leadMs, nowMs } = running().turn
        part(at, 8).writeBigUInt64LE(BigInt(Math.floor(Math.max(0, nowMs - leadMs) * 1000)) * 1000n)
        return 0
      },
      random_get(at: number, lengthBytes: number) {
        const now = running()
        now.secret ??= new SecretRandom({ key: (now.turn.key ??= now.around.secretBytes(SECRET_KEY_BYTES)), position: 0 })
        now.secret.fill(part(at, lengthBytes))
        return 0
      },
    }
    return { dwcp, [WASI_MODULE]: wasi }
  }
}
