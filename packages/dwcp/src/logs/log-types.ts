import type { NodeId, WorkloadId } from '@dwcp/interface'

/** One line that a program has logged, or in which its node says why it has failed. @public */
export interface LogLine {
  /** The time of day. */
  readonly timeMs: number
  readonly level: 'debug' | 'info' | 'warn' | 'error'
  /** The workload, or its shard. */
  readonly workload: WorkloadId
  /** The object whose code was running, up to 256 characters of its name. It is empty for the main object. */
  readonly object: string
  readonly node: NodeId
  readonly text: string
}

/** Chooses the lines of a log. @public */
export interface LogOptions {
  /** Goes on with the lines that come later, until `signal` aborts. */
  readonly follow?: boolean | undefined
  /** Takes only the lines of this object. The main object has the empty name. */
  readonly object?: string | undefined
  /** Takes only the lines of this level and above. */
  readonly level?: LogLine['level'] | undefined
  /** Takes only the lines from this time of day on. */
  readonly sinceMs?: number | undefined
  /** How many of the lines so far are given, the latest ones, from 0 to 10,000. @defaultValue 1,000 */
  readonly limit?: number | undefined
  /** Hears of a node whose lines are missing. */
  readonly onWarning?: ((warning: string) => void) | undefined
  readonly signal?: AbortSignal | undefined
}
