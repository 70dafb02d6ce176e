import type { WorkloadDisks } from './disks.js'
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
  /** Set if it is for a snapshot or a clone. It then has only the disks, and the driver records their changes apart from those for backups. */
  readonly use?: 'snapshot' | 'clone' | undefined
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
  readonly inPlace?: {
    noteFor(archived: string | undefined): string
    /** The uid of the workload, which it keeps also if its disks get a new identity. */
    readonly uid?: string | undefined
    /**
     * Makes them the next generation of the disks that are here, whose workload may run while they are written. It is called when they are
     * whole, and must turn that off.
     */
    readonly takeOver?: () => Promise<void>
    /** As `takeOver`, for disks that get an identity of their own. The workload may run on any node. */
    readonly turnOff?: (() => Promise<void>) | undefined
    /** Is asked before the disks are written and before `takeOver`, if the workload runs. It throws if the node would not boot it again. */
    readonly requireRoom?: (memoryBytes: number) => void
  }
  /** Makes it a clone, with an identity of its own for its guest. It gets these `ports`, or else some that none of the `others` has. */
  readonly clone?: { readonly ports?: readonly string[] | undefined; readonly others: readonly Pick<WorkloadDisks, 'fields'>[] } | undefined
  /** Set if it gets another name than it had. It is then a clone also without `clone` if it is on a LAN, where its original may turn up. */
  readonly isRenamed?: boolean | undefined
  /** Is called if a clone must not start by itself, with the note of its archive. It gives the note that keeps it off. */
  readonly leaveOff?: ((archived: string | undefined) => string) | undefined
  /** The archived workload as the fleet has it now. The restored one gets its ports and hosts, so that no right comes back. */
  readonly original?: Pick<WorkloadDisks, 'fields'> | undefined
  /** Whether it is only a drill, which reads back what it writes. @defaultValue false */
  readonly isTrial?: boolean
  readonly signal: AbortSignal
}

/** The disks of a workload as they were at one moment. */
export interface Snapshot {
  readonly workload: WorkloadId
  readonly name: string
  readonly description?: string | undefined
  readonly takenMs: number
  /** When it was taken or last restored. The next snapshot builds on the one that was used last. */
  readonly usedMs: number
  /** The identity that the disks had. */
  readonly identity: string
  /** The room that it takes beside the snapshots on which it builds. */
  readonly storedBytes: number
  /** Present if it is known to be damaged. */
  readonly problem?: string | undefined
}

/** What is said of a snapshot when it is taken. */
export interface SnapshotOrder extends Pick<Snapshot, 'name' | 'description' | 'identity'> {
  /** The name of the snapshot to build on. */
  readonly parent?: string | undefined
  /** How many snapshots of the workload this node may have with the new one. @defaultValue any number */
  readonly most?: number | undefined
  /** Gets the workload's archive, with only the changes since that state if its node still knows them, and resolves as `keep` does. */
  readonly read: <T>(since: string | undefined, keep: (archive: StoredBytes) => Promise<T>) => Promise<T>
  readonly signal: AbortSignal
}

/** A file that a snapshot needs, as one node offers it to another. */
export interface SnapshotFile {
  /** Names its content, on all nodes alike. */
  readonly state: string
  /** Absent if it is offered only because others build on it. */
  readonly name?: string | undefined
  /** The state on which it builds. */
  readonly since?: string | undefined
  readonly sizeBytes: number
  readonly usedMs: number
}

/** What a node does with its snapshots in the background. None of it holds up an order, and a deletion makes it reject. */
export interface SnapshotCare {
  /** Reads all files of a workload's snapshots, so that `list` shows their damage. It awaits `pace` for each piece. */
  verify(id: WorkloadId, pace: (bytes: number) => Promise<void>, signal: AbortSignal): Promise<void>
  /** Gives these snapshots to another node, and deletes those whose states `give` returns from that node's `accept`. */
  handOver(
    id: WorkloadId,
    names: readonly string[],
    give: (files: readonly SnapshotFile[], signal: AbortSignal) => Promise<readonly string[]>,
    signal: AbortSignal,
  ): Promise<void>
  /** Gives `sink` the file of a state, byte for byte. */
  send(id: WorkloadId, state: string, sink: ArchiveSink, signal: AbortSignal): Promise<void>
  /**
   * Fetches the files that are missing or damaged here, if there is room for all. It leaves out a snapshot whose name another one has.
   * @returns the states of the snapshots that are now synced and verified here
   */
  accept(
    id: WorkloadId,
    files: readonly SnapshotFile[],
    fetch: (state: string, keep: (bytes: StoredBytes) => Promise<void>, signal: AbortSignal) => Promise<unknown>,
    signal: AbortSignal,
  ): Promise<readonly string[]>
}

/** The snapshots that one node keeps. Their workloads may be on any node. */
export interface SnapshotStore {
  /** Without it, they are not verified in the background, and stay where they are. */
  readonly care?: SnapshotCare
  /** Lists those of one workload or of all, the oldest first. */
  list(id?: WorkloadId): Promise<readonly Snapshot[]>
  /** @returns what the snapshot lacks, for a person */
  take(id: WorkloadId, order: SnapshotOrder): Promise<readonly string[]>
  /** Verifies a snapshot, and gives it to `sink` as a whole archive. With `isRestore`, it counts as used afterwards. */
  read(
    id: WorkloadId,
    name: string,
    sink: ArchiveSink,
    options: { readonly isRestore: boolean; readonly signal: AbortSignal },
  ): Promise<void>
  /**
   * Deletes one snapshot, or without a name all. That needs no room. With `takenMs`, it deletes only one of that time, and misses none.
   * @returns why some of its room is still taken, if it is
   */
  delete(id: WorkloadId, name: string | undefined, signal: AbortSignal, takenMs?: number): Promise<string | undefined>
}

/** Backs up and restores the workloads of a kind that has disks. An archive holds all disks of one as they were at one moment. */
export interface ArchiveStore {
  readonly snapshots?: SnapshotStore
  /** Takes the archive of a workload that is off. One that runs has its own `archive`. */
  take(id: WorkloadId, sink: ArchiveSink, options: ArchiveOptions): Promise<void>
  /** Makes a workload that is off. @returns sentences about what its user has to know */
  restore(id: WorkloadId, archives: ArchiveChain, options: ArchiveRestoreOptions): Promise<readonly string[]>
  /** Makes a file of each disk of a whole archive, which other programs can use. It resolves when the archive is verified. */
  exportDisks?(archive: StoredBytes, options: DiskExportOptions): Promise<DiskExport>
}

/** Bytes of an exported file. Later ones cover earlier ones, and what none covers holds zeros. */
export interface ExportedBytes {
  readonly name: string
  readonly offsetBytes: number
  readonly bytes: Uint8Array
}

/** Where an export goes. */
export interface DiskExportOptions {
  /** Gets each file first without any bytes. It may use the bytes until it resolves. */
  readonly write: (bytes: ExportedBytes) => Promise<void>
  readonly signal: AbortSignal
}

/** An export that has read its archive. */
export interface DiskExport {
  /** The name of each file, and the size of the disk in it. */
  readonly disks: readonly { readonly name: string; readonly sizeBytes: number }[]
  /** The drives that the archive lacks, in words. */
  readonly leftOut: readonly string[]
  /** What is still to be written. No file can be used without it. */
  readonly rest: Iterable<ExportedBytes>
}
