import type { WorkloadId } from './ownership.js'
import type { StoredBytes } from './stored-bytes.js'

/** The bytes of an archive that is being taken. */
export interface ArchiveBytes extends StoredBytes {
  /** What the archive says of itself, if it is made in this process. */
  readonly report?: ArchiveReport
}

/** Takes the bytes of an archive, and may keep each piece. It stops when `signal` aborts. */
export type ArchiveSink = (bytes: ArchiveBytes, signal: AbortSignal) => Promise<void>

/** How an archive is taken. */
export interface ArchiveOptions {
  /** The `state` of an earlier archive. If the driver still knows what has changed since, the new one has only that. */
  readonly since?: string | undefined
  readonly signal: AbortSignal
}

/** What an archive says of itself. */
export interface ArchiveReport {
  /** Whether its workload was off. */
  readonly isOff: boolean
  /** Present if later archives can build on it. */
  readonly state?: string
  /** Present if it has only the changes since that state. */
  readonly since?: string
  /** Names what the workload uses and the archive lacks, for a person. */
  readonly leftOut: readonly string[]
}

/** A whole archive, and then maybe one with its changes. */
export type ArchiveChain = readonly StoredBytes[]

/** How archives are restored. */
export interface ArchiveRestoreOptions {
  /** The identities of the disks that the restored ones replace. */
  readonly replaces: readonly string[]
  /**
   * Lets the restored disks take the place of those that are here, in one step that a crash cannot split. `noteFor` makes their note
   * from that of the archive. @defaultValue disks that are here refuse the restore
   */
  readonly inPlace?: { noteFor(archived: string | undefined): string }
  /** Whether it is only a drill, which reads back what it writes. @defaultValue false */
  readonly isTrial?: boolean
  readonly signal: AbortSignal
}

/** Backs up and restores the workloads of a kind that has disks. An archive holds all disks of one as they were at one moment. */
export interface ArchiveStore {
  /** Takes the archive of a workload that is off. One that runs has its own `archive`. */
  take(id: WorkloadId, sink: ArchiveSink, options: ArchiveOptions): Promise<void>
  /** Makes a workload that is off. @returns sentences about what its user has to know */
  restore(id: WorkloadId, archives: ArchiveChain, options: ArchiveRestoreOptions): Promise<readonly string[]>
}
