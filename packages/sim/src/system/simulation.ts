import { crc32 } from 'node:zlib'
import { SeededRandom } from '../seeded-random.js'
import { Timeline } from '../timeline.js'
import { COSTS, type Costs } from './costs.js'

/** Why a run has failed. Failures of the same `check` count as the same fault when a schedule is made smaller. */
export class Failure extends Error {
  readonly check: string

  constructor(check: string, message: string, options?: ErrorOptions) {
    super(message, options)
    this.check = check
  }
}

export interface SimulationOptions {
  /** Gets a line for each message, write and sync. */
  readonly trace?: ((line: string) => void) | undefined
  /** @defaultValue the measured table */
  readonly costs?: Costs | undefined
}

/** The thread whose code runs, with the promises that it settles. */
export interface Running {
  /** Called when none of its microtasks is left. */
  endEvent(): void
  crash(error: unknown): void
}

const BATCH_STEPS = 256
const CRASHES = ['uncaughtException', 'unhandledRejection'] as const

/** Virtual time for code that awaits. It runs one event, then all the promises that this settles, and only then the next event. */
export class Simulation {
  readonly random: SeededRandom
  readonly costs: Costs
  running: Running | undefined
  readonly #timeline = new Timeline()
  readonly #trace: SimulationOptions['trace']
  readonly #digest = { low: 0, high: 0 }
  #hasMicrotasks = false
  #events = 0
  #end: ((failure?: Failure) => void) | undefined

  constructor(seed: number, { trace, costs = COSTS }: SimulationOptions = {}) {
    this.random = new SeededRandom(seed)
    this.costs = costs
    this.#trace = trace
  }

  get nowMs(): number {
    return this.#timeline.nowMs
  }

  /** How many events the threads have handled. */
  get events(): number {
    return this.#events
  }

  /** A checksum of all that was noted, with its times. */
  get digest(): string {
    return [this.#digest.high, this.#digest.low].map((word) => (word >>> 0).toString(16).padStart(8, '0')).join('')
  }

  /** Schedules a step of a kernel or of the network. It must settle no promise, since the next step follows at once. */
  after(delayMs: number, run: () => void): void {
    this.#timeline.after(delayMs, run)
  }

  /** Whoever drives the simulation waits with this, and so never runs in the middle of a thread's event. */
  sleep(ms = 0): Promise<void> {
    return new Promise((resolve) => this.later(ms, resolve))
  }

  later(delayMs: number, run: () => void): void {
    this.after(delayMs, () => {
      this.#hasMicrotasks = true
      run()
    })
  }

  beginEvent(thread: Running): void {
    this.running = thread
    this.#hasMicrotasks = true
    this.#events++
  }

  /** Adds to the trace. */
  note(who: string, what: string, detail: number | string, bytes?: Uint8Array): void {
    const digest = this.#digest
    const check = bytes === undefined ? 0 : crc32(bytes)
    digest.low = Math.imul(digest.low ^ check ^ (typeof detail === 'number' ? detail : crc32(detail)), 0x9e3779b1) + what.length
    digest.high = Math.imul(digest.high ^ (digest.low >>> 15) ^ (this.nowMs * 1e4), 0x85ebca6b) + who.charCodeAt(who.length - 1)
    this.#trace?.(`${(this.nowMs / 1000).toFixed(7)} ${who} ${what} ${detail}${bytes ? ` ${bytes.length} bytes, CRC ${check}` : ''}`)
  }

  /** Ends the run. Only the first failure counts. */
  fail(check: string, message: string, cause?: unknown): Failure {
    const failure = new Failure(check, message, { cause })
    this.#end?.(failure)
    return failure
  }

  /** Runs events until `main` settles or the run fails. Only one simulation can run at a time. */
  async run(main: () => Promise<void>): Promise<Failure | undefined> {
    const crash = (error: unknown): void => {
      if (this.running) this.running.crash(error)
      else this.#end?.(error instanceof Failure ? error : new Failure('simulator', String(error), { cause: error }))
    }
    // A test runner has listeners of its own, which would take a crash of a simulated process for one of the test.
    const emitter: NodeJS.EventEmitter = process
    const former = CRASHES.flatMap((name) => emitter.listeners(name).map((listener) => ({ name, listener })))
    for (const name of CRASHES) emitter.removeAllListeners(name).on(name, crash)
    const failure = await new Promise<Failure | undefined>((resolve) => {
      this.#end = (why) => {
        this.#end = undefined
        // What the last event has left behind still belongs to the run.
        setImmediate(resolve, why)
      }
      this.later(0, () => void main().then(() => this.#end?.()))
      this.#batch()
    })
    for (const name of CRASHES) emitter.off(name, crash)
    for (const { name, listener } of former) emitter.on(name, Object(listener))
    return failure
  }

  /** Each step gets a real immediate, since Node runs all ticks and microtasks between two of those. */
  readonly #batch = (): void => {
    if (this.#end === undefined) return
    for (let count = 0; count < BATCH_STEPS; count++) setImmediate(this.#step)
    setImmediate(this.#batch)
  }

  readonly #step = (): void => {
    const thread = this.running
    this.running = undefined
    thread?.endEvent()
    this.#hasMicrotasks = false
    while (this.#end !== undefined && !this.#hasMicrotasks)
      if (!this.#timeline.step()) this.fail('simulator', 'the run waits for something, and nothing is left to happen')
  }
}
