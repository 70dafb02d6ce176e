import { setTimeout as sleep } from 'node:timers/promises'
import { messageOf } from '@dwcp/base'
import {
  type Digest,
  DwcpError,
  type Grant,
  type HostedWorkload,
  type HostingTarget,
  isDwcpError,
  type PageSink,
  type Region,
  type StateChunk,
  type WorkloadManifest,
} from '@dwcp/interface'
import { loadHash } from '@dwcp/native-rdma/hash'
import { pipeBackend } from '@dwcp/native-rdma/pipe'
import type { MachineDefinition } from '../../definition.js'
import { addBitmap, readDisks, requireDefinedDisks } from '../../disks/disk-bitmaps.js'
import { filesOfBase } from '../../disks/disk-images.js'
import { DiskRoom, mib } from '../../disks/disk-room.js'
import { arrivingLineage, writeLineage } from '../../disks/lineage.js'
import { inspectOldCopy } from '../../disks/old-copy.js'
import { describeMedia, readDrives } from '../../disks/open-drives.js'
import { machineError } from '../../errors.js'
import { CONSOLE_EXTENSION, consoleReceiver } from '../../guest/console-transfer.js'
import { saveFlash, startGuest } from '../../guest/guest-pause.js'
import { MachineFiles, type MachineRecord } from '../../machine-files.js'
import type { Cable } from '../../network/cable.js'
import { activateDisks } from '../../own-server.js'
import { writeCopyRecord } from '../../primary/copy-record.js'
import type { ReplicaDisks } from '../../primary/linked-disks.js'
import { type Launch, QemuProcess } from '../../qemu-process.js'
import { FORMAT_VERSION, Machine } from '../../running/machine.js'
import { PAGE_BYTES } from '../../stream/stream-format.js'
import { StreamWriter, type TargetMemory } from '../../stream/stream-writer.js'
import { createTransferDigest } from '../../stream/transfer-digest.js'
import { MEMORY_STEP_BYTES } from '../describe-machine.js'
import { findMainMemory, freeMemoryBytes } from '../guest-memory.js'
import type { MoveSite } from '../move-site.js'
import { readHardware, requireSameDefinition, requireSameHardware, requireSameMedia } from '../requirements.js'
import { Hints, sweepHints } from '../reuse/hints.js'
import { EXTENSION, invalid } from '../reuse/notes.js'
import type { PageSourceFile } from '../reuse/page-source-file.js'
import { createForArrival, hasCopyOf, removeOldCopy, seedImagesFor, setOldCopyAside } from './arrival-disks.js'
import { ArrivalNotes } from './arrival-notes.js'
import { DiskImport } from './disk-import.js'
import { hugePageBytesFor } from './huge-pages.js'

interface Prepared {
  readonly record: MachineRecord
  readonly qemu: QemuProcess
  readonly disks: DiskImport
  readonly memory: Omit<TargetMemory, 'isNew'>
}

const MEMORY_SOCKET = 'in.sock'
/** How long a QEMU that has refused the stream gets to say why and to end. */
const LAST_WORDS_MS = 1_000

/** Receives one machine into a QEMU that waits with its guest paused. Whatever can fail does so before ownership moves. */
export class MachineTarget implements HostingTarget {
  /** The state of the old disks that are kept. A failed arrival writes only what the next one writes again, so they stay of use. */
  former: Digest | undefined
  readonly borrowsPages = true
  readonly extensions: string[] = [CONSOLE_EXTENSION, EXTENSION.notes]
  readonly #notes = new ArrivalNotes()
  readonly replies: AsyncIterable<Uint8Array> = this.#notes.replies
  /** From the end of `prepare` on, it is present only if its disks become the machine's. */
  #replica: ReplicaDisks | undefined
  readonly #site: MoveSite
  readonly #connections = new AbortController()
  #claim: Disposable | undefined
  #room: DiskRoom | undefined
  /** Set once the directory holds nothing but a copy. */
  #files: MachineFiles | undefined
  #qemu: QemuProcess | undefined
  #cable: Cable | undefined
  #prepared: Prepared | undefined
  #writer: StreamWriter | undefined
  #isToRun = true
  /** Whether the first chunk has come, and has named the state that the disks here have. */
  #isBaseChecked = false
  /** Whether the state of the devices has come, which is the last. */
  #isWhole = false
  #importing: Promise<unknown> | undefined

  constructor(site: MoveSite, replica?: ReplicaDisks) {
    this.#replica = replica
    this.#site = site
  }

  async prepare(manifest: WorkloadManifest, onLikely?: () => void): Promise<void> {
    try {
      await this.#prepare(manifest, onLikely)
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
        if (chunk.kind !== 'pages') continue
        isKeptByCodec &&= chunk.isPassing !== true
        await (chunk.region > 0 ? disks : baseline).write(chunk)
      }
      if (isKeptByCodec) await baselines.forget([record.id])
      await this.#dropSeedImages()
      await disks.finish()
      if (this.#files?.hasDisks) this.former = name
    })
  }

  async sink(
    region: number,
    run: { readonly lengthBytes: number; readonly threads: number; readonly isUnpacked?: boolean },
  ): Promise<PageSink> {
    this.#requireOpen()
    if (!this.#isBaseChecked) throw invalid('pages come before it says which disks they build on')
    if (region > 0) return this.#require().disks.sink(region, run)
    const writer = this.#requireWriter()
    // At that rate, QEMU's page faults would cost the node's threads more than all their other work.
    if (run.isUnpacked) writer.useOnlyStream()
    return writer.sink()
  }

  async sync(): Promise<void> {
    // A pipe also writes into a QEMU that hangs, and the source must not stop its guest for such a one.
    await Promise.all([this.#prepared?.disks.flush(), this.#replica?.settle(), this.#writer?.drained(), this.#qemu?.requireAnswer()])
  }

  async start({ epoch }: Grant): Promise<HostedWorkload> {
    const { qemu, record } = this.#require()
    const files = this.#site.filesOf(record.id)
    // From here on the disks are the machine's own, whatever fails.
    this.#files = undefined
    const machine = new Machine(record, files, qemu, this.#site)
    await Promise.all([machine.cable?.open(), this.#replica?.close()])
    if (this.#replica && !this.#isToRun) await activateDisks(qemu, record.definition.disks.length)
    await (this.#isToRun ? startGuest(qemu.qmp) : saveFlash(qemu.qmp))
    const { durable: settings } = record.definition
    // Disks with neither a mark nor this record would pass for the machine's newest after a crash, although a keeper has gone on.
    if (settings) await writeCopyRecord(files, { id: record.id, settings, position: { term: epoch, index: 0 } })
    await files.removeMark()
    this.#qemu = undefined
    this.#cable = undefined
    await this.discard()
    // Best effort: a baseline that stays only takes room from others.
    this.#site.baselines.forget([record.id]).catch(() => undefined)
    return machine
  }

  async discard(): Promise<void> {
    this.#connections.abort()
    this.#notes.replies.fail(this.#connections.signal.reason)
    this.#cable?.unplug('detached')
    const qemu = this.#qemu
    const files = this.#files
    this.#qemu = undefined
    this.#files = undefined
    try {
      await qemu?.end()
      await Promise.all([this.#importing?.catch(() => undefined), this.#notes.idle()])
      await files?.abandonArrival(this.former)
      if (files) await Promise.all([removeOldCopy(files), sweepHints(this.#site.directory)])
    } finally {
      this.#room?.[Symbol.dispose]()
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
    const launch = await this.#site.plan(requires['definition'], requires)
    const { definition } = launch
    await requireSameDefinition(definition, requires)
    this.#site.network.requireCalls(id, definition)
    this.#claim = this.#site.claim(id)
    const files = this.#site.filesOf(id)
    const run = requires['run']
    if (run === undefined) throw invalid('it does not name its run')
    const copy = await inspectOldCopy(files, id, run)
    const lineage = arrivingLineage(manifest)
    if (!(await this.#replica?.isCurrent(requires['links'] ?? ''))) this.#replica = undefined
    const isLinked = this.#replica !== undefined
    const former = !isLinked && copy?.state !== undefined && `room ${copy.state}` in requires ? copy.state : undefined
    const room = new DiskRoom(id, files.directory)
    this.#room = room
    const neededBytes = isLinked ? 0 : Number(requires[`room ${former ?? 'whole'}`])
    const freedBytes = former === undefined ? (copy?.fileBytes ?? 0) : 0
    // The disks begin from an old copy in an unknown state only if there is room for both.
    const fitsBeside = (): Promise<boolean> =>
      room.reserve(neededBytes).then(
        () => true,
        () => false,
      )
    const usesCopy = !isLinked && former === undefined && (await hasCopyOf(files, lineage)) && (await fitsBeside())
    if (!usesCopy) await room.reserve(neededBytes - freedBytes)
    await requireMemory(definition)
    const record = { id, run, definition }
    // A refusal leaves an old copy as it was, so a QEMU with empty disks is asked before the copy makes room.
    if (former === undefined && copy !== undefined) await tryBeside(files, record, launch, manifest)
    this.former = former
    if (isLinked) this.extensions.push(EXTENSION.replica)
    const hasSourceFiles = definition.disks.length > 0 || this.#site.baselines.find(id) !== undefined
    if (hasSourceFiles && pipeBackend().kind === 'native') this.extensions.push(EXTENSION.names)
    onLikely?.()
    if (former === undefined) {
      this.#files = files
      if (usesCopy) await setOldCopyAside(files)
      await createForArrival(files, record, lineage, isLinked)
      if (usesCopy) await room.reserve(neededBytes)
    }
    const qemu = await QemuProcess.launch(files, launch)
    this.#qemu = qemu
    // An old disk names the base that it was made over, which may be another file by now.
    if (former !== undefined) requireDefinedDisks(await readDisks(qemu.qmp, definition), files, definition)
    const memory = await requireSameMachine(qemu, definition, manifest)
    if (former !== undefined) {
      this.#files = files
      await Promise.all([files.writeMark({ disks: 'copy', state: former, isArriving: true }), files.writeRecord(record)])
      await writeLineage(files, lineage)
    }
    // The frames of the pause arrive before the guest does.
    this.#cable = this.#site.network.cableOf(record, qemu)
    await Promise.all([
      qemu.qmp.setCapabilities({ events: true, 'late-block-activate': true }),
      qemu.qmp.call('migrate-incoming', { uri: `unix:${qemu.pathOf(MEMORY_SOCKET)}` }),
    ])
    const sizes = isLinked ? [] : definition.disks.map(({ size }) => size)
    const seedImages = await seedImagesFor(files, record, lineage)
    this.#prepared = {
      record,
      qemu,
      memory,
      disks: await DiskImport.open({ qemu, files, sizes, seedImages, signal: this.#connections.signal }),
    }
  }

  async #import(chunks: AsyncIterable<StateChunk>): Promise<Digest> {
    const { disks, memory, qemu, record } = this.#require()
    const digest = createTransferDigest(await loadHash())
    const loaded = qemu.qmp.migrationReaches('completed', this.#connections.signal)
    const takeConsole = consoleReceiver(this.#site.filesOf(record.id).directory)
    for await (const chunk of this.#afterOpening(chunks, digest.add)) {
      if ((chunk.kind !== 'pages' && chunk.kind !== 'opaque') || takeConsole(chunk)) continue
      this.#requireOpen()
      if (chunk.kind === 'pages' && chunk.region > 0) await disks.write(chunk)
      else if (this.#writer === undefined) {
        if (chunk.kind === 'pages') throw invalid('memory comes before its list of blocks')
        const isNew = !record.definition.args.some((argument) => /memory-backend|mem-path/.test(argument))
        await this.#dropSeedImages()
        const socket = await qemu.connect(MEMORY_SOCKET, this.#connections.signal)
        this.#writer = await StreamWriter.open(socket, chunk.bytes, { ...memory, isNew })
      } else if (chunk.kind === 'pages') {
        if (chunk.placed === undefined) await this.#writer.pages(chunk.pages, chunk.bytes)
      } else {
        if (!this.#notes.isConfirmed) throw invalid('its source has not confirmed the pages that this node has placed')
        this.#isWhole = true
        this.#isToRun = chunk.bytes[0] === 1
        // The devices find the disks as the guest has left them.
        await Promise.all([
          disks.finish().then(() => this.#writer?.end(chunk.bytes.subarray(1))),
          this.#files?.writeMark({ disks: 'arrived', state: this.former, run: record.run, isToRun: this.#isToRun }),
        ])
      }
    }
    if (!this.#isWhole) throw invalid('it ends before the state of the devices')
    await Promise.all([loaded, addBitmap(qemu.qmp, record.definition, digest.value()), this.#replica?.settle(digest.value())])
    return digest.value()
  }

  /** Checks the first chunk, which names the state that the source builds on, acts on the notes, and yields the others. */
  async *#afterOpening(chunks: AsyncIterable<StateChunk>, onChunk?: (chunk: StateChunk) => void): AsyncGenerator<StateChunk> {
    const { disks, memory } = this.#require()
    const writer = (): StreamWriter => this.#requireWriter()
    const parts = {
      disks,
      memoryBytes: memory.region.lengthBytes,
      sourceFiles: () => this.#sourceFiles(),
      writer,
      signal: this.#connections.signal,
    }
    for await (const chunk of chunks) {
      onChunk?.(chunk)
      if (this.#isBaseChecked) {
        if (!(await this.#notes.take(chunk, parts))) yield chunk
      } else if (chunk.kind !== 'opaque' || Buffer.from(chunk.bytes).toString().split(' ')[1] !== (this.former ?? ''))
        throw invalid('it builds on other disks than this node has')
      this.#isBaseChecked = true
    }
    this.#notes.replies.end()
  }

  /** Only the machine's own files are among them, so that no tenant learns what another one stores. */
  async #sourceFiles(): Promise<readonly PageSourceFile[]> {
    const { disks, record } = this.#require()
    const { definition, id } = record
    const files = this.#site.filesOf(id)
    await Promise.all([disks.flush(), this.#replica?.settle()])
    const baseline = this.#site.baselines.find(id)
    const bases = await Promise.all(definition.disks.map(async ({ base }) => (base === undefined ? [] : filesOfBase(base, definition))))
    return [
      ...(baseline ? [{ ...baseline, kind: 'baseline' as const }] : []),
      ...files.disksOf(definition).map((path, index) => ({ path, kind: 'disk' as const, hints: Hints.of(files, index) })),
      ...bases.flat().map((path) => ({ path, kind: 'disk' as const })),
    ]
  }

  /** The first pass over the disks is over. */
  async #dropSeedImages(): Promise<void> {
    await this.#prepared?.disks.closeSeedImage()
    if (this.#files) await removeOldCopy(this.#files)
  }

  /** Runs an import, and gives its failure the words of a QEMU that has ended over it. */
  async #receive<T>(work: () => Promise<T>): Promise<T> {
    const { qemu, record } = this.#require()
    const result = work()
    this.#importing = result
    try {
      return await result
    } catch (error) {
      if (this.#connections.signal.aborted || (isDwcpError(error) && error.code !== 'ERR_MACHINE_QEMU')) throw error
      await sleep(LAST_WORDS_MS, undefined, { signal: qemu.qmp.closed }).catch(() => undefined)
      throw machineError(
        'ERR_MACHINE_QEMU',
        `${record.id} could not be loaded on its target: ${messageOf(qemu.qmp.closed.reason ?? error)}`,
        error,
      )
    }
  }

  #requireWriter(): StreamWriter {
    if (this.#writer === undefined) throw invalid('memory comes before its list of blocks')
    return this.#writer
  }

  #requireOpen(): void {
    if (this.#isWhole) throw invalid('there is more after the state of the devices')
  }

  #require(): Prepared {
    if (this.#prepared === undefined) throw new Error('the target of a machine has not been prepared')
    return this.#prepared
  }
}

/** Makes the checks that need a QEMU in a directory of their own. A node that crashes meanwhile finds an arrival there, and drops it. */
async function tryBeside({ directory }: MachineFiles, record: MachineRecord, launch: Launch, manifest: WorkloadManifest): Promise<void> {
  const files = new MachineFiles(`${directory}.trial`)
  let qemu: QemuProcess | undefined
  try {
    await createForArrival(files, record)
    qemu = await QemuProcess.launch(files, launch)
    await requireSameMachine(qemu, record.definition, manifest)
  } finally {
    await qemu?.end()
    await files.remove()
  }
}

/** Compares what a waiting QEMU would give the guest with what it has on the source. */
async function requireSameMachine(
  qemu: QemuProcess,
  definition: MachineDefinition,
  { regions, requires }: WorkloadManifest,
): Promise<Prepared['memory']> {
  const [main, hardware, drives] = await Promise.all([
    findMainMemory(qemu),
    readHardware(qemu.qmp, definition),
    readDrives(qemu.qmp, definition),
  ])
  requireSameHardware(hardware, requires, definition)
  await requireSameMedia(() => describeMedia(qemu, definition, drives), requires, definition.file)
  const lengthBytes = hardware.blocks.find(({ name }) => name === main?.name)?.size ?? 0
  return { region: memoryOf(regions, definition, hardware.memoryBytes), main: main && { ...main, lengthBytes } }
}

/** Returns the region of the memory, if all regions are those of the definition. */
function memoryOf(regions: readonly Region[], { disks }: MachineDefinition, ownMemoryBytes: number): Region {
  const [memory, ...others] = regions
  const fits = ({ image, maxLengthBytes, pageBytes }: Region, index: number): boolean =>
    pageBytes === PAGE_BYTES && image === false && maxLengthBytes === disks[index]?.size
  if (memory?.pageBytes !== PAGE_BYTES || memory.maxLengthBytes > ownMemoryBytes + 2 * MEMORY_STEP_BYTES)
    throw invalid('its memory is too large')
  if (others.length !== disks.length || !others.every(fits)) throw invalid('its disks are not those of the definition')
  return memory
}

async function requireMemory(definition: MachineDefinition): Promise<void> {
  const { memory, name } = definition
  const freeBytes = freeMemoryBytes() + (await hugePageBytesFor(definition))
  const message = `there is no room for ${name}: it needs ${mib(memory)} of memory, and ${mib(freeBytes)} are available`
  if (memory > freeBytes) throw machineError('ERR_MACHINE_NO_ROOM', message)
}
