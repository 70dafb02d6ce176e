import type { MigrationProgress, MigrationReport } from '@dwcp/core'
import type { BundledProgram } from '../commands/program-source.js'

/** The link between the two nodes: the loopback of this host, or a link that the WAN lab emulates. */
export type DemoLink =
  | { readonly kind: 'loopback' }
  | {
      readonly kind: 'lan' | 'wan'
      readonly rttMs: number
      readonly rateBitsPerSecond: number
      /** The share of packets that are lost independently of each other, 0 to 1. */
      readonly lossRatio: number
    }

/**
 * Options of `runDemo`.
 *
 * @public
 */
export interface DemoOptions {
  /** `all`: the simulation with a hash chain, a key-value ledger and the class `room` beside it. @defaultValue 'all' */
  readonly workload?: BundledProgram | 'room' | 'all'
  /** The memory of the simulation, or the size of the key-value store's content. Up to 1.9 GiB. @defaultValue 64 MiB; for kv 8 MiB */
  readonly bytes?: number
  /** How much of its memory the simulation rewrites each second, 0 to 4 GiB/s. @defaultValue 20 MiB/s */
  readonly dirtyBytesPerSecond?: number
  /** @defaultValue loopback */
  readonly link?: DemoLink
  /**
   * The longest time that a workload should be stopped. If the rounds do not converge it takes longer, and the report shows it.
   * @defaultValue 100
   */
  readonly downtimeMs?: number
  /** Keeps the nodes, the workloads and the emulated network after the demo. @defaultValue false */
  readonly keep?: boolean
  /** Aborts the demo. Everything is cleaned up before the promise rejects with the signal's reason. */
  readonly signal?: AbortSignal
  /** Called at each step of the demo. */
  readonly onStep?: (step: DemoStep) => void
}

/** A step of the demo. */
export type DemoStep =
  | { readonly kind: 'place'; readonly place: string; readonly nodes: readonly DemoNode[] }
  | { readonly kind: 'filling'; readonly workload: string; readonly done: number; readonly of: number }
  | { readonly kind: 'ready'; readonly workloads: readonly DemoWorkload[]; readonly classes?: readonly DemoClass[] }
  | { readonly kind: 'answered'; readonly answered: number }
  | { readonly kind: 'begins'; readonly workload: string; readonly from: string; readonly to: string }
  | { readonly kind: 'progress'; readonly workload: string; readonly progress: MigrationProgress }
  | { readonly kind: 'verifying'; readonly workload: string; readonly done: number; readonly of: number }
  | { readonly kind: 'moved'; readonly from: string; readonly to: string; readonly migrations: readonly DemoMigration[] }

/** One of the two nodes of a demonstration. */
export interface DemoNode {
  readonly id: string
  readonly address: string
  readonly pid: number
  readonly directory: string
}

/** One program of a demonstration. */
export interface DemoWorkload {
  readonly id: string
  readonly program: BundledProgram
  /** A description of what the program does. */
  readonly about: string
}

/** A workload of a demonstration that is built from a class. */
export interface DemoClass extends Omit<DemoWorkload, 'program'> {
  /** The path of its source. */
  readonly file: string
}

/** The client's statistics of a period. */
export interface Conversation {
  readonly answered: number
  /** Requests without an answer in time. */
  readonly lost: number
  /** Answers which show that a request was done twice, or that the state went back to an earlier one. */
  readonly repeated: number
  /** Answers that contradict the client's own calculation. */
  readonly wrong: number
  /** Requests that were repeated because the answer was late. */
  readonly resent: number
  readonly latencyMs: { readonly p50: number; readonly p99: number; readonly max: number }
  /** The time between two answers. */
  readonly gapMs: { readonly median: number; readonly max: number }
}

/** The result of checking a workload's whole state. */
export interface Proof {
  readonly verified: boolean
  readonly text: string
}

/** The measured migration of one workload from one node to the other. */
export interface DemoMigration extends MigrationReport {
  /** The longest gap between two answers during the migration, minus the usual gap before it. */
  readonly downtimeMs: number
  readonly before: Conversation
  readonly during: Conversation
  readonly proof: Proof
}

/**
 * The measurements of a demonstration.
 *
 * @public
 */
export interface DemoReport {
  /** Whether all states and all answers were right, and no request was lost or repeated. */
  readonly verified: boolean
  /** The longest downtime of all migrations, as the client measured it. */
  readonly downtimeMs: number
  /** The duration of all migrations together. The bytes and rounds below are totals too. */
  readonly totalMs: number
  readonly rawBytes: number
  readonly wireBytes: number
  readonly rounds: number
  readonly place: string
  readonly nodes: readonly DemoNode[]
  readonly workloads: readonly DemoWorkload[]
  readonly classes?: readonly DemoClass[]
  readonly migrations: readonly DemoMigration[]
  /** The client's statistics of the whole demo. */
  readonly client: Conversation
  /** With `keep`, the commands that end the remaining processes and clean up. */
  readonly cleanUp?: readonly string[]
}
