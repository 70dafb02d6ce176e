import type { ArchiveOptions, ArchiveSink } from './archives.js'
import type { PrimaryReplica, StoppedBy } from './durability.js'
import type { DwcpError } from './errors.js'
import type { GuestPorts } from './guest-network.js'
import type { Digest, NodeId } from './identity.js'
import type { ImageStatus } from './image-status.js'
import type { Grant, WorkloadId } from './ownership.js'
import type { LeftMemory, PagePipe, PageSink } from './page-pipe.js'

/** A range of memory in pages of one size. It may grow while it is exported, and never shrinks. */
export interface Region {
  /** The length of a page, a power of two. */
  readonly pageBytes: number
  /** The present length, a multiple of `pageBytes`. */
  readonly lengthBytes: number
  /** The length to which it may grow. The target reserves room for it. */
  readonly maxLengthBytes: number
  /** False for a region that is too large to be held in memory, such as a disk. Codecs keep no image and no baseline of it. */
  readonly image?: false
}

/** What a target has to know of a workload before any state arrives. */
export interface WorkloadManifest {
  readonly workload: WorkloadId
  /** The kind of workload, which is that of its driver, for example 'wasm'. */
  readonly kind: string
  /** The version of the driver's state format. A target refuses a version that it does not know. */
  readonly version: number
  readonly regions: readonly Region[]
  /** What the target must offer, by name. Its driver checks this in `prepare`. */
  readonly requires: Readonly<Record<string, string>>
}

/** What the migration engine wants of the next rounds. */
export interface ExportSteering {
  /** The rate at which the link is expected to carry state, measured before encoding. */
  readonly bytesPerSecond: number
  readonly downtimeMs: number
  /** The share of its running time (0 to 1) that the workload gives up, so that the rounds converge. */
  readonly throttleRatio: number
}

/** The node to which an export goes. */
export interface ExportTarget {
  readonly node: NodeId
  /** The rate at which its link is expected to carry encoded state. Undefined if that has not been measured. */
  readonly bytesPerSecond: number | undefined
  /** Resolves with the next of the target's `replies`. Wait for each call before the next. */
  reply(): Promise<Uint8Array>
}

/** The bytes of a machine that its target had already, by where it has found them. They were not sent. */
export type ReusedBytes = Readonly<
  Record<'disksFromReplica' | 'disksFromOldCopy' | 'disksFromImage' | 'memoryFromDisks' | 'memoryFromBaseline', number>
>

/** How the engine controls an export that is in progress. */
export interface ExportControl {
  /** The engine replaces this value while the export runs. The driver reads the latest one. */
  readonly steering: ExportSteering
  /** Aborted by the engine when the workload should stop and send its last round. */
  readonly stop: AbortSignal
  /** Aborted when the migration is cancelled. The export then throws `signal.reason`. */
  readonly signal: AbortSignal
  /** Present only if the workload has said by `canPipe` that it uses it. Pages that it does not carry are yielded with their bytes. */
  readonly pipe?: PagePipe
  /**
   * Whether the state should be kept after `release`. This pays off on a link on which a workload that comes back sends only its
   * changes. @defaultValue false
   */
  readonly mayReturn?: boolean
  /** The digest of a state that the target still has (`arrivedAs` or `knownStates`). Only the changes since then have to be sent. */
  readonly since?: Digest
  /** Set for a prefetch, which ends with the first round. The target keeps what it got under this name. */
  readonly prefetchAs?: Digest
  /** The `extensions` of the target. One of an earlier version has none. @defaultValue none */
  readonly extensions?: readonly string[]
  /** Present if the target has `replies`. */
  readonly target?: ExportTarget
}

/** A memory that native jobs of all threads of this process can access: `LentMemory` of `@dwcp/native-rdma/memory`. */
export interface LentMemory {
  readonly lent: number
  readonly lengthBytes: number
}

/** Pages that were copied from a memory and hashed on the way. The buffer has room around them for what an encoder adds. */
export interface PageCopy {
  readonly pageBytes: number
  /** The XXH3-128 hashes of all pages of the chunk, 16 bytes each. */
  readonly hashes: Uint8Array
  /** One byte for each page of the chunk: 1 if the page is in the buffer, 0 if it holds only zeros. */
  readonly held: Uint8Array
  /** The pages that are not all zeros, one after the other, from `offsetBytes` on. The space around them may be written to. */
  readonly buffer: Uint8Array
  readonly offsetBytes: number
  readonly lengthBytes: number
  /** Call this when nobody reads the buffer any more, so that it can be used again. Otherwise the garbage collector frees it. */
  release(): void
}

/** The times of a kind of workload that is slower to stop, start and receive than a program. */
export interface WorkloadTiming {
  /** How long a pause takes if nothing is left to send. */
  readonly fixedPauseMs: number
  /** The downtime of a migration that names none. */
  readonly downtimeMs: number
  /** By which factor the limits for the preparation and for a stall are longer, until the workload is stopped. */
  readonly patience: number
}

/** A workload while a standby of it waits for its order. Disposal ends that. */
export interface StandbyHold extends Disposable {
  /** Makes the standby a move, which gives way to nothing. Rejects if the workload is no longer as `manifest` says, or must not move. */
  adopt(manifest: Promise<WorkloadManifest>): Promise<void>
}

/**
 * A running workload, as its driver presents it to the migration engine. The driver tracks changed pages, makes the rounds and pushes
 * the chunks; the engine controls it. State that is not in pages is opaque to the engine.
 */
export interface Workload {
  readonly id: WorkloadId
  /** The digest of the state in which it arrived here, if an export can send only the changes since then. */
  readonly arrivedAs?: Digest | undefined
  /**
   * The states since which it knows the changes of its regions without an image. An export that gets one of them as `since` still gives
   * all pages of the other regions. This is read after `describe`.
   */
  readonly knownStates?: readonly Digest[]
  readonly timing?: WorkloadTiming
  /** During an export, an estimate of the state that has yet to be sent. */
  readonly pendingBytes?: number | undefined
  /** What the last export has left out. This is read when that has ended. */
  readonly reusedBytes?: ReusedBytes | undefined
  /** How long the export has kept it from running, as the driver has measured it. This is read when `stopped` has been yielded. */
  readonly standstill?:
    | {
        /** For how long it has been stopped by now. A stop can take effect well before the export yields `stopped`. */
        readonly stoppedForMs: number
        /** The earlier stops by which it was throttled, and their length in all. */
        readonly throttled: { readonly stops: number; readonly totalMs: number }
      }
    | undefined
  /** Ownership is transferred only when this has resolved, and a rejection fails the migration. It is read when the export has ended. */
  readonly readyToLeave?: Promise<void> | undefined
  /**
   * Present if its export can rest between its rounds, without ever stopping by itself. This is called before `describe`. It rejects with
   * a retryable error while the workload is busy.
   *
   * @param giveWay - Ends the standby, for work that cannot be done beside an export. It resolves when the export is undone.
   */
  standBy?(giveWay: () => Promise<unknown>): Promise<StandbyHold>
  describe(): Promise<WorkloadManifest>
  /** Whether an export would send its pages through `ExportControl.pipe`. This is asked after `describe`. */
  canPipe?(): Promise<boolean>
  /**
   * Returns the memory for a baseline, since a pipe makes none on the way. This is asked when an export with a `pipe` or a `target` has
   * ended, and the memory is read while and after the workload is released.
   */
  readMemory?(): Promise<LeftMemory | undefined>
  /**
   * Exports the state: first all pages, then rounds of changed ones, with a `round` after each pass. When `stop` is aborted, the
   * workload stops running. Then follow `stopped`, the last pages, the opaque state and `final`. A slow reader slows the export down.
   */
  export(control: ExportControl): AsyncIterable<StateChunk>
  /** Lets the workload run on as if it had not been exported. This is possible until `release`. */
  resume(): Promise<void>
  /** Frees the workload here, after ownership has moved. It must not run here again. `lost` is the grant that another node now holds. */
  release(lost: Grant): Promise<void>
}

/** A piece of the state, or a mark between two pieces. */
export type StateChunk =
  /**
   * `bytes` holds the pages one after the other, in the order of `pages` (page numbers, ascending). It is valid only until the next
   * chunk is asked for, both from `export` and in `import`. It is empty if `copy` holds the pages, which an export gives only if it was
   * asked to, and if the pages were `placed`. Those that a pipe has read from a stream come in the order of that stream.
   */
  | {
      readonly kind: 'pages'
      readonly region: number
      readonly pages: Uint32Array
      readonly bytes: Uint8Array
      readonly copy?: PageCopy
      /** Set if the pages were written to the target's memory already, or a pipe has carried them: the XXH3-128 hash of each, 16 bytes. */
      readonly placed?: Uint8Array
      /** How many of the pages a pipe has only referred to, since the target has them. They have a keyed hash, and do not count as sent. */
      readonly referredPages?: number
      /**
       * Keeps the pages out of the codec's image, which bounds its memory. No baseline is then made of the transfer. Set it only if the
       * export has a `target`, since earlier versions cannot decode it.
       */
      readonly isPassing?: boolean
    }
  | { readonly kind: 'opaque'; readonly bytes: Uint8Array }
  | { readonly kind: 'round'; readonly remainingBytes: number; readonly dirtyBytesPerSecond: number }
  | { readonly kind: 'stopped' }
  /** The digest of all regions and the opaque state. The target must compute the same one. */
  | { readonly kind: 'final'; readonly digest: Digest }

/** Receives one workload. Nothing of it runs before `start`; `discard` frees what has arrived. */
export interface WorkloadTarget {
  /**
   * Reserves what the manifest asks for, or throws `ERR_MIGRATION_UNSUPPORTED` with the reason.
   *
   * @param onLikely - A target that takes long may call this when `former` is known and a refusal has become unlikely. The source then
   * begins its export, and what that sends waits until this resolves.
   */
  prepare(manifest: WorkloadManifest, onLikely?: () => void): Promise<void>
  /** Receives the whole state. Resolves to its digest, computed from the bytes that arrived. */
  import(chunks: AsyncIterable<StateChunk>): Promise<Digest>
  /** The digest of a state in which the workload has left this node before, if that state is still here. It is known after `prepare`. */
  readonly former?: Digest | undefined
  /**
   * Returns the memory of a region during an import, at least `lengthBytes` of it. Pages are written there before their chunk comes
   * with `placed`. Undefined if the pages have to come with their bytes.
   */
  memory?(region: number, lengthBytes: number): Promise<LentMemory | undefined>
  /**
   * Returns where a pipe writes its next pages during an import, with so many threads and up to `lengthBytes` of the region. Their chunk
   * then comes with `placed`. If the result is undefined, the source begins again without a pipe. `isUnpacked` says that
   * many pages have come, and nearly all of them at their full size, as they do on a link that is faster than packing.
   */
  sink?(
    region: number,
    run: { readonly lengthBytes: number; readonly threads: number; readonly isUnpacked?: boolean },
  ): Promise<PageSink | undefined>
  /** Up to 8 words of up to 16 small letters for what it takes beyond the version of its format. The export of a migration learns them. */
  readonly extensions?: readonly string[]
  /** What it tells the export during `import` or `store`, in pieces of up to 1 MiB. It must end when those do. */
  readonly replies?: AsyncIterable<Uint8Array> | undefined
  /** Whether `import` is done with the bytes of pages when it asks for the next chunk. They may then stay in their frame. */
  readonly borrowsPages?: boolean
  /** Resolves when what has arrived so far is in place. The source of a workload with `timing` waits for this after each round. */
  sync?(): Promise<void>
  /**
   * Receives a prefetch in the place of `import`, and keeps the regions without an image as the state `name`. `discard` follows, and
   * leaves that state. A target without this method is not used for a prefetch.
   */
  store?(chunks: AsyncIterable<StateChunk>, name: Digest): Promise<void>
  /** Starts the workload under an activated grant. */
  start(grant: Grant): Promise<Workload>
  discard(): Promise<void>
  /** Lets go of what has arrived without freeing it. A node that closes while it may own the workload calls this in the place of `discard`. */
  detach?(): Promise<void>
}

/** The driver for one kind of workload on this node. */
export interface WorkloadDriver {
  readonly kind: string
  target(): WorkloadTarget
}

/** How the run of a workload on this node ended. */
export type HostedEnd =
  /** It has done its work and keeps its state. The node lists it until somebody ends it. */
  | { readonly kind: 'finished' }
  /** It has stopped by itself and nothing is left of it, as when a guest shuts down. The node records `reason` as its end. */
  | { readonly kind: 'exited'; readonly reason: string }
  | { readonly kind: 'failed'; readonly error: DwcpError }
  /** It was released, since another node runs it now. */
  | { readonly kind: 'moved' }
  /** It was closed or detached. */
  | { readonly kind: 'closed' }

/** A workload that a node can start, watch and end, besides moving it. */
export interface HostedWorkload extends Workload {
  /** Lets a workload that `run` made begin. One that has arrived is started by its target. */
  start(grant: Grant): Promise<void>
  /** `busyMs` is the processor time that it has used so far, if the driver can tell. */
  stats(): Promise<{ readonly memoryBytes: number; readonly busyMs?: number | undefined }>
  /** How the run on this node ended. Never rejects. */
  readonly finished: Promise<HostedEnd>
  /** Ends the workload and frees all of it. It does nothing after `release`, `detach` or an earlier `close`. */
  close(): Promise<void>
  /**
   * Answers a client. The same `sequence` sent again gets the same answer. Present if the driver has the capability `requests`. A client
   * uses another name for each of its open requests, and `after` is the sequence of the one that must have begun before this one.
   * It may call `onHeld` if the answer will take long; the client then sends further requests in its place.
   */
  request?(
    request: { readonly client: string; readonly sequence: number; readonly payload: Uint8Array; readonly after?: number },
    options?: { readonly signal?: AbortSignal; readonly onHeld?: () => void },
  ): Promise<Uint8Array>
  /**
   * What it can be told while it runs, by the name of the operation, such as `pause`. An order gets the checked arguments of its operation
   * and returns the result. It is called on the owner, wherever the operation was called.
   */
  readonly orders?: Readonly<Record<string, (args: Readonly<Record<string, unknown>>, signal: AbortSignal) => Promise<unknown>>>
  /**
   * Present while it stands still. `name` is the driver's word for that, such as `paused`. If somebody has to act, `problem` completes a
   * sentence that begins with the workload's name.
   */
  readonly condition?: { readonly name: string; readonly problem?: string } | undefined
  /** Present if its driver starts its command again when that ends: how often it has. `onCondition` tells of a change. */
  readonly restarts?: number | undefined
  /** The fields of a spec that would start it again, if its driver keeps disks. */
  readonly fields?: Readonly<Record<string, unknown>> | undefined
  /** Present for a machine that has fallen back to emulation: why it does not run under KVM. */
  readonly whyEmulated?: string | undefined
  /** Present for a machine on a bridge: the name of that, and the machine's MAC address. */
  readonly bridge?: { readonly name: string; readonly mac: string } | undefined
  /** Present while a change waits, with what it is. `onCondition` tells when this changes. */
  readonly pending?: string | undefined
  /** Whether its host keeps it from going on, as a process that hangs or a disk that fails does. A keeper then takes a durable one over. */
  readonly isStuck?: boolean
  /** Takes the one function that is called whenever `condition` has changed. */
  onCondition?(listener: () => void): void
  /** Present for the machine of a container image, a moment after it is on. A change is told as one of `condition` is. */
  readonly image?: ImageStatus | undefined
  /** Present if its network ends in its node. The fleet is told this. */
  readonly network?: GuestPorts | undefined
  /** Gives `sink` an archive of its disks for a backup, while it runs on. Present if its driver has `archives`. */
  archive?(sink: ArchiveSink, options: ArchiveOptions): Promise<void>
  /** Set for one that never runs, and is here only so that its disks can change hands. */
  readonly isOff?: boolean
  /** The WebAssembly module that it runs, if it runs one. It must not be changed. */
  readonly module?: Uint8Array
  /**
   * Present if `module` may have to be read from the disk: the same without code and data, and so with only its imports and the custom
   * sections of DWCP. It is the same object while the workload sleeps and wakes, and has other bytes for another module.
   */
  readonly outline?: Uint8Array
  /** Present if it is durable. Its manifest then has the entry `durable` in `requires`. */
  readonly replica?: PrimaryReplica | undefined
  /** Present while it is stopped in place. */
  readonly stoppedBy?: StoppedBy | undefined
  /** Stops it in place, or with `undefined` lets it go on. That is part of its state. Resolves when all required disks have it. */
  setStopped?(stoppedBy: StoppedBy | undefined): Promise<void>
  /** Lets a durable workload go on whose replica says that it has `failed`. */
  revive?(): Promise<void>
  /** Present while it sleeps, and so takes no thread and no memory. A request wakes it. */
  readonly sleep?: WorkloadSleep | undefined
  /**
   * Lets go of a workload that outlives its node, and leaves it as it is, running or paused. A closing node calls this instead of
   * `close`, and its next process finds the workload with `recover` of the driver.
   */
  detach?(): Promise<void>
}

/** One sleep of a workload. */
export interface WorkloadSleep {
  /** Whether the workload waits for something that it has begun, such as an effect. */
  readonly isBusy: boolean
  /** What the node on which it fell asleep has stored with it. */
  readonly note: string | undefined
  /** Resolves when the workload has woken, or has left this node. */
  readonly ended: Promise<void>
}
