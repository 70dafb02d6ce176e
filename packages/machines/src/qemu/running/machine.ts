import { setTimeout as sleep } from 'node:timers/promises'
import { messageOf, onAbort, processorMsOf, unlessLate } from '@dwcp/base'
import {
  type ArchiveOptions,
  type ArchiveSink,
  type Digest,
  type ExportControl,
  type HostedEnd,
  type HostedWorkload,
  type LeftMemory,
  type ReusedBytes,
  type StandbyHold,
  type StateChunk,
  systemClock,
  type WorkloadId,
  type WorkloadManifest,
  type WorkloadTiming,
} from '@dwcp/interface'
import { LiveBackups } from '../../backup/live-backups.js'
import { noteCommandEnd } from '../../containers/command-end.js'
import { RestartWatch } from '../../containers/restart-watch.js'
import { VersionWatch } from '../../containers/version-watch.js'
import { NextDefinition } from '../../disk-images/next-definition.js'
import { machineError } from '../../errors.js'
import type { MoveSite } from '../../move/move-site.js'
import { requirementsOf } from '../../move/requirements.js'
import { MachineSource } from '../../move/source/machine-source.js'
import type { BridgeCable } from '../../network/bridge-cable.js'
import type { Cable } from '../../network/cable.js'
import { removeLinks } from '../../replication/primary/linked-disks.js'
import { ReplicatedDisks } from '../../replication/primary/replicated-disks.js'
import type { Hold } from '../../replication/primary/trims.js'
import { removeTaps } from '../../replication/primary/write-tap.js'
import type { MachineDefinition } from '../definition.js'
import { followGrowth } from '../guest/disk-growth.js'
import { GuestCondition } from '../guest/guest-condition.js'
import { GuestOrders } from '../guest/guest-orders.js'
import { startGuest } from '../guest/guest-pause.js'
import { GuestStandby } from '../guest/guest-standby.js'
import { SerialConsole } from '../guest/serial-console.js'
import { isImageName, restartOf } from '../image-definition.js'
import { isInlineName } from '../inline-definition.js'
import type { MachineFiles, MachineRecord } from '../machine-files.js'
import { portsOf } from '../machine-switch.js'
import { guestMemoryOf } from '../memory-padding.js'
import type { QemuProcess } from '../qemu-process.js'
import { readProcessor } from '../read-processor.js'
import { shutdownText } from './end-causes.js'

export const KIND = 'qemu'
export const FORMAT_VERSION = 1
const DETACH_MS = 1_000
/** How long the end of a machine waits until its standby has let go of its files. A standby whose QEMU has died waits for that end. */
const STANDBY_END_MS = 250

/** A QEMU virtual machine on this node. */
export class Machine implements HostedWorkload {
  readonly id: WorkloadId
  /** The default downtime is QEMU's own. */
  readonly timing: WorkloadTiming = { fixedPauseMs: 30, downtimeMs: 300, patience: 6 }
  readonly finished: Promise<HostedEnd>
  readonly orders: NonNullable<HostedWorkload['orders']>
  /** Present if its frames pass its node. */
  readonly cable: Cable | BridgeCable | undefined
  /** Present if its definition has "ports". */
  readonly network: HostedWorkload['network']
  /** Present if the machine is durable. */
  readonly replica: ReplicatedDisks | undefined
  readonly #source: MachineSource
  readonly #run: string
  #definition: MachineDefinition
  readonly #files: MachineFiles
  readonly #qemu: QemuProcess
  readonly #end = Promise.withResolvers<HostedEnd>()
  readonly #condition: GuestCondition
  readonly #restarts: RestartWatch | undefined
  readonly #versions: VersionWatch | undefined
  readonly next: NextDefinition | undefined
  readonly #orders: GuestOrders
  readonly #backups: LiveBackups
  readonly #standby: GuestStandby
  #letGo: Promise<void> | undefined
  /** The end as the guest of an image has told it. */
  #told: HostedEnd | undefined

  constructor(record: MachineRecord, files: MachineFiles, qemu: QemuProcess, site: MoveSite) {
    const { baselines, network } = site
    const { definition, id, run } = record
    this.cable = network.cableOf(record, qemu)
    this.network = definition.ports && portsOf(record)
    this.id = id
    this.#run = run
    this.#definition = definition
    this.#files = files
    this.#qemu = qemu
    this.finished = this.#end.promise
    const holding = (): Promise<void> | undefined => this.#backups.holding
    const requireMovable = (): Promise<void> | undefined => this.replica?.requireMovable()
    const standby = new GuestStandby({ id, qmp: qemu.qmp, files, holding, requireMovable, condition: () => this.#condition })
    this.#standby = standby
    const isExporting = (): boolean => this.#source.isMoving
    const isMoving = (): boolean => isExporting() && !standby.isWaiting
    const { durable: settings } = definition
    const requirements = (): ReturnType<typeof requirementsOf> => requirementsOf(definition)
    const hold: Hold = (work) => this.#backups.hold(work, () => this.#orders.isBusy || standby.isWaiting)
    this.replica = settings && new ReplicatedDisks({ record, settings, files, qemu, finished: this.finished, isMoving, requirements, hold })
    if (this.cable && this.replica) this.cable.gate = this.replica.gate
    this.#backups = new LiveBackups(id, () => ({ qemu, files, definition: this.#definition }), isMoving)
    const condition = new GuestCondition(qemu.qmp, {
      record,
      pid: qemu.pid,
      isExporting,
      isMoving: () => isMoving() || holding() !== undefined,
      // A command may wait for the guest's writes, and those for the keepers.
      isHeldUp: () => this.#source.isHeld || this.replica?.isThrottling === true,
    })
    const { cable, finished, replica } = this
    this.#source = new MachineSource({ standby, files, qemu, baselines, cable, replica, finished, condition, backups: this.#backups })
    const serial = new SerialConsole(qemu, files.directory, definition)
    this.#condition = condition
    this.#restarts = restartOf(definition.name) === 'no' ? undefined : new RestartWatch(files, qemu.qmp.closed)
    this.#versions = isImageName(definition.name) ? new VersionWatch(files, qemu.qmp.closed) : undefined
    this.next = isInlineName(definition.name) ? new NextDefinition({ record, files, qemu, site, replica: this.replica }) : undefined
    this.#orders = new GuestOrders({
      id,
      qemu,
      files,
      condition,
      restarts: this.#restarts,
      versions: this.#versions,
      next: this.next,
      serial,
      connect: (guestPort) => network.connect(id, guestPort),
      isMoving,
      makeWay: () => standby.giveWay().then(holding),
      gate: this.replica?.gate,
      definition: () => this.#definition,
    })
    const probe: Machine['orders'][string] = ({ port }, signal) => network.probe(id, Number(port), signal)
    this.orders = { ...this.#orders.table, ...(this.network && { probe }) }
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

  get bridge(): HostedWorkload['bridge'] {
    const { bridge: name, mac } = this.#definition
    return name === undefined || mac === undefined ? undefined : { name, mac }
  }

  get whyEmulated(): string | undefined {
    return this.#definition.whyEmulated
  }

  get pending(): string | undefined {
    return this.next?.pending ?? this.#versions?.pending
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
    this.next?.follow(listener)
    this.#restarts?.follow(listener)
    // A machine may be found paused. If QEMU has ended, `finished` says that.
    this.#condition.look().catch(() => undefined)
  }

  /** A machine counts as running until QEMU has been asked. So call this before one that stands still is listed. */
  async readCondition(): Promise<void> {
    await this.#condition.look()
  }

  get knownStates(): readonly Digest[] {
    return this.#source.knownStates
  }

  get pendingBytes(): number | undefined {
    return this.#source.pendingBytes
  }

  get reusedBytes(): ReusedBytes | undefined {
    return this.#source.reusedBytes
  }

  get standstill(): HostedWorkload['standstill'] {
    return this.#source.standstill
  }

  get readyToLeave(): Promise<void> | undefined {
    return this.#source.readyToLeave
  }

  get #record(): MachineRecord {
    return { id: this.id, run: this.#run, definition: this.#definition }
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
    return { memoryBytes: guestMemoryOf(this.#definition), pid, busyMs: await processorMsOf(pid), directory: this.#files.directory }
  }

  archive(sink: ArchiveSink, options: ArchiveOptions): Promise<void> {
    return this.#condition.unlessHanging(() => this.#standby.beside(() => this.#backups.take(sink, options)))
  }

  standBy(giveWay: () => Promise<unknown>): Promise<StandbyHold> {
    return this.#standby.begin(giveWay)
  }

  describe(): Promise<WorkloadManifest> {
    return this.#condition.unlessHanging(() => this.#describe())
  }

  async #describe(): Promise<WorkloadManifest> {
    await this.#source.undone
    this.#orders.requireIdle()
    await this.replica?.requireMovable()
    this.#definition = await followGrowth(this.#qemu.qmp, this.#files, this.#record)
    const { regions, requires } = await this.#source.describe(this.#record)
    const durable = this.replica && { durable: 'disks', links: this.replica.links }
    return { workload: this.id, kind: KIND, version: FORMAT_VERSION, regions, requires: { ...requires, ...durable } }
  }

  async canPipe(): Promise<boolean> {
    return true
  }

  readMemory(): Promise<LeftMemory | undefined> {
    return this.#source.readMemory()
  }

  async *export(control: ExportControl): AsyncGenerator<StateChunk, void, undefined> {
    this.#orders.requireIdle()
    yield* this.#source.export(this.#record, control)
  }

  resume(): Promise<void> {
    return this.#source.resume(this.#definition)
  }

  release(): Promise<void> {
    return this.#leave({ kind: 'moved' }, async () => {
      await this.#source.endQemu()
      if (!this.#files.hasDisks) return this.#files.remove(this.#definition)
      if (await removeLinks(this.#files)) return
      // Disks without a mark were never handed over. Another machine has taken the name while this node was away.
      if ((await this.#files.readMark()) !== undefined) await this.#files.markAsCopy(this.#source.leftAs)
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
    const standbyEnd = this.#standby.isWaiting && unlessLate(systemClock, STANDBY_END_MS, this.#standby.giveWay())
    const leave = async (): Promise<void> => {
      try {
        await work()
      } finally {
        if (standbyEnd) await standbyEnd
        await this.replica?.close(end.kind === 'moved' ? this.#source.leftAs : undefined)
        this.#end.resolve(this.#told ?? end)
      }
    }
    this.#letGo ??= leave()
    return this.#letGo
  }
}
