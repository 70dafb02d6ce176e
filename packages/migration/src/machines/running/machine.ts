import { setTimeout as sleep } from 'node:timers/promises'
import { Deferred, LinkedAbort, messageOf, onAbort, processorMsOf, unlessLate } from '@dwcp/base'
import {
  type ArchiveOptions,
  type ArchiveSink,
  type Digest,
  type ExportControl,
  type HostedEnd,
  type HostedWorkload,
  isDwcpError,
  type LeftMemory,
  type Region,
  type ReusedBytes,
  type StateChunk,
  systemClock,
  type WorkloadId,
  type WorkloadManifest,
  type WorkloadTiming,
} from '@dwcp/interface'
import { loadHash } from '@dwcp/native-rdma/hash'
import { LiveBackups } from '../backup/live-backups.js'
import { noteCommandEnd } from '../containers/command-end.js'
import { RestartWatch } from '../containers/restart-watch.js'
import { VersionWatch } from '../containers/version-watch.js'
import type { MachineDefinition } from '../definition.js'
import { addBitmap, firstPassBytes, readDisks, removeBitmaps, removeExportBitmaps } from '../disks/disk-bitmaps.js'
import { requireStillMovable } from '../disks/movable.js'
import type { Drive } from '../disks/open-drives.js'
import { machineError } from '../errors.js'
import { CONSOLE_EXTENSION, withConsole } from '../guest/console-transfer.js'
import { followGrowth, requireSentSizes } from '../guest/disk-growth.js'
import { GuestCondition } from '../guest/guest-condition.js'
import { GuestOrders } from '../guest/guest-orders.js'
import { activateDrives, GuestPause, letGuestRun, startGuest } from '../guest/guest-pause.js'
import { restoreActions } from '../guest/guest-power.js'
import { SerialConsole } from '../guest/serial-console.js'
import { isImageName, restartOf } from '../image-definition.js'
import { NextDefinition } from '../inline/next-definition.js'
import { isInlineName } from '../inline-definition.js'
import type { MachineFiles, MachineRecord } from '../machine-files.js'
import { portsOf } from '../machine-switch.js'
import { describeMachine } from '../move/describe-machine.js'
import type { MoveSite } from '../move/move-site.js'
import { requirementsOf } from '../move/requirements.js'
import type { BaselineFiles } from '../move/reuse/baseline-files.js'
import { EXTENSION, noneReused, targetWith } from '../move/reuse/notes.js'
import { DiskExport } from '../move/source/disk-export.js'
import { ExportWatch } from '../move/source/export-watch.js'
import { exportMachine } from '../move/source/machine-export.js'
import { MemoryExport } from '../move/source/memory-export.js'
import type { Cable } from '../network/cable.js'
import { activateDisks, stopOwnServer } from '../own-server.js'
import { removeLinks } from '../primary/linked-disks.js'
import { ReplicatedDisks } from '../primary/replicated-disks.js'
import type { Hold } from '../primary/trims.js'
import { removeTaps } from '../primary/write-tap.js'
import type { QemuProcess } from '../qemu-process.js'
import { readProcessor } from '../read-processor.js'
import { readAhead } from '../stream/read-ahead.js'
import { PAGE_BYTES, regionOf } from '../stream/stream-format.js'
import { createTransferDigest } from '../stream/transfer-digest.js'
import { causeOf, shutdownText } from './end-causes.js'

export const KIND = 'qemu'
export const FORMAT_VERSION = 1
/** Each known state costs a bitmap for each disk, which every write of the guest updates. */
const MAX_KNOWN_STATES = 4
const DETACH_MS = 1_000

/** A QEMU virtual machine on this node. */
export class Machine implements HostedWorkload {
  readonly id: WorkloadId
  /** The default downtime is QEMU's own. */
  readonly timing: WorkloadTiming = { fixedPauseMs: 30, downtimeMs: 300, patience: 6 }
  readonly finished: Promise<HostedEnd>
  readonly orders: NonNullable<HostedWorkload['orders']>
  /** Both are present if its definition has "ports". */
  readonly cable: Cable | undefined
  readonly network: HostedWorkload['network']
  /** Present if the machine is durable. */
  readonly replica: ReplicatedDisks | undefined
  knownStates: readonly Digest[] = []
  reusedBytes: ReusedBytes | undefined
  #pendingBytes: number | undefined
  readonly #baselines: BaselineFiles
  readonly #run: string
  #definition: MachineDefinition
  readonly #files: MachineFiles
  readonly #qemu: QemuProcess
  readonly #end = new Deferred<HostedEnd>()
  readonly #condition: GuestCondition
  readonly #restarts: RestartWatch | undefined
  readonly #versions: VersionWatch | undefined
  readonly #next: NextDefinition | undefined
  readonly #orders: GuestOrders
  readonly #backups: LiveBackups
  #isExporting = false
  readonly #exports = new ExportWatch(() => this.#condition)
  #memory: Region = regionOf(0)
  /** The drives as they were described to the target. */
  #drives: readonly Drive[] = []
  #pause: GuestPause | undefined
  /** That of the last export, which knows the pages that have content. */
  #pages: MemoryExport | undefined
  /** Present while the guest's memory is read for a baseline. It resolves when that is over. */
  #reading: Promise<void> | undefined
  /** The digest of the export that the guest is paused after. */
  #leftAs: Digest | undefined
  #letGo: Promise<void> | undefined
  /** The end as the guest of an image has told it. */
  #told: HostedEnd | undefined

  constructor(record: MachineRecord, files: MachineFiles, qemu: QemuProcess, site: MoveSite) {
    const { baselines, network } = site
    const { definition, id, run } = record
    this.cable = network.cableOf(record, qemu)
    this.network = this.cable && portsOf(record)
    this.id = id
    this.#run = run
    this.#baselines = baselines
    this.#definition = definition
    this.#files = files
    this.#qemu = qemu
    this.finished = this.#end.promise
    const isMoving = (): boolean => this.#isExporting || this.#leftAs !== undefined
    const { durable: settings } = definition
    const requirements = (): ReturnType<typeof requirementsOf> => requirementsOf(definition)
    const hold: Hold = (work) => this.#backups.hold(work, () => this.#orders.isBusy)
    this.replica = settings && new ReplicatedDisks({ record, settings, files, qemu, finished: this.finished, isMoving, requirements, hold })
    if (this.cable && this.replica) this.cable.gate = this.replica.gate
    this.#backups = new LiveBackups(id, () => ({ qemu, files, definition: this.#definition }), isMoving)
    const condition = new GuestCondition(qemu.qmp, {
      id,
      isMoving: () => isMoving() || this.#backups.holding !== undefined,
      // A command may wait for the guest's writes, and those for the keepers.
      isHeldUp: () => this.#exports.isHeld || this.replica?.isThrottling === true,
    })
    const serial = new SerialConsole(qemu, files.directory, definition)
    this.#condition = condition
    this.#restarts = restartOf(definition.name) === 'no' ? undefined : new RestartWatch(files, qemu.qmp.closed)
    this.#versions = isImageName(definition.name) ? new VersionWatch(files, qemu.qmp.closed) : undefined
    this.#next = isInlineName(definition.name) ? new NextDefinition({ record, files, qemu, site, replica: this.replica }) : undefined
    this.#orders = new GuestOrders({
      id,
      qemu,
      files,
      condition,
      restarts: this.#restarts,
      versions: this.#versions,
      next: this.#next,
      serial,
      connect: (guestPort) => network.connect(id, guestPort),
      isMoving,
      holding: () => this.#backups.holding,
      gate: this.replica?.gate,
      definition: () => this.#definition,
    })
    const probe: Machine['orders'][string] = ({ port }, signal) => network.probe(id, Number(port), signal)
    this.orders = { ...this.#orders.table, ...(this.cable && { probe }) }
    const { closed, events } = qemu.qmp
    let reason: string | undefined
    // A durable machine is booted again, unless its guest has chosen to end.
    const isMeant = ({ guest, reason: why }: Readonly<Record<string, unknown>>): boolean =>
      !settings || (guest === true && why !== 'guest-panic')
    let hasShutDown = false
    events.on('SHUTDOWN', (event) => {
      reason = isMeant(event) ? shutdownText(event) : undefined
      hasShutDown = event['reason'] === 'guest-shutdown'
    })
    // A guest that is rebooted shuts down without ending QEMU.
    events.on('RESET', () => (reason = undefined))
    events.on('RESET', () => this.#restarts?.look())
    onAbort(closed, () => {
      const error = machineError('ERR_MACHINE_QEMU', messageOf(closed.reason))
      const end: HostedEnd = reason === undefined ? { kind: 'failed', error } : { kind: 'exited', reason }
      void this.#leave(end, async () => {
        await qemu.end()
        if (end.kind !== 'exited' || !hasShutDown || !isImageName(definition.name)) return
        // Best effort: the disk may be full, and the log has the same.
        const told = await noteCommandEnd(files).catch(() => undefined)
        if (told !== undefined) this.#told = { kind: 'exited', reason: told }
      })
    })
  }

  get condition(): HostedWorkload['condition'] {
    return this.#condition.current ?? this.#restarts?.condition
  }

  get restarts(): number | undefined {
    return this.#restarts?.count
  }

  get fields(): HostedWorkload['fields'] {
    return { machine: this.#definition.name }
  }

  get whyEmulated(): string | undefined {
    return this.#definition.whyEmulated
  }

  get pending(): string | undefined {
    return this.#next?.pending ?? this.#versions?.pending
  }

  get image(): HostedWorkload['image'] {
    return this.#versions?.status
  }

  get isStuck(): boolean {
    return this.#condition.isStuck
  }

  onCondition(listener: () => void): void {
    this.#condition.onChange = listener
    this.#versions?.follow(listener)
    this.#next?.follow(listener)
    this.#restarts?.follow(listener)
    // A machine may arrive paused, or be found so. If QEMU has ended, `finished` says that.
    this.#condition.look().catch(() => undefined)
  }

  get pendingBytes(): number | undefined {
    return this.#pendingBytes === undefined ? undefined : Math.max(0, this.#pendingBytes - this.#sparedBytes)
  }

  get #sparedBytes(): number {
    return Object.values(this.reusedBytes ?? {}).reduce((sum, bytes) => sum + bytes, this.#pages?.placedBytes ?? 0)
  }

  get standstill(): HostedWorkload['standstill'] {
    return this.#pause?.standstill
  }

  /** A start that fails ends QEMU, so one that hangs is given up only if other copies can be booted. */
  start(): Promise<void> {
    return this.replica ? this.#condition.unlessHanging(() => this.#start()) : this.#start()
  }

  async #start(): Promise<void> {
    // The arguments may have QEMU load a saved machine.
    while ((await this.#qemu.qmp.status()) === 'inmigrate') await sleep(10)
    await this.#files.removeMark()
    await this.cable?.open()
    await startGuest(this.#qemu.qmp)
    // A move asks again if this fails.
    readProcessor(this.#qemu.qmp, this.#definition).catch(() => undefined)
  }

  async stats(): Promise<{
    readonly memoryBytes: number
    readonly pid: number
    readonly directory: string
    readonly busyMs?: number | undefined
  }> {
    const { pid } = this.#qemu
    return { memoryBytes: this.#definition.memory, pid, busyMs: await processorMsOf(pid), directory: this.#files.directory }
  }

  archive(sink: ArchiveSink, options: ArchiveOptions): Promise<void> {
    return this.#condition.unlessHanging(() => this.#backups.take(sink, options))
  }

  describe(): Promise<WorkloadManifest> {
    return this.#condition.unlessHanging(() => this.#describe())
  }

  async #describe(): Promise<WorkloadManifest> {
    await this.#exports.undone
    this.#orders.requireIdle()
    await this.replica?.requireMovable()
    const { qmp } = this.#qemu
    const definition = await followGrowth(qmp, this.#files, { id: this.id, run: this.#run, definition: this.#definition })
    this.#definition = definition
    const { drives, knownStates, memory, regions, requires } = await describeMachine(this.#qemu, this.#files, {
      id: this.id,
      run: this.#run,
      definition,
    })
    this.#drives = drives
    this.#memory = memory
    this.knownStates = knownStates
    const durable = this.replica && { durable: 'disks', links: this.replica.links }
    return { workload: this.id, kind: KIND, version: FORMAT_VERSION, regions, requires: { ...requires, ...durable } }
  }

  async canPipe(): Promise<boolean> {
    return true
  }

  async readMemory(): Promise<LeftMemory | undefined> {
    const memory = await this.#pages?.left(this.#baselines)
    if (memory === undefined) return undefined
    const reading = new Deferred()
    this.#reading = reading.promise
    const dispose = async (): Promise<void> => {
      if (this.#reading === reading.promise) this.#reading = undefined
      reading.resolve()
      await this.#qemu.lingering
    }
    return { ...memory, [Symbol.asyncDispose]: dispose }
  }

  export(control: ExportControl): AsyncGenerator<StateChunk, void, undefined> {
    return this.#exports.follow(control, (...watched) => this.#export(...watched))
  }

  async *#export(control: ExportControl, hang: AbortSignal): AsyncGenerator<StateChunk, void, undefined> {
    this.#orders.requireIdle()
    const qemu = this.#qemu
    const definition = this.#definition
    const { prefetchAs, since } = control
    const replica = targetWith(control, EXTENSION.replica)
    using over = new LinkedAbort(control.signal, qemu.qmp.closed, hang, replica && this.replica?.linkTo(replica.node))
    using pages = new MemoryExport(qemu, { id: this.id, run: this.#run, definition }, control)
    this.#pages = pages
    const reused = noneReused()
    this.reusedBytes = reused
    const digest = createTransferDigest(await loadHash())
    const pause = new GuestPause(qemu, this.#files, this.#run)
    this.#pause = pause
    let unusedState = prefetchAs
    try {
      this.#isExporting = true
      await this.#backups.giveWay()
      over.signal.throwIfAborted()
      await activateDrives(qemu.qmp, this.#drives)
      if (prefetchAs !== undefined) {
        await removeBitmaps(
          qemu.qmp,
          definition,
          this.knownStates.slice(MAX_KNOWN_STATES - 1).filter((state) => state !== since),
        )
        await addBitmap(qemu.qmp, definition, prefetchAs)
      }
      const found = await readDisks(qemu.qmp, definition)
      const diskBytes = firstPassBytes(found, undefined)
      if (replica) reused.disksFromReplica = diskBytes
      else reused.disksFromOldCopy = diskBytes - firstPassBytes(found, since)
      const sent = replica ? { ...definition, disks: [] } : definition
      const disks = new DiskExport({ qemu, files: this.#files, definition: sent, reused, signal: over.signal }, control)
      this.#pendingBytes = diskBytes + Math.min(definition.memory, qemu.residentBytes)
      const chunks = exportMachine({ qemu, disks, memory: this.#memory, pause, pages, signal: over.signal }, control)
      const all = control.extensions?.includes(CONSOLE_EXTENSION) ? withConsole(chunks, this.#files.directory) : chunks
      // A pipe sends its pages as it reads them, so it must not get ahead of the chunks before them.
      for await (const chunk of control.pipe ? all : readAhead(all, () => over.abort())) {
        digest.add(chunk)
        if (chunk.kind === 'stopped') this.cable?.hold(pause.standstill?.stoppedForMs ?? 0)
        if (chunk.kind === 'pages') this.#pendingBytes -= chunk.pages.length * PAGE_BYTES
        if (chunk.kind === 'round') [this.#pendingBytes, unusedState] = [chunk.remainingBytes + this.#sparedBytes, undefined]
        yield chunk
        control.signal.throwIfAborted()
      }
      await Promise.all([requireStillMovable(qemu.qmp, definition, this.#drives), requireSentSizes(qemu.qmp, definition)])
      await this.replica?.handOver(digest.value(), control.signal)
      pages.count(reused)
      this.#leftAs = digest.value()
      yield { kind: 'final', digest: this.#leftAs }
    } catch (error) {
      control.signal.throwIfAborted()
      throw await causeOf(this, qemu.qmp, over.signal.aborted && isDwcpError(over.signal.reason) ? over.signal.reason : error)
    } finally {
      over.abort()
      this.#pendingBytes = undefined
      await pause.close()
      const undone = this.#leftAs === undefined ? this.#undoExport(unusedState === undefined ? [] : [unusedState]) : Promise.resolve()
      await undone.finally(() => (this.#isExporting = false))
    }
  }

  resume(): Promise<void> {
    return this.#exports.undo(() => {
      this.#leftAs = undefined
      return this.#undoExport([])
    })
  }

  release(): Promise<void> {
    return this.#leave({ kind: 'moved' }, async () => {
      // A QEMU that has handed its guest over has flushed and unlocked its disks, and never writes to them again.
      if (this.#reading === undefined) await this.#qemu.end()
      else this.#qemu.endAfter(this.#reading)
      if (!this.#files.hasDisks) return this.#files.remove(this.#definition)
      if (await removeLinks(this.#files)) return
      // Disks without a mark were never handed over. Another machine has taken the name while this node was away.
      if ((await this.#files.readMark()) !== undefined) await this.#files.markAsCopy(this.#leftAs)
    })
  }

  close(): Promise<void> {
    return this.#leave({ kind: 'closed' }, async () => {
      const mark = await this.#files.readMark()
      const status = (): Promise<string> => this.#condition.unlessHanging(() => this.#qemu.qmp.status())
      const isArriving = mark?.disks === 'copy' || (mark?.disks === 'arrived' && (await status().catch(() => '')) === 'paused')
      await this.#qemu.end()
      if (isArriving) await this.#files.abandonArrival(mark.state)
    })
  }

  detach(): Promise<void> {
    this.cable?.unplug('detached')
    return this.#leave({ kind: 'closed' }, async () => {
      // Best effort: a node of an earlier version could give the disks no replica with these filters above them.
      if (this.replica)
        await unlessLate(
          systemClock,
          DETACH_MS,
          removeTaps(this.#qemu.qmp, this.#definition.disks.length).catch(() => undefined),
        )
      this.#qemu.disconnect()
    })
  }

  /** Only the first way of leaving counts. */
  #leave(end: HostedEnd, work: () => Promise<void>): Promise<void> {
    this.cable?.unplug(end.kind === 'moved' ? 'moved' : 'ended')
    this.replica?.shut()
    const leave = async (): Promise<void> => {
      try {
        await work()
      } finally {
        await this.replica?.close(end.kind === 'moved' ? this.#leftAs : undefined)
        this.#end.resolve(this.#told ?? end)
      }
    }
    this.#letGo ??= leave()
    return this.#letGo
  }

  /** Leaves QEMU as it was before an export, also one of an earlier process. The machine belongs to this node. */
  async #undoExport(states: readonly Digest[]): Promise<void> {
    const { qmp } = this.#qemu
    this.#pages = undefined
    try {
      await this.cable?.open()
      if ((await this.#files.readMark())?.disks === 'arrived') await activateDisks(this.#qemu, this.#definition.disks.length)
      await letGuestRun(qmp, this.#files)
      if (!this.#condition.isRebooting) await restoreActions(qmp, this.#definition)
      await stopOwnServer(this.#qemu)
      await removeExportBitmaps(qmp, this.#definition, states)
    } catch (error) {
      // `finished` reports a QEMU that has ended. One that was only detached keeps its mark for the next process.
      if (!qmp.closed.aborted) throw error
      if (this.#qemu.isAlive) return
    }
    await this.#files.removeMark()
  }
}
