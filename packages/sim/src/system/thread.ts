import type { Host } from './host.js'
import type { Running, Simulation } from './simulation.js'

/** The phases of a turn of libuv's loop, in their order. After a stall, timers thus fire before what has arrived meanwhile is read. */
const PHASES = ['timer', 'io', 'immediate'] as const
type Phase = (typeof PHASES)[number]

export interface ThreadParts {
  readonly host: Host
  /** Called before each event. */
  enter(): void
  /** Whether its process is stopped. */
  isFrozen(): boolean
  /** Called when nothing keeps its event loop alive any more. */
  onIdle(): void
  onCrash(error: unknown): void
}

/**
 * An event loop. An event runs at one moment and is charged processor time, for which the thread's next event waits, and so does all
 * that the event sends. While more threads want to run than the host has cores, that time is stretched for each.
 */
export class Thread implements Running {
  readonly host: Host
  readonly simulation: Simulation
  isDead = false
  /** How many timers, sockets and calls keep it alive. */
  references = 0
  /** How long it has been busy, or has waited for a core. */
  busyMs = 0
  /** When it has done all that it was charged. */
  freeAtMs = 0
  readonly #parts: ThreadParts
  readonly #queues: Readonly<Record<Phase, (() => void)[]>> = { timer: [], io: [], immediate: [] }
  #phase: Phase = 'immediate'
  /** The events of the present phase, the next one last. */
  #turn: (() => void)[] = []
  #waiting = 0
  #blocks = 0
  #stretch = 1
  #isScheduled = false

  constructor(parts: ThreadParts) {
    this.#parts = parts
    this.host = parts.host
    this.simulation = parts.host.simulation
  }

  /** How far the thread is ahead of the simulation, because of what it was charged. */
  get owedMs(): number {
    return Math.max(0, this.freeAtMs - this.simulation.nowMs)
  }

  post(phase: Phase, run: () => void): void {
    if (this.isDead) return
    this.#queues[phase].push(run)
    this.#waiting++
    this.wake()
  }

  /** Charges processor time. */
  spend(ms: number): void {
    this.freeAtMs = Math.max(this.freeAtMs, this.simulation.nowMs) + ms * this.#stretch
    this.busyMs += ms * this.#stretch
    this.host.processorMs += ms
  }

  /** Keeps it from its next event, as a system call does that has not returned. @returns the function that ends that */
  block(): () => void {
    this.#blocks++
    return () => {
      this.#blocks--
      this.wake()
    }
  }

  wake(): void {
    if (this.#isScheduled || this.#waiting === 0) return
    this.#isScheduled = true
    this.simulation.after(this.owedMs, this.#step)
  }

  endEvent(): void {
    if (this.#waiting > 0) this.wake()
    else if (this.references === 0 && this.#blocks === 0 && !this.isDead) this.#parts.onIdle()
  }

  crash(error: unknown): void {
    if (!this.isDead) this.#parts.onCrash(error)
  }

  readonly #step = (): void => {
    this.#isScheduled = false
    if (this.isDead || this.#blocks > 0 || this.#parts.isFrozen()) return
    if (this.owedMs > 0) return this.wake()
    // A thread that has slept begins with its timers.
    if (this.freeAtMs < this.simulation.nowMs && this.#turn.length === 0) this.#phase = 'immediate'
    while (this.#turn.length === 0) {
      this.#phase = PHASES[PHASES.indexOf(this.#phase) + 1] ?? 'timer'
      if (this.#queues[this.#phase].length > 0) this.#turn = this.#queues[this.#phase].splice(0).toReversed()
    }
    this.#waiting--
    this.#stretch = this.host.takeCore(this)
    this.simulation.beginEvent(this)
    this.#parts.enter()
    this.spend(this.simulation.costs.event)
    this.#turn.pop()?.()
  }
}

/** What keeps a thread alive while it is active, unless it is unreferenced. */
export class Handle {
  readonly #thread: Thread
  #isActive = false
  #hasRef = true

  constructor(thread: Thread) {
    this.#thread = thread
  }

  get hasRef(): boolean {
    return this.#hasRef
  }

  set(isActive: boolean, hasRef: boolean = this.#hasRef): void {
    this.#thread.references += Number(isActive && hasRef) - Number(this.#isActive && this.#hasRef)
    this.#isActive = isActive
    this.#hasRef = hasRef
  }

  setRef(hasRef: boolean): void {
    this.set(this.#isActive, hasRef)
  }
}
