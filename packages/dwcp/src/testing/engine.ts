// The host of docs/internals/wasm-abi.md for one class, in the calling thread. Like a node, it gets a state back by a replay of its inputs.
import { createCipheriv, randomBytes } from 'node:crypto'
import { cryptoFunction, messageOf } from '@dwcp/base'
import { findChangedVariables, instantiateSleepers, moduleTraits } from '@dwcp/wasm/internal'

/** A request with the ticket under which the class holds it. */
export interface Ticketed {
  readonly ticket: number
  readonly bytes: Uint8Array
}

/** What a class has done in one call. */
export interface Outcome {
  readonly answers: Ticketed[]
  readonly lines: string[]
  /** What it has replied while no request was open, as in `leave` and `enter`. */
  readonly replies: Uint8Array[]
  /** Why it was stopped. All that it has done in this call is then undone. */
  trap?: { readonly message: string; readonly note: string | undefined; readonly cause: unknown }
}

interface Input {
  readonly name: 'step' | 'enter' | 'leave'
  readonly nowMs: number
  /** What `receive` gives. The parts of a former state have the ticket -1. */
  readonly inbox: readonly Ticketed[]
  /** The build that a class which sleeps takes in the place of a call. */
  readonly upgrade?: Uint8Array
}

interface Exports extends Readonly<Record<Input['name'] | 'busy', (budget?: number) => number>> {
  readonly init?: () => void
  readonly memory: { readonly buffer: ArrayBuffer }
}

declare const WebAssembly: {
  readonly Module: new (bytes: Uint8Array) => object
  readonly Instance: new (module: object, imports: object) => { readonly exports: Exports }
}

const MAX_LOG_BYTES = 4096
const compiled = new WeakMap<Uint8Array, object>()

export class Engine {
  /** When the class wants its next slice. It is the time of the last one while there is more to do. */
  wakeMs: number = Number.NEGATIVE_INFINITY
  /** The module with which it began. */
  readonly module: Uint8Array
  readonly #key = randomBytes(32)
  readonly #inputs: Input[] = []
  readonly #compute = cryptoFunction()
  /** What `crypto` has given in the calls that have succeeded, and how many of these the instance has had. */
  readonly #cryptoResults: Uint8Array[] = []
  #cryptoCalls = 0
  #exports: Exports
  #sleepers: ReturnType<typeof instantiateSleepers> | undefined
  #nowMs = 0
  #inbox: Ticketed[] = []
  #openTicket = -1
  #note: string | undefined
  #outcome: Outcome = { answers: [], lines: [], replies: [] }

  constructor(module: Uint8Array) {
    this.module = module
    this.#exports = this.#instantiate()
  }

  /** Whether an upgrade would cut off calls or effects. */
  get isBusy(): boolean {
    return this.#exports.busy() > 0
  }

  get memory(): ArrayBuffer {
    return this.#exports.memory.buffer
  }

  get sleeps(): boolean {
    return this.#sleepers !== undefined
  }

  /** Gives a class that sleeps another build. It replies as `enter` does. */
  upgrade(nowMs: number, module: Uint8Array): Outcome {
    return this.#attempt({ name: 'enter', nowMs, inbox: [], upgrade: module })
  }

  /** Runs one slice, which takes the request and fires at most one timer. */
  step(nowMs: number, request?: Ticketed): Outcome {
    return this.#attempt({ name: 'step', nowMs, inbox: request === undefined ? [] : [request] })
  }

  /** Replies with the parts of the state. The engine can go on only after a {@link replay}. */
  leave(nowMs: number, orders: readonly Uint8Array[]): Outcome {
    return this.#attempt({ name: 'leave', nowMs, inbox: orders.map((bytes) => ({ ticket: -1, bytes })) })
  }

  enter(nowMs: number, parts: readonly Uint8Array[]): Outcome {
    return this.#attempt({ name: 'enter', nowMs, inbox: parts.map((bytes) => ({ ticket: -1, bytes })) })
  }

  /** Drops the instance, and brings a new one to the state after the last slice that has succeeded. */
  replay(): void {
    this.#exports = this.#instantiate()
    this.wakeMs = Number.NEGATIVE_INFINITY
    this.#cryptoCalls = 0
    for (const input of this.#inputs) this.#run(input)
    this.#cryptoResults.length = this.#cryptoCalls
  }

  #attempt(input: Input): Outcome {
    try {
      this.#run(input)
      if (input.name !== 'leave') this.#inputs.push(input)
      return this.#outcome
    } catch (error) {
      const outcome = {
        answers: [],
        replies: [],
        lines: this.#outcome.lines,
        trap: { message: messageOf(error), note: this.#note, cause: error },
      }
      this.replay()
      return outcome
    }
  }

  #run({ name, nowMs, inbox, upgrade }: Input): void {
    this.#nowMs = nowMs
    this.#inbox = inbox.toReversed()
    this.#openTicket = -1
    this.#note = undefined
    this.#outcome = { answers: [], lines: [], replies: [] }
    if (upgrade !== undefined) this.#outcome.replies.push(Buffer.from(JSON.stringify({ report: this.#sleepers?.upgrade(upgrade) })))
    if (upgrade !== undefined || this.#exports[name](0) !== 0) this.wakeMs = nowMs
  }

  #instantiate(): Exports {
    const stream = createCipheriv('aes-256-ctr', this.#key, Buffer.alloc(16))
    const random = (length: number): Buffer => stream.update(Buffer.alloc(length))
    const view = (at: number, length: number): Buffer => Buffer.from(exports.memory.buffer, at >>> 0, length)
    const answer = (ticket: number, at: number, length: number): void => {
      const bytes = Buffer.from(view(at, length))
      if (ticket >= 0) this.#outcome.answers.push({ ticket, bytes })
      else if (length > 1 || String(bytes) !== '?') this.#outcome.replies.push(bytes)
      // A class that enters asks what its constructors have changed.
      else
        for (const order of findChangedVariables(this.module, this.module, this.memory).orders) this.#inbox.push({ ticket, bytes: order })
    }
    const hold = (): number => {
      const ticket = this.#openTicket
      this.#openTicket = -1
      return ticket
    }
    const dwcp = {
      answer,
      hold,
      reply: (at: number, length: number) => answer(hold(), at, length),
      now: () => this.#nowMs,
      random: () => Number(random(8).readBigUInt64LE() >> 11n) / 2 ** 53,
      crypto: (at: number, length: number) => {
        const result = (this.#cryptoResults[this.#cryptoCalls++] ??= this.#compute(view(at, length)))
        view(at, length).set(result)
        return result.length
      },
      wake: (atMs: number) => void (this.wakeMs = atMs),
      note: (at: number, length: number) => void (this.#note = view(at, length).toString()),
      log: (at: number, length: number) => this.#outcome.lines.push(view(at, Math.min(length, MAX_LOG_BYTES)).toString()),
      fail: (at: number, length: number) => {
        const [message, note = this.#note] = view(at, length).toString().split('\0')
        this.#note = note
        throw new Error(message)
      },
      receive: (at: number, capacity: number) => {
        const next = this.#inbox.at(-1)
        if (next === undefined || next.bytes.length > capacity) return -1 - (next?.bytes.length ?? 0)
        view(at, next.bytes.length).set(next.bytes)
        this.#inbox.pop()
        this.#openTicket = next.ticket
        return next.bytes.length
      },
    }
    const wasi = {
      clock_time_get: (_id: number, _precision: bigint, at: number) => void view(at, 8).writeBigUInt64LE(BigInt(this.#nowMs) * 1_000_000n),
      random_get: (at: number, length: number) => view(at, length).set(random(length)),
    }
    const { module } = this
    const imports = { dwcp, wasi_snapshot_preview1: wasi }
    this.#sleepers = moduleTraits(module).sleeps ? instantiateSleepers(module, imports) : undefined
    if (this.#sleepers === undefined && !compiled.has(module)) compiled.set(module, new WebAssembly.Module(module))
    const exports: Exports = Object((this.#sleepers ?? new WebAssembly.Instance(Object(compiled.get(module)), imports)).exports)
    exports.init?.()
    return exports
  }
}
