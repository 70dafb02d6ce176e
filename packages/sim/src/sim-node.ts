import type { NodeId } from '@dwcp/interface'
import type { Damage, Hazards } from './hazards.js'
import type { Network } from './network.js'
import type { SeededRandom } from './seeded-random.js'
import type { SimClock } from './sim-clock.js'
import { type DiskOptions, SimDisk } from './sim-disk.js'
import type { Timeline } from './timeline.js'
import type { Trace } from './trace.js'

/** The program of a node, which runs from a start to the next crash. */
export interface Program<Message> {
  /** Called for each message. It is the same object that was sent, so neither side may change it. */
  receive(from: NodeId, message: Message): void
  /** Called every `tickMs` of the node's own clock, with the time of that clock. */
  tick?(nowMs: number): void
}

export interface WorldContext<Message, Entry, Values extends object> {
  readonly timeline: Timeline
  readonly network: Network
  readonly hazards: Hazards
  readonly trace: Trace
  readonly nodes: Map<NodeId, SimNode<Message, Entry, Values>>
  readonly tickMs: number
  /** The node that the present event has reached, if any. */
  acted: SimNode<Message, Entry, Values> | undefined
}

export interface SimNodeOptions<Message, Entry, Values extends object> {
  /** Called at each start. It returns a new program, which knows only what is on the disk. */
  readonly boot: (node: SimNode<Message, Entry, Values>) => Program<Message>
  readonly clock: SimClock
  readonly disk: DiskOptions
  readonly random: SeededRandom
  /** Whether scheduled faults may affect the node. */
  readonly isExposed: boolean
}

/** A simulated machine. It has the functions that its program uses, and those by which the world crashes and pauses it. */
export class SimNode<Message, Entry, Values extends object> {
  readonly id: NodeId
  readonly clock: SimClock
  readonly disk: SimDisk<Entry, Values>
  /** Random numbers for the program, for example for election timeouts. */
  readonly random: SeededRandom
  readonly isExposed: boolean
  readonly #context: WorldContext<Message, Entry, Values>
  readonly #boot: (node: SimNode<Message, Entry, Values>) => Program<Message>
  #isRunning = false
  #program: Program<Message> | undefined
  /** Counts the crashes, so that timers from before a crash are ignored after it. */
  #crashCount = 0
  /** The events that arrived while the node was paused; undefined while it is not. */
  #deferred: (() => void)[] | undefined

  constructor(
    id: NodeId,
    world: WorldContext<Message, Entry, Values>,
    { boot, clock, disk, random, isExposed }: SimNodeOptions<Message, Entry, Values>,
  ) {
    this.id = id
    this.clock = clock
    this.random = random.stream('program')
    this.isExposed = isExposed
    this.#context = world
    this.#boot = boot
    const { timeline, hazards } = world
    const report = (what: Damage['what']): void => {
      hazards.damage.push({ atMs: timeline.nowMs, node: id, what })
      this.log(`disk: ${what}`)
    }
    this.disk = new SimDisk({ random: random.stream('disk'), hazards, later: (delayMs, run) => this.#runLater(delayMs, run), report }, disk)
  }

  get isRunning(): boolean {
    return this.#isRunning
  }

  send(to: NodeId, message: Message): void {
    if (!this.#isRunning) return
    const { network, nodes } = this.#context
    const isUnderWay = network.carry(this.id, to, () => nodes.get(to)?.hear(this.id, message))
    if (!isUnderWay) this.log(`× ${to}`, message)
  }

  /** Calls `run` after `delayMs` of this node's clock, unless the node has crashed by then. */
  after(delayMs: number, run: () => void): void {
    this.#runLater(this.clock.simulatedMs(delayMs), run)
  }

  /** Adds a line to the trace. The detail is formatted only when the trace is read. */
  log(what: string, detail?: unknown): void {
    this.#context.trace.add(this.#context.timeline.nowMs, this.id, what, detail)
  }

  /** Stops the program at once, like a loss of power. A program can also call it when it must not continue. */
  crash(restartAfterMs?: number): void {
    if (!this.#isRunning) return
    this.log('crashes')
    this.#isRunning = false
    this.#program = undefined
    this.#deferred = undefined
    this.#crashCount += 1
    this.disk.crash()
    if (restartAfterMs !== undefined) this.#context.timeline.after(restartAfterMs, () => this.start())
  }

  /** Starts the program with the content of the disk. If it already runs, nothing happens. */
  start(): void {
    if (this.#isRunning) return
    this.log('starts')
    this.#isRunning = true
    const crashCount = this.#crashCount
    const program = this.#boot(this)
    if (crashCount !== this.#crashCount) return
    this.#program = program
    this.#context.acted = this
    if (program.tick !== undefined) this.#tick(program, this.random.unit())
  }

  /** Pauses the node like a stopped process: its clock goes on, and all events wait until it resumes. */
  pause(): void {
    if (!this.#isRunning || this.#deferred !== undefined) return
    this.log('stands still')
    this.#deferred = []
  }

  resume(): void {
    const missed = this.#deferred
    if (missed === undefined) return
    this.log('goes on')
    this.#deferred = undefined
    for (const run of missed) this.#context.timeline.after(0, run)
  }

  /** @internal */
  hear(from: NodeId, message: Message): void {
    const program = this.#program
    if (program === undefined) return
    if (this.#deferred !== undefined) return void this.#deferred.push(() => this.hear(from, message))
    this.#context.acted = this
    this.log(`← ${from}`, message)
    program.receive(from, message)
  }

  #tick(program: Program<Message>, part = 1): void {
    this.after(this.#context.tickMs * part, () => {
      program.tick?.(this.clock.nowMs())
      this.#tick(program)
    })
  }

  #runLater(delayMs: number, run: () => void): void {
    const crashCount = this.#crashCount
    const enter = (): void => {
      if (crashCount !== this.#crashCount) return
      if (this.#deferred !== undefined) return void this.#deferred.push(enter)
      this.#context.acted = this
      run()
    }
    this.#context.timeline.after(delayMs, enter)
  }
}
