import type {
  ArchiveBytes,
  ArchiveChain,
  ArchiveOptions,
  ArchiveReport,
  FileHash,
  NodeId,
  StoredBytes,
  TlsCredentials,
  WorkloadId,
  WorkloadImage,
} from '@dwcp/interface'
import type { NodeResources } from '../fleet/fleet-types.js'
import type { DurableOptions } from '../workloads/durable-types.js'

/** What the checkpoint of a durable workload holds. */
export interface CheckpointReport {
  /** The digests of its module and of its memory. */
  readonly program: string
  readonly memoryDigest: string
  readonly memoryBytes: number
  /** Set for a class that gives its later effects new numbers when it is restored. */
  readonly isRenumbered?: true
  /** The options with which `run` starts it as it was kept. */
  readonly options: {
    readonly demand?: Partial<NodeResources>
    readonly domain?: 'trusted' | 'any'
    readonly durable?: boolean | DurableOptions
    readonly nodeLabels?: Readonly<Record<string, string>>
  }
}

/** How the bytes of a backup are asked for. */
export interface CopyOptions {
  /** Whether the sink uses `writeTo` whenever the bytes have it. Only then do those of another node come through a pipe. @defaultValue false */
  readonly isForFile?: boolean
}

/** What a backup needs of the virtual machines of a fleet. */
export interface MachineBackups {
  /** The machines that have disks or were stopped, each with the node that has the newest. */
  list(): readonly { readonly id: WorkloadId; readonly node: NodeId; readonly sizeBytes?: number }[]
  /** Has a node take the archive of a machine, on or off, and gives it to `sink`. @returns false if that node has none */
  copy(
    workload: WorkloadId,
    options: ArchiveOptions & CopyOptions & { readonly node: NodeId },
    sink: (bytes: ArchiveBytes) => Promise<void>,
  ): Promise<boolean>
  /** Verifies an archive. @throws `ERR_MIGRATION_STATE_INVALID` */
  inspect(archive: StoredBytes): Promise<ArchiveReport>
  /** Restores a machine into `directory`, and reads it back. @returns false if this host cannot run machines */
  rehearse(archives: ArchiveChain, directory: string, signal: AbortSignal): Promise<boolean>
  /** Names the nodes with the best disks of a machine, as part of a sentence. Undefined if none is known to have any. */
  describeCopies?(workload: WorkloadId): string | undefined
  /** Asks which nodes have disks of a machine, or know that it was stopped. Silent nodes are left out. */
  holders?(
    workload: WorkloadId,
  ): Promise<readonly { readonly node: NodeId; readonly isNewest: boolean; readonly isOff: boolean; readonly isStopped: boolean }[]>
  /**
   * Makes a machine that is off on this node.
   * @param inPlace - Lets it replace the disks that the machine has. After a failure or a crash, either those or the restored ones count.
   * With `turnOff`, the machine may run until the restored ones are whole, and that function must then stop it.
   * @param original - The name that it had. If another machine still has that, it becomes a clone, with ports and an identity of its own.
   * @returns sentences about what its user has to know
   * @throws `ERR_CORE_DISKS`
   */
  restore(
    workload: WorkloadId,
    archives: ArchiveChain,
    signal: AbortSignal,
    inPlace?: { readonly isStopped: boolean; readonly turnOff?: () => Promise<void> },
    original?: WorkloadId,
  ): Promise<readonly string[]>
  /** The name of the definition of a machine that is off, and the options of `run` that it last had. */
  startOf(workload: WorkloadId): Promise<CheckpointReport['options'] & { readonly machine: string }>
}

/**
 * What a backup needs of a member of a group; `@dwcp/control` makes backups of it. To start a workload from a checkpoint, give `run` the
 * spec of a program with it as `image` and with `isCheckpoint: true`, and the option `durable`.
 */
export interface BackupAccess {
  /** A directory for a backup's temporary files, which may not exist yet. */
  readonly directory: string
  /** The option `membership` of the node. */
  readonly identityDirectory: string | undefined
  /** While this key is in the group's store, a class that starts carries out no effects: those that it calls may not be restored yet. */
  readonly restoringKey: string
  readonly machines: MachineBackups
  credentials(): TlsCredentials | undefined
  /**
   * Has the owner of a durable workload take a checkpoint, and gives it whole to `sink`. The workload runs on meanwhile.
   * @returns false if it has ended or finished.
   */
  copy(workload: WorkloadId, sink: (bytes: StoredBytes) => Promise<void>, signal?: AbortSignal, options?: CopyOptions): Promise<boolean>
  /** The owner of a durable program, or undefined if it does not run. @throws `ERR_CORE_NO_ANSWER` if `replace` would */
  replaceableOn?(workload: WorkloadId): Promise<NodeId | undefined>
  /**
   * Has the owner of a durable program go on from a checkpoint, with the settings and the clients that it has now. After a failure or a
   * crash, the program has either its former state or that of the checkpoint.
   * @returns false if it does not run.
   */
  replace?(workload: WorkloadId, checkpoint: WorkloadImage, signal: AbortSignal): Promise<boolean>
  /**
   * Frees the name of a workload whose only copy is missing or damaged, so that it can be restored. It stays `lost` until then.
   * @throws `ERR_OWNERSHIP_EPOCH` if it has a sound copy.
   */
  abandonCopy?(workload: WorkloadId, signal: AbortSignal): Promise<void>
  /** Does ahead what the first durable program of a cluster would wait for. It starts nothing, and never fails. */
  prepareForPrograms?(signal: AbortSignal): Promise<void>
  /** Begins the SHA-256 of an open file. @returns undefined on a host without the addon */
  readonly sha256OfFile?: (descriptor: number, signal: AbortSignal) => Promise<FileHash | undefined>
  /** Verifies a checkpoint without loading it. @throws `ERR_MIGRATION_STATE_INVALID` */
  inspect(checkpoint: StoredBytes): Promise<CheckpointReport>
  /**
   * Reads the checkpoint of a workload whose driver an application has added. This node need not have that driver.
   * @returns the options with which `run` starts it as it was kept
   * @throws `ERR_MIGRATION_STATE_INVALID`
   */
  inspectOfKind?(kind: string, checkpoint: StoredBytes): Promise<CheckpointReport['options']>
  /** Restores a checkpoint to this node's disk and into a worker that never runs, reads it back from there, and deletes it. */
  rehearse(checkpoint: AsyncIterable<Uint8Array>): Promise<CheckpointReport>
  /** The keys that encrypt the secrets in the store. A backup may have them only under its passphrase. */
  secretKeys(signal: AbortSignal): Promise<{ readonly keys: readonly string[]; readonly missingCount: number }>
  /** Stores keys on this member, and gives them to the others. */
  addSecretKeys(keys: readonly string[], signal: AbortSignal): Promise<void>
  /** The values of the shared state, and the names of the owned maps, whose entries belong to nodes and are left out. */
  dumpState(signal?: AbortSignal): Promise<{ readonly bytes: Uint8Array; readonly ownedMaps: readonly string[] }>
  loadState(dump: Uint8Array, signal?: AbortSignal): Promise<void>
}
