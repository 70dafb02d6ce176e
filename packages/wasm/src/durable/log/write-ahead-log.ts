import type { LogPosition, LogRecord } from '@dwcp/interface'

/** A state that a {@link WriteAheadLog} has stored. */
export interface StoredSnapshot {
  readonly lengthBytes: number
  /** With `lends`, each piece may be valid only until the next one is asked for. */
  read(options?: { readonly lends?: boolean }): AsyncIterable<Uint8Array>
  requireFile?(): Promise<number>
  discard(): Promise<void>
}

/** The log of one workload: `WalLog` of `@dwcp/acp`. */
export interface WorkloadLog {
  readonly isInTheWay?: boolean
  recover(): Promise<{
    readonly snapshot: (LogPosition & { readonly state: StoredSnapshot }) | undefined
    readonly entries: readonly LogRecord[]
    readonly unknownFrom: number | undefined
  }>
  write(write: {
    readonly snapshot?: LogPosition & { readonly state: StoredSnapshot }
    readonly entries?: readonly LogRecord[]
    readonly isRepaired?: boolean
  }): Promise<void>
  /** It is done with each piece before it asks for the next one. */
  store(pieces: AsyncIterable<Uint8Array>): Promise<StoredSnapshot>
  remove(): Promise<void>
}

/** The logs of all durable workloads of a node: `Wal` of `@dwcp/acp`. */
export interface WriteAheadLog {
  log(id: { readonly cluster: string; readonly group: string; readonly epoch: number }): WorkloadLog
  logs(): readonly { readonly group: string }[]
  leaveDamage?(pace?: (bytes: number) => Promise<void>): Promise<string | undefined>
  close(): Promise<void>
}
