import { randomUUID } from 'node:crypto'
import { existsSync } from 'node:fs'
import { stat } from 'node:fs/promises'
import type {
  ExportControl,
  HostedEnd,
  HostedWorkload,
  ReusedBytes,
  StateChunk,
  WorkloadId,
  WorkloadManifest,
  WorkloadTiming,
} from '@dwcp/interface'
import { loadHash } from '@dwcp/native-rdma/hash'
import { requireFormerDisks, requireSameBases } from '../../disks/disk-images.js'
import { lineageRequirements, readLineage } from '../../disks/lineage.js'
import { detachedDisks } from '../../disks/movable.js'
import { machineError } from '../../errors.js'
import type { MachineDefinition } from '../../qemu/definition.js'
import { type FileStamp, isSameStamp, stampOf } from '../../qemu/file-content.js'
import { withConsole } from '../../qemu/guest/console-transfer.js'
import type { MachineFiles } from '../../qemu/machine-files.js'
import type { MachineSite } from '../../qemu/machine-site.js'
import { KIND } from '../../qemu/running/machine.js'
import { PAGE_BYTES, regionOf } from '../../qemu/stream/stream-format.js'
import { createTransferDigest } from '../../qemu/stream/transfer-digest.js'
import { requireWholeDisks } from '../../replication/primary/whole-disks.js'
import { mediaRequirements, requirementsOf } from '../requirements.js'
import { encodeMessage } from '../reuse/messages.js'
import { EXTENSION, noneReused, targetWith } from '../reuse/protocol.js'
import { cannotMove, findDrives, requireWholeDisk, withDisksAmong } from './carried-files.js'
import { type CarriedFile, FileExport } from './file-export.js'

/** The format of a machine that is off. A node of 3.0.0 refuses it by this number. */
export const OFF_FORMAT_VERSION = 2

interface Cargo {
  readonly definition: MachineDefinition
  readonly files: readonly (CarriedFile & { readonly dataBytes: number; readonly stamp: FileStamp })[]
}

/** The pages that a file takes in the one region of a machine that is off. */
export const pagesOf = (lengthBytes: number): number => Math.ceil(lengthBytes / PAGE_BYTES)

/**
 * A machine that is off, as a workload that never runs. It sends its files byte for byte, so snapshots and bitmaps travel too. It also
 * stands for a machine whose QEMU has died during a move, until the ownership record says whose the disks are.
 */
export class OffMachine implements HostedWorkload {
  readonly id: WorkloadId
  readonly isOff = true
  readonly condition: HostedWorkload['condition'] = { name: 'off' }
  /** No guest is waiting, so a pause of any length will do. */
  readonly timing: WorkloadTiming = { fixedPauseMs: 0, downtimeMs: 60_000, patience: 6 }
  readonly finished: Promise<HostedEnd>
  pendingBytes: number | undefined
  reusedBytes: ReusedBytes | undefined
  readonly #site: MachineSite
  readonly #files: MachineFiles
  readonly #claim: Disposable
  readonly #end = Promise.withResolvers<HostedEnd>()
  #cargo: Cargo | undefined
  #letGo: Promise<void> | undefined

  constructor(site: MachineSite, id: WorkloadId, claim: Disposable) {
    this.id = id
    this.#site = site
    this.#files = site.filesOf(id)
    this.#claim = claim
    this.finished = this.#end.promise
  }

  async start(): Promise<void> {
    // Its guest boots only from a new start.
  }

  async stats(): Promise<{ readonly memoryBytes: number }> {
    return { memoryBytes: 0 }
  }

  async describe(): Promise<WorkloadManifest> {
    const { id } = this
    const launch = await this.#site.planFor(id, (await readLineage(this.#files))?.machine)
    const { definition } = launch
    const detached = detachedDisks(this.#files, definition)
    if (detached.length > 0) throw cannotMove(id, detached.join('; '))
    await requireFormerDisks(this.#files, id, definition)
    await requireSameBases(this.#files, definition)
    await requireWholeDisks(this.#files.disksOf(definition))
    const { carried, media } = await findDrives(this.#files, id, launch)
    const files: Cargo['files'][number][] = []
    let pages = 0
    // A disk that was added to the definition is made at the next boot.
    for (const [name, path] of [...carried].filter(([, each]) => existsSync(each))) {
      const stamp = await stampOf(path)
      const { blocks, size } = await stat(path)
      files.push({ index: files.length, name, path, firstPage: pages, lengthBytes: size, dataBytes: Math.min(size, blocks * 512), stamp })
      pages += pagesOf(size)
    }
    for (const [index, disk] of definition.disks.entries()) await requireWholeDisk(this.#files.disk(index, disk), disk.base, id)
    const paths = files.map(({ path }) => path)
    this.#cargo = { definition: withDisksAmong(paths, this.#files, definition), files }
    const requires = {
      definition: definition.name,
      ...(await requirementsOf(definition)),
      ...(await lineageRequirements(this.#files)),
      ...mediaRequirements(media),
      files: JSON.stringify(files.map(({ lengthBytes, name }) => [name, lengthBytes])),
      'room whole': `${files.reduce((sum, { dataBytes }) => sum + dataBytes, 0)}`,
    }
    return { workload: id, kind: KIND, version: OFF_FORMAT_VERSION, regions: [{ ...regionOf(pages * PAGE_BYTES), image: false }], requires }
  }

  async canPipe(): Promise<boolean> {
    return true
  }

  async *export(control: ExportControl): AsyncGenerator<StateChunk, void, undefined> {
    const cargo = this.#cargo
    if (cargo === undefined) throw new Error('a machine that is off must be described before it is exported')
    const digest = createTransferDigest(await loadHash())
    try {
      for await (const chunk of withConsole(this.#read(cargo, control), this.#files.directory)) {
        digest.add(chunk)
        yield chunk
        control.signal.throwIfAborted()
      }
    } finally {
      this.pendingBytes = undefined
    }
    yield { kind: 'round', remainingBytes: 0, dirtyBytesPerSecond: 0 }
    // From this chunk on, the engine calls `resume` if the move fails.
    yield { kind: 'stopped' }
    for (const { path, stamp } of cargo.files)
      if (!isSameStamp(stamp, await stampOf(path))) throw machineError('ERR_MACHINE_DISKS', `${path} has changed while it was sent`)
    // The record says which disks have left.
    const run = randomUUID()
    await this.#files.writeRecord({ id: this.id, run, definition: cargo.definition })
    await this.#files.writeMark({ disks: 'leaving', run })
    yield { kind: 'final', digest: digest.value() }
  }

  resume(): Promise<void> {
    return this.#files.removeMark()
  }

  release(): Promise<void> {
    return this.#leave({ kind: 'moved' }, async () => {
      if (!this.#files.hasDisks) return this.#files.remove()
      if ((await this.#files.readMark()) !== undefined) await this.#files.markAsCopy(undefined, true)
    })
  }

  /** The marker file stays, since nothing says that the guest has not run on these disks. */
  close(): Promise<void> {
    return this.#leave({ kind: 'closed' }, async () => undefined)
  }

  detach(): Promise<void> {
    return this.close()
  }

  async *#read({ files }: Cargo, control: ExportControl): AsyncGenerator<StateChunk, void, undefined> {
    yield encodeMessage({ type: 'opening', baseState: undefined })
    const target = targetWith(control, EXTENSION.notes)
    const reused = noneReused()
    this.reusedBytes = reused
    this.pendingBytes = files.reduce((sum, { dataBytes, lengthBytes }) => sum + (target ? dataBytes : lengthBytes), 0)
    const onDone = (bytes: number): void => void (this.pendingBytes = Math.max(0, (this.pendingBytes ?? 0) - bytes))
    for (const file of files) {
      await using sending = await FileExport.open(file, { pipe: control.pipe, target, reused, onDone })
      yield* sending.chunks()
    }
  }

  #leave(end: HostedEnd, work: () => Promise<void>): Promise<void> {
    this.#letGo ??= work().finally(() => {
      this.#claim[Symbol.dispose]()
      this.#end.resolve(end)
    })
    return this.#letGo
  }
}
