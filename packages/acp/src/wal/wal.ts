import { checkInteger, checkString } from '@dwcp/base'
import { DwcpError } from '@dwcp/interface'
import type { Term } from '../raft/entry.js'
import type { Index } from '../raft/quorum.js'

/** Names one of the logs of a process: that of one group in one epoch. */
export interface LogId {
  readonly cluster: string
  readonly group: string
  readonly epoch: number
}

export function nameOf({ cluster, group, epoch }: LogId): string {
  checkString('cluster', cluster)
  checkString('group', group)
  checkInteger('epoch', epoch, { min: 0 })
  return JSON.stringify([cluster, group, epoch])
}

/** One entry as it is stored. */
export interface LogEntry {
  readonly index: Index
  readonly term: Term
  readonly data: Uint8Array
}

/** A stored state of an application, in a file or in memory. */
export interface StoredState {
  readonly lengthBytes: number
  /**
   * Reads the state in pieces. With `lends` they share one buffer, so each is valid only until the next one is asked for.
   *
   * @throws `ERR_ACP_DAMAGED` if it is damaged, which may show only at its end.
   */
  read(options?: { readonly lends?: boolean }): AsyncIterable<Uint8Array>
  /** Resolves with the time at which its file was written. @throws `ENOENT`, or `ERR_ACP_DAMAGED` if that is cut. */
  requireFile?(): Promise<number>
  /** Deletes the state. Call it when no log refers to it and nobody reads it. Otherwise it stays until the log is opened again. */
  discard(): Promise<void>
}

/** A state that replaces all entries up to `index`. If the log has no entry of this term at `index`, it replaces the later ones, too. */
export interface LogSnapshot {
  readonly index: Index
  readonly term: Term
  readonly state: StoredState
}

/** One atomic write. Do not change its bytes before it is finished. */
export interface LogWrite {
  readonly ballot?: Uint8Array | undefined
  readonly snapshot?: LogSnapshot | undefined
  /** Replace all stored entries from the first of these on. */
  readonly entries?: readonly LogEntry[]
  /**
   * Ends the damaged state of a log. Set it when the log has all committed entries of its group again, and the ballot is of a term in which
   * this member cannot have voted before. Until then the log is reported as damaged each time it is recovered.
   */
  readonly isRepaired?: boolean
}

/** The content of a log after a start, and what may be missing from it. */
export interface RecoveredLog {
  readonly ballot: Uint8Array | undefined
  /** False if a later ballot may have been lost. Then this member must not vote in a term that the lost one could be of. */
  readonly isBallotKnown: boolean
  readonly snapshot: LogSnapshot | undefined
  /** The entries behind the snapshot, in order. */
  readonly entries: readonly LogEntry[]
  /** Set if entries from this index on may have been lost. Then the log was longer than `entries`. */
  readonly unknownFrom: Index | undefined
}

/** The log of one group in a {@link Wal}. */
export interface WalLog {
  /** Whether many files are kept only for this log's oldest entries. A new snapshot would free them. */
  readonly isInTheWay?: boolean
  /** Reads the log. The first call is quick. After that or after a write, other writes wait while it is read again. */
  recover(): Promise<RecoveredLog>
  /**
   * Resolves when this write and all earlier ones are on disk.
   *
   * @throws `ERR_ACP_WAL_GAP`, `ERR_ACP_WAL_FULL`, `ERR_ACP_WAL_STOPPED`, `ERR_ACP_WAL_CLOSED`
   */
  write(write: LogWrite): Promise<void>
  /**
   * Stores a state for a later snapshot, piece by piece, while other writes continue.
   *
   * @throws the errors of `write` and of `pieces`. Then nothing of the state is kept.
   */
  store(pieces: AsyncIterable<Uint8Array>): Promise<StoredState>
  /** Deletes the log. A new one of the same name begins empty. */
  remove(): Promise<void>
}

/** The write-ahead log of all groups in a process. */
export interface Wal extends AsyncDisposable {
  log(id: LogId): WalLog
  /** The names of all logs, in the order in which they were first written. */
  logs(): readonly LogId[]
  /**
   * Looks for a file of entries that is gone or cut, and with `pace`, which it awaits between reads, for a changed byte. If there is one, the
   * log goes on in a new file and resolves with what it has found. The entries of all logs must then be written again.
   */
  leaveDamage?(pace?: (bytes: number) => Promise<void>): Promise<string | undefined>
  /** Closes the log after all pending writes. Idempotent. */
  close(): Promise<void>
}

/**
 * The error codes of a write-ahead log.
 *
 * - `ERR_ACP_DAMAGED`: a stored state is damaged.
 * - `ERR_ACP_WAL_CLOSED`: the log was closed.
 * - `ERR_ACP_WAL_FULL`: the disk is full. Nothing of the write was kept. Repeat it before any later write.
 * - `ERR_ACP_WAL_GAP`: the entries do not follow each other, or do not follow the log.
 * - `ERR_ACP_WAL_LOCKED`: another process uses the directory.
 * - `ERR_ACP_WAL_STOPPED`: a write or sync failed (`cause`), so it is unknown what is on the disk. End the process and start it again.
 */
export type WalErrorCode =
  'ERR_ACP_DAMAGED' | 'ERR_ACP_WAL_CLOSED' | 'ERR_ACP_WAL_FULL' | 'ERR_ACP_WAL_GAP' | 'ERR_ACP_WAL_LOCKED' | 'ERR_ACP_WAL_STOPPED'

export function walError(code: WalErrorCode, message: string, cause?: unknown): DwcpError<WalErrorCode> {
  return new DwcpError(code, message, { retryable: code === 'ERR_ACP_WAL_FULL', ...(cause === undefined ? {} : { cause }) })
}

/** @throws `ERR_ACP_WAL_GAP` unless `entries` follow each other and the log. */
export function checkOrder(entries: readonly LogEntry[], snapshotIndex: Index, lastIndex: Index): void {
  const [first] = entries
  if (!first) return
  if (first.index <= snapshotIndex || first.index > lastIndex + 1) {
    throw walError('ERR_ACP_WAL_GAP', `entry ${first.index} does not go into a log from ${snapshotIndex + 1} to ${lastIndex}`)
  }
  const wrong = entries.find((entry, offset) => entry.index !== first.index + offset)
  if (wrong) throw walError('ERR_ACP_WAL_GAP', `entry ${wrong.index} does not follow the one before it in the same write`)
}
