import { setTimeout as sleep } from 'node:timers/promises'
import { type HangWatch, invariant, messageOf } from '@dwcp/base'
import {
  type Digest,
  DwcpError,
  type Grant,
  type HostedWorkload,
  type HostingTarget,
  isDwcpError,
  type PageSink,
  type StateChunk,
  type WorkloadManifest,
} from '@dwcp/interface'
import { loadHash } from '@dwcp/native-rdma/hash'
import { pipeBackend } from '@dwcp/native-rdma/internal/pipe'
import { addBitmap, readDisks, requireDefinedDisks } from '../../disks/disk-bitmaps.js'
import { filesOfBase } from '../../disks/disk-images.js'
import { DiskRoom } from '../../disks/disk-room.js'
import { arrivingLineage, type Lineage, writeLineage } from '../../disks/lineage.js'
import { inspectOldCopy } from '../../disks/old-copy.js'
import { machineError, namingFullDisk } from '../../errors.js'
import { BridgeCable } from '../../network/bridge-cable.js'
import type { Cable } from '../../network/cable.js'
import { CONSOLE_EXTENSION, consoleReceiver } from '../../qemu/guest/console-transfer.js'
import { saveFlash, startGuest } from '../../qemu/guest/guest-pause.js'
import type { MachineFiles, MachineRecord } from '../../qemu/machine-files.js'
import { activateDisks } from '../../qemu/own-server.js'
import { type Launch, QemuProcess } from '../../qemu/qemu-process.js'
import { FORMAT_VERSION, Machine } from '../../qemu/running/machine.js'
import { PAGE_BYTES, type PagesChunk } from '../../qemu/stream/stream-format.js'
import { StreamWriter } from '../../qemu/stream/stream-writer.js'
import { createTransferDigest } from '../../qemu/stream/transfer-digest.js'
import type { ReplicaDisks } from '../../replication/primary/linked-disks.js'
import type { MoveSite } from '../move-site.js'
import { requireSameDefinition } from '../requirements.js'
import { Hints, sweepHints } from '../reuse/hints.js'
import { type MessageOf, parseMessage } from '../reuse/messages.js'
import type { PageSourceFile } from '../reuse/page-source-file.js'
import { EXTENSION, invalid } from '../reuse/protocol.js'
import { type ArrivingMemory, killIfHanging, requireMemory, requireSameMachine, tryBeside } from './arrival-checks.js'
import { createForArrival, hasCopyOf, removeOldCopy, seedImagesFor, setOldCopyAside } from './arrival-disks.js'
import { ArrivalReuse } from './arrival-reuse.js'
import { type ArrivalPlan, chooseArrival } from './choose-arrival.js'
import { DiskImport } from './disk-import.js'

/**
 * How far an arrival has come. docs/internals/wire/machines.md has a diagram of the exchange.
 * - `new`, `preparing`: no QEMU waits for the machine yet.
 * - `prepared`: a QEMU waits for the machine, and no chunk has come.
 * - `disks`: the opening has named the state that the disks here have, and their first pass arrives.
 * - `memory`: QEMU's stream has begun.
 * - `whole`: the state of the devices has come, which is the last.
 * - `loaded`: QEMU has taken all of it, and the disks are synced.
 * - `stored`: a prefetch has ended.
 * - `started`: this node owns the machine, and its disks are its own whatever fails.
 */
type State = 'new' | 'preparing' | 'prepared' | 'disks' | 'memory' | 'whole' | 'loaded' | 'stored' | 'started'

/** The states that may follow each one. An arrival can be discarded in any. */
const NEXT: Readonly<Record<State, readonly State[]>> = {
  new: ['preparing'],
  preparing: ['prepared'],
  prepared: ['disks'],
  disks: ['memory', 'stored'],
  memory: ['whole'],
  whole: ['loaded'],
  loaded: ['started'],
  stored: [],
  started: [],
}

interface Prepared {
  readonly record: MachineRecord
  readonly qemu: QemuProcess
  readonly disks: DiskImport
  readonly memory: ArrivingMemory
}

interface LaunchParts {
  readonly files: MachineFiles
  readonly launch: Launch
  readonly lineage: Lineage
  readonly manifest: WorkloadManifest
  readonly record: MachineRecord
  readonly space: DiskRoom
}

const MEMORY_SOCKET = 'in.sock'
/** How long a QEMU that has refused the stream gets to say why and to end. */
const LAST_WORDS_MS = 1_000

/** Receives one machine into a QEMU that waits with its guest paused. Whatever can fail does so before ownership moves. */
export class MachineTarget implements HostingTarget {
  /** The state of the old disks that are kept. A failed arrival writes only what the next one writes again, so they stay of use. */
  keptState: Digest | undefined
  readonly borrowsPages = true
  readonly extensions: string[] = [CONSOLE_EXTENSION, EXTENSION.notes]
  readonly #reuse = new ArrivalReuse()
  readonly replies: AsyncIterable<Uint8Array> = this.#reuse.replies
  /** This node's replica of the machine. From the end of `prepare` on, it is present only if its disks become the machine's. */
  #replica: ReplicaDisks | undefined
  readonly #site: MoveSite
  readonly #connections = new AbortController()
  /** Keeps other arrivals and starts out of the machine's directory. */
  #claim: Disposable | undefined
  /** The disk space that is reserved for the arrival. */
  #space: DiskRoom | undefined
  /** The machine's directory, once it holds nothing but a copy. `discard` then gives the arrival in it up. */
  #files: MachineFiles | undefined
  /** The QEMU that `discard` must end. It is undefined once the machine runs or is detached. */
  #qemu: QemuProcess | undefined
  /** Kills that QEMU if it hangs while it takes the rounds. */
  #watch: HangWatch | undefined
  /** The guest's network, which holds the frames that arrive before the guest does. */
  #cable: Cable | BridgeCable | undefined
  /** What `prepare` has set up. It is present from the state `prepared` on. */
  #prepared: Prepared | undefined
  /** Writes the migration stream to QEMU. It is present from the state `memory` on. */
  #writer: StreamWriter | undefined
  /** Whether the guest is to run after the move, as the state of the devices says. */
  #shouldRun = true
  #state: State = 'new'
  /** The import or the prefetch that is under way, whose end `discard` waits for. */
  #importing: Promise<unknown> | undefined

  constructor(site: MoveSite, replica?: ReplicaDisks) {
    this.#replica = replica
    this.#site = site
  }

  async prepare(manifest: WorkloadManifest, onLikely?: () => void): Promise<void> {
    this.#enter('preparing')
    try {
      await this.#prepare(manifest, onLikely)
      this.#enter('prepared')
    } catch (error) {
      await this.discard()
      throw error
    }
  }

  import(chunks: AsyncIterable<StateChunk>): Promise<Digest> {
    return this.#receive(() => this.#import(chunks))
  }

  store(chunks: AsyncIterable<StateChunk>, name: Digest): Promise<void> {
    return this.#receive(async () => {
      const { disks, memory, record } = this.#require()
      const { baselines } = this.#site
      await using baseline = await baselines.begin(record.id, memory.region.lengthBytes / PAGE_BYTES)
      let isKeptByCodec = true
      for await (const chunk of this.#afterOpening(chunks)) {
        if ('type' in chunk) continue
        isKeptByCodec &&= chunk.isPassing !== true
        await (chunk.region > 0 ? disks : baseline).write(chunk)
      }
      if (this.#state !== 'disks') throw invalid('it is empty')
      if (isKeptByCodec) await baselines.forget([record.id])
      await this.#dropSeedImages()
      await disks.finish()
      // The disks of a replica go on changing, so their links must not stay as a copy of this state.
      if (this.#files?.hasDisks && !this.#replica) this.keptState = name
      this.#enter('stored')
    })
  }

  async sink(
    region: number,
    run: { readonly lengthBytes: number; readonly threads: number; readonly isUnpacked?: boolean },
  ): Promise<PageSink> {
    this.#requireOpen()
    if (this.#state === 'prepared') throw invalid('pages come before it says which disks they build on')
    if (region > 0) return this.#require().disks.sink(region, run)
    const writer = this.#requireWriter()
    // On a link so fast that pages come unpacked, QEMU's page faults would cost the node's threads more than all their other work.
    if (run.isUnpacked) writer.useOnlyStream()
    return this.#reuse.sinkFor(await writer.sink())
  }

  async sync(): Promise<void> {
    // A pipe also writes into a QEMU that hangs, and the source must not stop its guest for such a one.
    await Promise.all([this.#prepared?.disks.flush(), this.#replica?.settle(), this.#writer?.drained(), this.#qemu?.requireAnswer()])
  }

  async start(_grant: Grant): Promise<HostedWorkload> {
    this.#enter('started')
    const { qemu, record } = this.#require()
    const files = this.#site.filesOf(record.id)
    this.#files = undefined
    const machine = new Machine(record, files, qemu, this.#site)
    await Promise.all([machine.cable?.open(), this.#replica?.close()])
    if (this.#replica && !this.#shouldRun) await activateDisks(qemu, record.definition.disks.length)
    await (this.#shouldRun ? startGuest(qemu.qmp) : saveFlash(qemu.qmp).then(() => machine.readCondition()))
    // The marker file of a durable machine is removed when its copy is recorded, which its replicas need not wait for.
    if (machine.replica) machine.replica.hasArrived = true
    else await files.removeMark()
    this.#qemu = undefined
    this.#cable = undefined
    await this.discard()
    // Best effort: a baseline that stays only takes space from others.
    this.#site.baselines.forget([record.id]).catch(() => undefined)
    return machine
  }

  async discard(): Promise<void> {
    this.#connections.abort()
    this.#watch?.[Symbol.dispose]()
    this.#reuse.replies.fail(this.#connections.signal.reason)
    this.#cable?.unplug('detached')
    const qemu = this.#qemu
    const files = this.#files
    this.#qemu = undefined
    this.#files = undefined
    try {
      await qemu?.end()
      await this.#importing?.catch(() => undefined)
      await this.#reuse.close()
      await files?.abandonArrival(this.keptState)
      if (files) await Promise.all([removeOldCopy(files), sweepHints(this.#site.directory)])
    } finally {
      this.#space?.[Symbol.dispose]()
      this.#claim?.[Symbol.dispose]()
    }
  }

  async detach(): Promise<void> {
    this.#qemu?.disconnect()
    this.#qemu = undefined
    this.#files = undefined
    await this.discard()
  }

  async #prepare(manifest: WorkloadManifest, onLikely: (() => void) | undefined): Promise<void> {
    const { requires, version, workload: id } = manifest
    if (version !== FORMAT_VERSION)
      throw new DwcpError('ERR_MIGRATION_UNSUPPORTED', `this node knows machines of version ${FORMAT_VERSION}, not ${version}: upgrade it`)
    const launch = await this.#site.planSent(id, requires['definition'], requires)
    const { definition } = launch
    await requireSameDefinition(definition, requires)
    this.#site.network.requireCalls(id, definition)
    this.#claim = await this.#site.claimSoon(id)
    const files = this.#site.filesOf(id)
    const run = requires['run']
    if (run === undefined) throw invalid('it does not name its run')
    const record = { id, run, definition }
    const lineage = arrivingLineage(manifest)
    const space = new DiskRoom(id, files.directory)
    this.#space = space
    const oldCopy = await inspectOldCopy(files, id, run)
    const plan = chooseArrival({
      hasCurrentReplica: (await this.#replica?.isCurrent(requires['links'] ?? '')) === true,
      oldCopy: oldCopy && { ...oldCopy, isOfSameDisks: await hasCopyOf(files, lineage) },
      spaceFor: (state) => (`room ${state}` in requires ? Number(requires[`room ${state}`]) : undefined),
      availableBytes: await space.availableBytes(),
      disks: definition.disks,
      hasBaseline: this.#site.baselines.find(id) !== undefined,
      hasAddon: pipeBackend().kind === 'native',
    })
    await space.reserve(plan.spaceBytes)
    await requireMemory(definition)
    // A refusal leaves an old copy as it was, so a QEMU with empty disks is asked before the copy is deleted.
    if (plan.disksFrom !== 'known state' && oldCopy !== undefined) await tryBeside(files, record, launch, manifest)
    if (plan.disksFrom === 'replica') this.extensions.push(EXTENSION.replica, EXTENSION.lateMark)
    else this.#replica = undefined
    if (plan.pagesFrom !== 'nowhere') this.extensions.push(EXTENSION.names)
    if (plan.pagesFrom === 'equal disks') this.extensions.push(EXTENSION.disksOnly, EXTENSION.references)
    this.keptState = plan.state
    onLikely?.()
    const { memory, qemu } = await this.#launch(plan, { files, launch, lineage, manifest, record, space })
    this.#watch = killIfHanging(qemu, definition, () => this.#state === 'disks' || this.#state === 'memory')
    // The frames of the pause arrive before the guest does.
    this.#cable = this.#site.network.cableOf(record, qemu)
    await Promise.all([
      this.#cable instanceof BridgeCable && this.#cable.attached,
      qemu.qmp.setCapabilities({ events: true, 'late-block-activate': true }),
      qemu.qmp.call('migrate-incoming', { uri: `unix:${qemu.pathOf(MEMORY_SOCKET)}` }),
    ])
    const sizes = plan.disksFrom === 'replica' ? [] : definition.disks.map(({ size }) => size)
    const seedImages = await seedImagesFor(files, record, lineage)
    this.#prepared = {
      record,
      qemu,
      memory,
      disks: await DiskImport.open({ qemu, files, sizes, seedImages, signal: this.#connections.signal }),
    }
  }

  /** Gives a new QEMU the disks of the plan, and compares it with the source's. */
  async #launch({ disksFrom, spaceBytes, state }: ArrivalPlan, parts: LaunchParts): Promise<Pick<Prepared, 'memory' | 'qemu'>> {
    const { files, launch, lineage, manifest, record, space } = parts
    const { definition } = record
    if (disksFrom !== 'known state') {
      this.#files = files
      if (disksFrom === 'old copy') await setOldCopyAside(files)
      await createForArrival(files, record, lineage, disksFrom === 'replica')
      // The reservation has counted from what the directory held before.
      if (disksFrom === 'old copy') await space.reserve(spaceBytes)
    }
    const qemu = await QemuProcess.launch(files, launch)
    this.#qemu = qemu
    // An old disk names the base that it was made over, which may be another file by now.
    if (disksFrom === 'known state') requireDefinedDisks(await readDisks(qemu.qmp, definition), files, definition)
    const memory = await requireSameMachine(qemu, definition, manifest)
    if (disksFrom === 'known state') {
      this.#files = files
      await Promise.all([files.writeMark({ disks: 'copy', state, isArriving: true }), files.writeRecord(record)])
      await writeLineage(files, lineage)
    }
    return { memory, qemu }
  }

  async #import(chunks: AsyncIterable<StateChunk>): Promise<Digest> {
    const { qemu, record } = this.#require()
    const digest = createTransferDigest(await loadHash())
    const loaded = qemu.qmp.migrationReaches('completed', this.#connections.signal)
    const takeConsole = consoleReceiver(this.#site.filesOf(record.id).directory)
    for await (const part of this.#afterOpening(chunks, digest.add)) {
      if (!('type' in part)) await this.#takePages(part)
      else if (part.type === 'console') takeConsole(part.output)
      else if (part.type === 'stream-head') await this.#takeStreamHead(part)
      else await this.#takeDeviceState(part)
    }
    if (this.#state !== 'whole') throw invalid('it ends before the state of the devices')
    const finished = this.#replica?.finish(digest.value(), this.#connections.signal)
    await Promise.all([loaded, addBitmap(qemu.qmp, record.definition, digest.value()), finished])
    this.#enter('loaded')
    return digest.value()
  }

  async #takePages(chunk: PagesChunk): Promise<void> {
    this.#requireOpen()
    if (chunk.region > 0) return this.#require().disks.write(chunk)
    const writer = this.#requireWriter()
    if (chunk.placed === undefined) await writer.pages(chunk.pages, chunk.bytes)
  }

  async #takeStreamHead({ head }: MessageOf<'stream-head'>): Promise<void> {
    const { memory, qemu, record } = this.#require()
    const isNew = !record.definition.args.some((argument) => /memory-backend|mem-path/.test(argument))
    await this.#dropSeedImages()
    const socket = await qemu.connect(MEMORY_SOCKET, this.#connections.signal)
    this.#writer = await StreamWriter.open(socket, head, { ...memory, isNew })
    this.#enter('memory')
  }

  async #takeDeviceState({ devices, shouldRun }: MessageOf<'device-state'>): Promise<void> {
    const { disks, record } = this.#require()
    this.#requireOpen()
    this.#reuse.requireSettled()
    this.#enter('whole')
    this.#shouldRun = shouldRun
    // The devices find the disks as the guest has left them.
    await Promise.all([
      disks.finish().then(() => this.#writer?.end(devices)),
      this.#files?.writeMark({ disks: 'arrived', state: this.keptState, run: record.run, isToRun: shouldRun }),
    ])
  }

  #takeOpening(chunk: StateChunk): void {
    const message = chunk.kind === 'opaque' ? parseMessage(chunk.bytes, 'opening') : undefined
    if (message?.type !== 'opening' || message.baseState !== (this.keptState ?? ''))
      throw invalid('it builds on other disks than this node has')
    this.#enter('disks')
  }

  /** Checks the opening, acts on the messages that are about reuse, and yields the pages and the other messages. */
  async *#afterOpening(
    chunks: AsyncIterable<StateChunk>,
    onChunk?: (chunk: StateChunk) => void,
  ): AsyncGenerator<PagesChunk | MessageOf<'console' | 'stream-head' | 'device-state'>> {
    const { disks, memory } = this.#require()
    const writer = (): StreamWriter => this.#requireWriter()
    const parts = {
      disks,
      memoryBytes: memory.region.lengthBytes,
      diskFiles: () => this.#diskFiles(),
      sourceFiles: () => this.#sourceFiles(),
      writer,
      signal: this.#connections.signal,
    }
    for await (const chunk of chunks) {
      onChunk?.(chunk)
      if (this.#state === 'prepared') this.#takeOpening(chunk)
      else if (chunk.kind === 'pages') yield chunk
      else if (chunk.kind === 'opaque') {
        const message = parseMessage(chunk.bytes, this.#state === 'disks' ? 'stream-head' : 'device-state')
        if (message.type === 'console' || message.type === 'stream-head' || message.type === 'device-state') yield message
        else await this.#reuse.take(message, parts)
      }
    }
    this.#reuse.replies.end()
  }

  async #diskFiles(): Promise<readonly string[]> {
    const { disks, record } = this.#require()
    await Promise.all([disks.flush(), this.#replica?.settle()])
    return this.#site.filesOf(record.id).disksOf(record.definition)
  }

  /** Only the machine's own files are among them, so that no tenant learns what another one stores. */
  async #sourceFiles(): Promise<readonly PageSourceFile[]> {
    const { definition, id } = this.#require().record
    const files = this.#site.filesOf(id)
    const disks = await this.#diskFiles()
    const baseline = this.#site.baselines.find(id)
    const bases = await Promise.all(definition.disks.map(async ({ base }) => (base === undefined ? [] : filesOfBase(base, definition))))
    return [
      ...(baseline ? [{ ...baseline, kind: 'baseline' as const }] : []),
      ...disks.map((path, index) => ({ path, kind: 'disk' as const, hints: Hints.of(files, index) })),
      ...bases.flat().map((path) => ({ path, kind: 'disk' as const })),
    ]
  }

  /** Closes and deletes the seed images. Call this when the first pass over the disks is over. */
  async #dropSeedImages(): Promise<void> {
    await this.#prepared?.disks.endFirstPass()
    if (this.#files) await removeOldCopy(this.#files)
  }

  /** Runs an import, and reports its failure with QEMU's own message if that has ended because of it. */
  async #receive<T>(work: () => Promise<T>): Promise<T> {
    const { qemu, record } = this.#require()
    const result = work()
    this.#importing = result
    try {
      return await result
    } catch (cause) {
      const error = namingFullDisk(cause, record.id, this.#site.directory)
      const isGivenUp = this.#connections.signal.aborted
      if (isDwcpError(error) && (isGivenUp || error.code !== 'ERR_MACHINE_QEMU')) throw error
      // The errors of the sockets that were closed for this do not say why.
      if (isGivenUp)
        throw machineError('ERR_MACHINE_STATE', `the target has given up the arrival of ${record.id}, as when it shuts down`, error)
      await sleep(LAST_WORDS_MS, undefined, { signal: qemu.qmp.closed }).catch(() => undefined)
      throw machineError(
        'ERR_MACHINE_QEMU',
        `${record.id} could not be loaded on its target: ${messageOf(this.#watch?.signal.reason ?? qemu.qmp.closed.reason ?? error)}`,
        error,
      )
    }
  }

  #enter(state: State): void {
    invariant(NEXT[this.#state].includes(state), `an arrival that is ${this.#state} does not become ${state}`)
    this.#state = state
  }

  #requireWriter(): StreamWriter {
    if (this.#writer === undefined) throw invalid('memory comes before its list of blocks')
    return this.#writer
  }

  #requireOpen(): void {
    if (this.#state === 'whole' || this.#state === 'loaded') throw invalid('there is more after the state of the devices')
  }

  #require(): Prepared {
    if (this.#prepared === undefined) throw new Error('the target of a machine has not been prepared')
    return this.#prepared
  }
}
