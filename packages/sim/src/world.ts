import type { NodeId } from '@dwcp/interface'
import { simError } from './errors.js'
import { type FaultOptions, FaultSchedule } from './fault-schedule.js'
import { type Damage, Hazards } from './hazards.js'
import { type LinkOptions, Network } from './network.js'
import { SeededRandom } from './seeded-random.js'
import { SimClock } from './sim-clock.js'
import type { DiskOptions } from './sim-disk.js'
import { type Program, SimNode, type WorldContext } from './sim-node.js'
import { uniform } from './spread.js'
import { Timeline } from './timeline.js'
import { Trace, type TraceOptions } from './trace.js'

export interface ClockOptions {
  /** The largest offset of a node's clock at the start, in either direction. @defaultValue 0 */
  readonly skewMsMax?: number
  /** The largest deviation of a clock's speed. 0.001 is a millisecond in a second. @defaultValue 0 */
  readonly driftRatioMax?: number
}

export interface WorldOptions extends TraceOptions {
  /** A safe integer of at least 0. Everything in the world follows from it. */
  readonly seed: number
  /** The time between two ticks of a node, by its own clock. @defaultValue 10 */
  readonly tickMs?: number
  readonly network?: LinkOptions
  readonly clocks?: ClockOptions
  readonly disk?: DiskOptions
  readonly faults?: FaultOptions
}

export interface NodeOptions {
  /**
   * Whether scheduled faults such as crashes, pauses and partitions may affect the node. Use false for a client that records a history.
   * @defaultValue true
   */
  readonly isExposed?: boolean
}

/** When a run stops. The first limit that is reached counts. */
export interface RunLimits<Node> {
  /** @defaultValue 100000 */
  readonly events?: number
  /** The simulated time to run for. @defaultValue Infinity */
  readonly forMs?: number
  /** Called after each event that has reached a node. It returns true to stop. */
  readonly until?: () => boolean
  /** Called with the node after each event that has reached one. It throws if an invariant is broken. */
  readonly check?: (acted: Node) => void
}

/**
 * Creates a world in which everything follows from one seed. `Message` is the type of messages, `Entry` that of log records, and `Values`
 * those of the named values on disks. Nothing in it waits for real time: a run is a loop that is over when `run` returns.
 */
export function createWorld<Message, Entry = never, Values extends object = Record<string, never>>(
  options: WorldOptions,
): World<Message, Entry, Values> {
  return new World(options)
}

export class World<Message, Entry, Values extends object> {
  readonly seed: number
  /** Random numbers for the scenario. */
  readonly random: SeededRandom
  readonly network: Network
  readonly #options: WorldOptions
  readonly #context: WorldContext<Message, Entry, Values>
  readonly #faults: FaultSchedule
  readonly #nodesRandom: SeededRandom
  #events = 0

  constructor(options: WorldOptions) {
    const root = new SeededRandom(options.seed)
    const timeline = new Timeline()
    const hazards = new Hazards()
    this.seed = options.seed
    this.random = root.stream('scenario')
    const trace = new Trace(options)
    this.network = new Network(timeline, root.stream('network'), hazards, trace, options.network ?? {})
    this.#options = options
    this.#nodesRandom = root.stream('nodes')
    const nodes = new Map<NodeId, SimNode<Message, Entry, Values>>()
    this.#context = { timeline, network: this.network, hazards, trace, nodes, tickMs: options.tickMs ?? 10, acted: undefined }
    const exposed = (): SimNode<Message, Entry, Values>[] => [...nodes.values()].filter((node) => node.isExposed)
    this.#faults = new FaultSchedule(timeline, this.network, root.stream('faults'), exposed, options.faults ?? {})
  }

  get nowMs(): number {
    return this.#context.timeline.nowMs
  }

  get events(): number {
    return this.#events
  }

  /** The disk faults so far, in order. A protocol cannot be blamed for data that they have destroyed. */
  get damage(): readonly Damage[] {
    return [...this.#context.hazards.damage]
  }

  /** Adds a node and starts it. `boot` is called now and at each later start. */
  add(
    id: NodeId,
    boot: (node: SimNode<Message, Entry, Values>) => Program<Message>,
    { isExposed = true }: NodeOptions = {},
  ): SimNode<Message, Entry, Values> {
    const { nodes, timeline } = this.#context
    if (nodes.has(id)) throw new RangeError(`There is a node ${id} already`)
    const { skewMsMax = 0, driftRatioMax = 0 } = this.#options.clocks ?? {}
    const random = this.#nodesRandom.stream(id)
    const clock = new SimClock(timeline, uniform(-skewMsMax, skewMsMax)(random), uniform(-driftRatioMax, driftRatioMax)(random))
    const node = new SimNode(id, this.#context, { boot, clock, disk: this.#options.disk ?? {}, random, isExposed })
    nodes.set(id, node)
    node.start()
    return node
  }

  /** Calls `run` after `delayMs` of simulated time, independent of the state of any node. */
  after(delayMs: number, run: () => void): void {
    this.#context.timeline.after(delayMs, run)
  }

  /** Ends all faults for good and starts every stopped node. From now on a correct protocol must make progress. */
  calm(): void {
    const { hazards, nodes } = this.#context
    hazards.cease()
    this.#faults.cease()
    this.network.healAll()
    for (const node of nodes.values()) {
      node.resume()
      node.start()
    }
  }

  /**
   * Runs events until one of the limits is reached. @returns true if that was `until`.
   *
   * @throws DwcpError ERR_SIM_RUN with the seed, the event and the latest lines of the trace, if a program or `check` throws.
   */
  run({ events = 100_000, forMs = Infinity, until, check }: RunLimits<SimNode<Message, Entry, Values>>): boolean {
    const { timeline } = this.#context
    const lastMs = timeline.nowMs + forMs
    try {
      for (let left = events; left > 0 && timeline.nextMs < Infinity && timeline.nextMs <= lastMs; left--) {
        const acted = this.#step()
        if (acted === undefined) continue
        check?.(acted)
        if (until?.() === true) return true
      }
      if (forMs < Infinity) timeline.idle(lastMs)
      return false
    } catch (cause) {
      const what = cause instanceof Error ? cause.message : String(cause)
      const where = `Seed ${this.seed}, event ${this.#events}, at ${timeline.nowMs.toFixed(3)} ms`
      const details = { seed: this.seed, event: this.#events, atMs: timeline.nowMs }
      throw simError('ERR_SIM_RUN', `${where}: ${what}\n${this.trace()}`, { cause, details })
    }
  }

  trace(): string {
    return this.#context.trace.lines().join('\n')
  }

  #step(): SimNode<Message, Entry, Values> | undefined {
    this.#events += 1
    this.#context.acted = undefined
    this.#context.timeline.step()
    return this.#context.acted
  }
}
