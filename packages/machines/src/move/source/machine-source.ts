import { setTimeout as sleep } from 'node:timers/promises'
import { isSystemError, LinkedAbort, messageOf, unlessAborted } from '@dwcp/base'
import {
  type Digest,
  type ExportControl,
  type HostedEnd,
  isDwcpError,
  type LeftMemory,
  type Region,
  type ReusedBytes,
  type StateChunk,
  type Workload,
  type WorkloadManifest,
} from '@dwcp/interface'
import { loadHash } from '@dwcp/native-rdma/hash'
import type { LiveBackups } from '../../backup/live-backups.js'
import { addBitmap, firstPassBytes, readDisks, removeBitmaps, removeExportBitmaps } from '../../disks/disk-bitmaps.js'
import { readStorage, requireStillMovable } from '../../disks/movable.js'
import type { Drive } from '../../disks/open-drives.js'
import { machineError } from '../../errors.js'
import { BridgeCable } from '../../network/bridge-cable.js'
import type { Cable } from '../../network/cable.js'
import type { MachineDefinition } from '../../qemu/definition.js'
import { CONSOLE_EXTENSION, withConsole } from '../../qemu/guest/console-transfer.js'
import { requireSentSizes } from '../../qemu/guest/disk-growth.js'
import type { GuestCondition } from '../../qemu/guest/guest-condition.js'
import { activateDrives, GuestPause, letGuestRun } from '../../qemu/guest/guest-pause.js'
import { restoreActions } from '../../qemu/guest/guest-power.js'
import type { MachineFiles, MachineRecord } from '../../qemu/machine-files.js'
import { activateDisks, stopOwnServer } from '../../qemu/own-server.js'
import type { QemuProcess } from '../../qemu/qemu-process.js'
import { readAhead } from '../../qemu/stream/read-ahead.js'
import { PAGE_BYTES, regionOf } from '../../qemu/stream/stream-format.js'
import { createTransferDigest } from '../../qemu/stream/transfer-digest.js'
import type { ReplicatedDisks } from '../../replication/primary/replicated-disks.js'
import { describeMachine } from '../describe-machine.js'
import type { BaselineFiles } from '../reuse/baseline-files.js'
import { EXTENSION, noneReused, targetWith } from '../reuse/protocol.js'
import { DiskExport } from './disk-export.js'
import { ExportWatch } from './export-watch.js'
import { exportMachine } from './machine-export.js'
import { MemoryExport } from './memory-export.js'

interface SourceParts {
  readonly files: MachineFiles
  readonly qemu: QemuProcess
  readonly baselines: BaselineFiles
  readonly backups: LiveBackups
  readonly condition: GuestCondition
  readonly cable: Cable | BridgeCable | undefined
  readonly replica: ReplicatedDisks | undefined
  readonly finished: Promise<HostedEnd>
  readonly standby: { readonly isWaiting: boolean }
}

/** Each known state costs a bitmap for each disk, which every write of the guest updates. */
const MAX_KNOWN_STATES = 4
/**
 * How long the end of a QEMU is put off after a durable guest has left. The guest's answers wait until this node is its replica, and
 * freeing QEMU's memory would delay that.
 */
const REPLICA_FIRST_MS = 500

/** The source's side of the moves of one running machine: it describes the machine, exports it, and undoes an export that has failed. */
export class MachineSource {
  knownStates: readonly Digest[] = []
  reusedBytes: ReusedBytes | undefined
  /** The digest of the finished export, while the guest stays paused after it. */
  leftAs: Digest | undefined
  /** Resolves when all replicas have the last writes of that guest. */
  readyToLeave: Promise<void> | undefined
  readonly #parts: SourceParts
  readonly #exports: ExportWatch
  #isExporting = false
  #pendingBytes: number | undefined
  #memory: Region = regionOf(0)
  /** The drives as they were described to the target. */
  #drives: readonly Drive[] = []
  #pause: GuestPause | undefined
  /** The memory of the last export, which knows the pages that have content. */
  #pages: MemoryExport | undefined
  /** Present while the guest's memory is read for a baseline. It resolves when that is over. */
  #reading: Promise<void> | undefined

  constructor(parts: SourceParts) {
    this.#parts = parts
    this.#exports = new ExportWatch(() => parts.condition)
  }

  get isMoving(): boolean {
    return this.#isExporting || this.leftAs !== undefined
  }

  /** Whether QEMU waits for the engine. */
  get isHeld(): boolean {
    return this.#exports.isHeld
  }

  /** Resolves when the last export is undone. */
  get undone(): Promise<unknown> {
    return this.#exports.undone
  }

  get pendingBytes(): number | undefined {
    return this.#pendingBytes === undefined ? undefined : Math.max(0, this.#pendingBytes - this.#sparedBytes)
  }

  get standstill(): Workload['standstill'] {
    return this.#pause?.standstill
  }

  get #sparedBytes(): number {
    return Object.values(this.reusedBytes ?? {}).reduce((sum, bytes) => sum + bytes, this.#pages?.placedBytes ?? 0)
  }

  async describe(record: MachineRecord): Promise<Pick<WorkloadManifest, 'regions' | 'requires'>> {
    const { drives, knownStates, memory, regions, requires } = await describeMachine(this.#parts.qemu, this.#parts.files, record)
    this.#drives = drives
    this.#memory = memory
    this.knownStates = knownStates
    return { regions, requires }
  }

  export(record: MachineRecord, control: ExportControl): AsyncGenerator<StateChunk, void, undefined> {
    return this.#exports.follow(control, (...watched) => this.#export(record, ...watched))
  }

  async readMemory(): Promise<LeftMemory | undefined> {
    const memory = await this.#pages?.left()
    if (memory === undefined) return undefined
    const reading = Promise.withResolvers<void>()
    this.#reading = reading.promise
    const dispose = async (): Promise<void> => {
      if (this.#reading === reading.promise) this.#reading = undefined
      reading.resolve()
      await this.#parts.qemu.lingering
    }
    // Spreading `memory` would run the getter that lists the pages, which takes too long for the pause.
    return Object.assign(memory, { [Symbol.asyncDispose]: dispose })
  }

  resume(definition: MachineDefinition): Promise<void> {
    return this.#exports.undo(() => {
      this.leftAs = undefined
      return this.#undoExport(definition, [])
    })
  }

  /** A QEMU that has handed its guest over has flushed and unlocked its disks, and never writes to them again, so it may end later. */
  async endQemu(): Promise<void> {
    const { qemu, replica } = this.#parts
    if (this.#reading !== undefined || (replica && this.leftAs !== undefined)) qemu.endAfter(this.#reading ?? sleep(REPLICA_FIRST_MS))
    else await qemu.end()
  }

  async *#export(record: MachineRecord, control: ExportControl, hang: AbortSignal): AsyncGenerator<StateChunk, void, undefined> {
    const { backups, cable, files, qemu, replica, standby } = this.#parts
    const { definition } = record
    const { prefetchAs, since } = control
    const linked = targetWith(control, EXTENSION.replica)
    const link = linked && replica?.linkTo(linked.node)
    using over = new LinkedAbort(control.signal, qemu.qmp.closed, hang, link)
    using pages = new MemoryExport(this.#parts, record, control)
    this.#pages = pages
    const reused = noneReused()
    this.reusedBytes = reused
    const digest = createTransferDigest(await loadHash())
    const pause = new GuestPause(qemu, files, record.run, cable instanceof BridgeCable ? () => cable.hold() : undefined)
    this.#pause = pause
    let unusedState = prefetchAs
    try {
      this.#isExporting = true
      await backups.giveWay()
      over.signal.throwIfAborted()
      if (prefetchAs === undefined) qemu.prepareToLinger()
      await activateDrives(qemu.qmp, this.#drives)
      if (prefetchAs !== undefined && !linked) {
        const oldest = this.knownStates.slice(MAX_KNOWN_STATES - 1).filter((state) => state !== since)
        await removeBitmaps(qemu.qmp, definition, oldest)
        await addBitmap(qemu.qmp, definition, prefetchAs)
      }
      const found = await readDisks(qemu.qmp, definition)
      const diskBytes = firstPassBytes(found, undefined)
      if (linked) reused.disksFromReplica = diskBytes
      else reused.disksFromOldCopy = diskBytes - firstPassBytes(found, since)
      const sent = linked ? { ...definition, disks: [] } : definition
      const disks = new DiskExport({ qemu, files, definition: sent, reused, signal: over.signal }, control)
      this.#pendingBytes = diskBytes + Math.min(definition.memory, qemu.residentBytes)
      // What waits in a large buffer would lengthen the pause on a slower link, and each round of a standby.
      const isWide = pages.refersOnFastLink && !standby.isWaiting
      const chunks = exportMachine({ qemu, disks, memory: this.#memory, pause, pages, isWide, signal: over.signal }, control)
      const all = control.extensions?.includes(CONSOLE_EXTENSION) ? withConsole(chunks, files.directory) : chunks
      // A pipe sends its pages as it reads them, so it must not get ahead of the chunks before them.
      for await (const chunk of control.pipe ? all : readAhead(all, () => over.abort())) {
        digest.add(chunk)
        if (chunk.kind === 'stopped') cable?.hold(pause.standstill?.stoppedForMs ?? 0)
        if (chunk.kind === 'pages') this.#pendingBytes -= chunk.pages.length * PAGE_BYTES
        if (chunk.kind === 'round') [this.#pendingBytes, unusedState] = [chunk.remainingBytes + this.#sparedBytes, undefined]
        yield chunk
        control.signal.throwIfAborted()
      }
      // The mark only says what the replicas have, so it may travel while the machine is checked.
      replica?.handOver(digest.value())
      const left = await readStorage(qemu.qmp, definition)
      requireSentSizes(left.disks, definition)
      requireStillMovable(record.id, this.#drives, left)
      this.readyToLeave = replica && passGate(replica, control.signal, link)
      // The engine waits for it, unless the move has failed otherwise.
      this.readyToLeave?.catch(() => undefined)
      if (linked && !targetWith(control, EXTENSION.lateMark)) await this.readyToLeave
      pages.count(reused)
      this.leftAs = digest.value()
      yield { kind: 'final', digest: this.leftAs }
    } catch (error) {
      control.signal.throwIfAborted()
      throw await this.#causeOf(record.id, over.signal.aborted && isDwcpError(over.signal.reason) ? over.signal.reason : error)
    } finally {
      over.abort()
      this.#pendingBytes = undefined
      await pause.close()
      const unused = unusedState === undefined ? [] : [unusedState]
      const undone = this.leftAs === undefined ? this.#undoExport(definition, unused) : Promise.resolve()
      await undone.finally(() => (this.#isExporting = false))
    }
  }

  /** Why an export has failed. A socket that ends says little, but QEMU knows why, or has ended itself. */
  async #causeOf(id: string, error: unknown): Promise<unknown> {
    const { qmp } = this.#parts.qemu
    const reason = await qmp.call('query-migrate').then(
      (answer) => (typeof answer === 'object' && answer !== null && 'error-desc' in answer ? answer['error-desc'] : undefined),
      () => undefined,
    )
    if (qmp.closed.aborted) {
      const end = await this.#parts.finished
      const why = end.kind === 'exited' ? end.reason : end.kind === 'failed' ? end.error.message : 'it was ended'
      return machineError('ERR_MACHINE_QEMU', `${id} has ended while it was moving: ${why}`, error)
    }
    if (isDwcpError(error)) return error
    if (isSystemError(error, 'ENOSPC', 'EDQUOT'))
      return machineError(
        'ERR_MACHINE_QEMU',
        `${id} cannot move, since the disk of ${this.#parts.files.directory} is full: make room`,
        error,
      )
    const why = typeof reason === 'string' ? reason : messageOf(error)
    return machineError('ERR_MACHINE_QEMU', `${id} could not be read, and runs on here: ${why}`, error)
  }

  /** Leaves QEMU as it was before an export, also one of an earlier process. The machine belongs to this node. */
  async #undoExport(definition: MachineDefinition, states: readonly Digest[]): Promise<void> {
    const { cable, condition, files, qemu } = this.#parts
    const { qmp } = qemu
    this.#pages = undefined
    qemu.cancelLingering()
    try {
      await cable?.open()
      if ((await files.readMark())?.disks === 'arrived') await activateDisks(qemu, definition.disks.length)
      await letGuestRun(qmp, files)
      if (!condition.isRebooting) await restoreActions(qmp, definition)
      await stopOwnServer(qemu)
      await removeExportBitmaps(qmp, definition, states)
    } catch (error) {
      // `finished` reports a QEMU that has ended. One that was only detached keeps its marker file for the next process.
      if (!qmp.closed.aborted) throw error
      if (qemu.isAlive) return
    }
    await files.removeMark()
  }
}

/** Resolves when a frame that the guest sent now would go out. @param link - Aborts when the target's own copy may have missed a write. */
async function passGate(replica: ReplicatedDisks, signal: AbortSignal, link: AbortSignal | undefined): Promise<void> {
  using over = new LinkedAbort(signal, link)
  await unlessAborted(over.signal, Promise.resolve(replica.gate()))
}
