/** All that happens in one run, as plain data. A seed adds only the noise: delays, keys, and what a power cut loses. */
export interface Schedule {
  /** For one that is kept as a test: the sentence that it holds to. */
  readonly about?: string
  /** Set if only the long form of the tests has time for it. */
  readonly isLong?: boolean
  readonly fleet: FleetOptions
  readonly steps: readonly Step[]
}

export interface FleetOptions {
  /** They are named `n0`, `n1` and so on. */
  readonly nodes: number
  /** How many of them form the group. The others only join the fleet. With 0, which needs plaintext, there is no group. @defaultValue all */
  readonly members?: number
  /** How many of the members vote. The others are added as learners, which needs plaintext. @defaultValue all */
  readonly voters?: number
  /** The most learners that one member sends the log to. @defaultValue the product's 100 */
  readonly fanOut?: number
  /** The nodes that begin with the last release. */
  readonly released?: readonly string[]
  /** Whether nodes and applications have identities and a trust store. @defaultValue plaintext */
  readonly identities?: boolean
  /** Further flags of `dwcp node`. @defaultValue `--mode datacenter`, which spares the megabytes that measure each link */
  readonly flags?: string
  /** The size of a segment of the group's log. @defaultValue 256 KiB, since the real 16 MiB take long to fill and to scan */
  readonly segmentBytes?: number
  /** After how many entries a member takes a snapshot. @defaultValue the product's, which no run reaches */
  readonly snapshotEntries?: number
  /** For how long it must stay calm at the end of the run. With 0, the run ends when it is healthy. @defaultValue 15,000 */
  readonly calmMs?: number
  /** @defaultValue the product's minute */
  readonly sleepAfterMs?: number
}

export type WorkloadKind = 'program' | 'class' | 'sleeping objects' | 'machine'

/**
 * What a node acknowledges: a call, a command, entries of the group's log, a candidate, an order about an owner, or a stored checkpoint.
 * A `new keeper` has just been named to the group, which has not recorded it yet.
 */
export const EVENTS = ['answer', 'command', 'append', 'vote', 'order', 'checkpoint', 'new keeper'] as const

export interface Step {
  /** The name of a fault, an operation or a check. */
  readonly do: string
  /** It first waits for the next such event, for at most 5 s. The host of that event then has the role `actor`. */
  readonly upon?: (typeof EVENTS)[number]
  /** The pause before it, from the end of the step before or from its event. A fault's step ends at once. */
  readonly afterMs?: number
  /**
   * The name of a node, or a role at that moment: the `first` host, the `leader` of the group, or for the workload its `owner`,
   * a `replica`, or a `bystander` without a copy. Roles keep a schedule meaningful when the product places things differently.
   * With a `fanOut`, a learner may be a `feeder` of others, or be `fed` by one. In `to`, `fed` and `source` are the neighbours of `on`.
   * A role that nobody has falls to any node.
   * @defaultValue any node
   */
  readonly on?: string
  /** A second node, named as `on` is. @defaultValue any other */
  readonly to?: string
  /** @defaultValue the first one, and for `start` the name `w` */
  readonly workload?: string
  /** How long a fault lasts. @defaultValue until the next `settle` */
  readonly forMs?: number
  /** How bad a fault or how large a write is, from 0 to 1. @defaultValue 0.5 */
  readonly strength?: number
  /** For a fault of single files: a regular expression for their paths. */
  readonly files?: string
  /** For `begin a move`: the phase in which the next step begins. @defaultValue the end of the move */
  readonly phase?: string
  /** For `expect a problem`: a regular expression for its words. */
  readonly says?: string
  /** Lets the next step begin before this operation has ended. */
  readonly inBackground?: boolean
  /** Lets the operator interrupt and repeat the commands of a recovery, and type them on any member. */
  readonly isClumsy?: boolean
  /** For `start many`: how many workloads it declares. */
  readonly count?: number
  /** For `start` and `start many`. */
  readonly as?: WorkloadOptions
}

export interface WorkloadOptions {
  readonly kind: WorkloadKind
  /** With false, it is lost with the process of its node. @defaultValue true */
  readonly isDurable?: boolean
  /** @defaultValue 1 */
  readonly replicas?: number
  /** Whether a spec declares it. A machine has none. */
  readonly isDeclared?: boolean
  /** The mean pause between two calls of each application, which also comes before the first. @defaultValue 1,000 */
  readonly pauseMs?: number
  /** How long the requests to a program are. Long ones cross the pages of its log. */
  readonly requestBytes?: number
  /** How much its log grows between two checkpoints, if no spec declares it. */
  readonly logBytes?: number
  /** Further settings of its durability, if no spec declares it. */
  readonly durable?: { readonly takeOverMs?: number; readonly whenFewer?: 'go on' | 'wait' }
}

/** JSON with one line for each step. */
export function printSchedule({ steps, ...head }: Schedule): string {
  const fields = Object.entries(head).map(([name, value]) => `  "${name}": ${JSON.stringify(value)},\n`)
  return `{\n${fields.join('')}  "steps": [\n${steps.map((step) => `    ${JSON.stringify(step)}`).join(',\n')}\n  ]\n}\n`
}
