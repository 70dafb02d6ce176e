import type { CopyCheck, CopyVerdict } from './durability.js'
import type { WorkloadId } from './ownership.js'

/** The disks that one node has of a workload, whether that runs or is off. */
export interface WorkloadDisks {
  readonly id: WorkloadId
  /** A random name that blank disks get. It stays with them through boots and moves. */
  readonly identity: string
  /** Grows with each boot and each move. Disks that have not taken over yet have the generation that they would get. */
  readonly generation: number
  /** The identities that an operator has given up for this one. Their disks are kept, but no start uses them. */
  readonly replaces: readonly string[]
  /**
   * - `own`: the workload was here last, as far as this node knows.
   * - `unsettled`: a move was handing them over, and its outcome is not known here.
   * - `copy`: the workload has left, or has not arrived.
   */
  readonly standing: 'own' | 'unsettled' | 'copy'
  /** The fields of the spec with which it starts again. */
  readonly fields: Readonly<Record<string, string>>
  /** What the node has asked the driver to keep with the disks, in at most 1,000 characters. It moves with them. */
  readonly note?: string
  /** The room that the files take, which is 0 for a workload that has none. */
  readonly sizeBytes: number
  /** Set if a file of its own disks is gone. It starts again only when that is back, or with `isBlank`. */
  readonly isIncomplete?: boolean
  /**
   * Set on a keeper's copy that got every write up to the end of a run, and has not been written to since. It is the epoch of that run, so
   * the copy is equal to the newest disks for as long as the name has no later one.
   */
  readonly finalEpoch?: number
  /** Why disks that are at rest no longer hold what they held. Only an operator's order starts them. */
  readonly damage?: string
  /** Takes the place of `finalEpoch` on a copy with `damage`, so that no version counts it. */
  readonly damagedEpoch?: number
  /** A digest of what the disks held when they were first read at rest. Equal copies have the same. */
  readonly checksum?: string
  /** Set if the workload was durable when it last had these disks: how many copies it was to have beside its owner's. */
  readonly replicas?: number
  /** Set unless its last run here has come to an end of its own or by an order. Its node starts it again after a power cut. */
  readonly wasCutOff?: boolean
  /** What its operator has to mend, as the rest of a sentence that begins with the workload's name. */
  readonly problem?: string
}

/**
 * The uid of the workload that has these disks, or had those of a snapshot. It is the beginning of their identity, since that passes
 * unchanged through the nodes and the files of 3.4.0. Disks that replace others of the same workload differ only in the rest.
 */
export const uidOfDisks = ({ identity }: Pick<WorkloadDisks, 'identity'>): string => identity.slice(0, 36)

/** What a node adds to the spec of a workload whose driver has a {@link DiskStore}, as the field `boot`. */
export interface BootOrder {
  readonly note: string
  /** If there are any, the disks get a new identity, which replaces these. */
  readonly replaces: readonly string[]
  /** Present if the workload has existed before. A new identity then begins with this uid. */
  readonly uid?: string
  /** Whether the disks are used even if they are a copy, or may be. */
  readonly isForced: boolean
  /** Whether blank disks take the place of those whose files are gone. */
  readonly isBlank?: boolean
}

/** The disks of a kind whose workloads exist while they are off. `Off` is the driver's workload for one that is off. */
export interface DiskStore<Off> {
  list(): Promise<readonly WorkloadDisks[]>
  find(id: WorkloadId): Promise<WorkloadDisks | undefined>
  /** Replaces the note, and forgets a start that has failed. It is on the disk when this resolves. */
  writeNote(id: WorkloadId, note: string): Promise<void>
  /** Makes a workload that has `isOff` and never runs, so that its disks can be migrated. */
  open(id: WorkloadId): Promise<Off>
  /** Turns own disks into an old copy, since the workload has gone on from an equal copy elsewhere. It refuses while they are in use. */
  markAsCopy?(id: WorkloadId): Promise<void>
  /**
   * Checks disks that are at rest against their checksums, or takes the first ones, and keeps a fault as their `damage`. A check of the
   * `files` that is ordered comes before a start, and reads the files that were touched. It rejects while the disks are in use.
   */
  verify?(id: WorkloadId, check: CopyCheck): Promise<CopyVerdict>
  /** Deletes the disks, and no file that the driver has not made. It refuses while they are in use. */
  delete(id: WorkloadId): Promise<void>
}
