import { existsSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { messageOf, Notifier, SerialQueue, unlessAborted } from '@dwcp/base'
import { decodePipeRun, protocolError } from '@dwcp/base/moves'
import type { LogRecord, ReceiveRun, StateDisk } from '@dwcp/interface'
import { DiskRoom } from '../../disks/disk-room.js'
import { amendLineage, arrivingLineage, type Lineage, readLineage, writeLineage } from '../../disks/lineage.js'
import { inspectOldCopy } from '../../disks/old-copy.js'
import { machineError } from '../../errors.js'
import { requirementsOf, requireSameDefinition } from '../../move/requirements.js'
import type { MachineFiles } from '../../qemu/machine-files.js'
import type { MachineSite } from '../../qemu/machine-site.js'
import { livingPid } from '../../qemu/qemu-process.js'
import { MAX_BATCH_BYTES } from '../primary/changes.js'
import { type CopyRecord, readCopyRecord, removeCopyRecord, writeCopyRecord } from '../primary/copy-record.js'
import type { BlockHashes, BlocksQuestion } from '../primary/disk-blocks.js'
import { isInputOutputError } from '../primary/disk-check.js'
import { asideOf, linkName, type ReplicaDisks } from '../primary/linked-disks.js'
import { type CatchUpHead, catchUpFrames, parseHead } from './catch-up-frames.js'
import { remove, replace, spaceOf } from './copy-directories.js'
import { beginEmptyCopy, hasLayoutOf, isAsLeft } from './copy-disks.js'
import { KeptCheck } from './kept-check.js'
import { JOURNAL_BYTES, OpenCopy } from './open-copy.js'

/** How long after its first write a backlog goes to the disks. The guest's first answers on its new node are out by then. */
const SERVE_AFTER_MS = 1_000

/**
 * This node's copy of one durable machine. Disks that have run here are in the machine's directory. Those that an owner writes to are in
 * `<directory>.kept`, so that the machine can arrive beside them. One rename turns either into the other.
 */
export class MachineCopy implements StateDisk, ReplicaDisks {
  /** The copy's record, as it was last read or written. */
  record: CopyRecord | undefined
  /** The token of the catch-up that is under way. */
  token: string | undefined
  readonly check: KeptCheck
  readonly #site: MachineSite
  readonly #id: string
  /** The machine's directory. */
  readonly #own: MachineFiles
  /** The directory beside it, to which another owner writes. */
  readonly #aside: MachineFiles
  readonly #journal: string
  readonly #space: DiskRoom
  readonly #queue = new SerialQueue()
  readonly #taskEnded = new Notifier()
  #open: OpenCopy | undefined
  #isServingSoon = false
  /** The number of the last batch since a catch-up. Undefined while another catch-up is needed. */
  #sequence: number | undefined
  /** The space that the owner's disks took when the last catch-up began. */
  #ownerBytes = 0
  /** The definitions that were last found to agree. Comparing them may start QEMU, so it is not repeated. */
  #agreed = ''
  /** Why the disks cannot be trusted. It holds even if it could not be written to the record. */
  #damage: string | undefined

  constructor(site: MachineSite, id: string) {
    this.#site = site
    this.#id = id
    this.#own = site.filesOf(id)
    this.#aside = asideOf(this.#own)
    this.#journal = join(this.#aside.directory, 'kept.journal')
    this.#space = new DiskRoom(`a copy of ${id}`, this.#aside.directory, this.#own.directory)
    this.check = new KeptCheck({
      files: () => this.#files(),
      open: () => this.#open,
      serially: (task) => this.#serially(task),
      markDamaged: (damage) => this.markDamaged(damage),
    })
  }

  /** Whether this node has disks of the machine that something could start from. */
  get exists(): boolean {
    return this.record?.position !== undefined || (this.record === undefined && this.#own.hasDisks)
  }

  /** Whether a QEMU has these disks, and so they cannot have come back from a snapshot. */
  get isRunning(): boolean {
    return livingPid(this.#own) !== undefined
  }

  get #isFollowing(): boolean {
    return this.#sequence !== undefined && this.#open?.record.position !== undefined && !this.#open.isBroken
  }

  /** Reads the copy's record. A copy that has lost a disk, or cannot be read, is not whole and has no position. */
  read(): Promise<CopyRecord | undefined> {
    return this.#serially(async () => {
      // A take-over must not wait for the next check.
      await this.#scanFiles()
      if (this.#damage !== undefined) return this.record
      const own = await readCopyRecord(this.#own)
      if (own === undefined && existsSync(this.#journal) && this.#open === undefined) await this.#opened().catch(() => undefined)
      const record = own ?? this.#open?.record ?? (await readCopyRecord(this.#aside))
      const files = own === undefined ? this.#aside : this.#own
      const isUnread = own === undefined && this.#open === undefined && existsSync(this.#journal)
      const isWhole = !isUnread && (await files.missingDisks()).length === 0
      this.record = record && (isWhole ? record : { ...record, position: undefined })
      return this.record
    })
  }

  /** Keeps the machine from booting from these disks, also after a restart. They stay until a catch-up replaces them. */
  markDamaged(damage: string): Promise<void> {
    return this.#serially(() => this.#markDamaged(damage))
  }

  /** Compares this node's definition with the one for which the copy was made. */
  async whyUnfit(): Promise<string | undefined> {
    // The directory may be changing its name.
    const made = await this.#aside.readRecord().catch(() => this.#own.readRecord().catch(() => undefined))
    if (made === undefined) return undefined
    try {
      const { name } = made.definition
      await this.#site.bridges.require(this.#id, made.definition)
      const both = JSON.stringify([made.definition, await this.#site.read(name)])
      if (both === this.#agreed) return undefined
      const requires = await requirementsOf(made.definition)
      await requireSameDefinition((await this.#site.plan(name, requires)).definition, requires)
      this.#agreed = both
      return undefined
    } catch (error) {
      return messageOf(error)
    }
  }

  append(records: readonly LogRecord[]): Promise<void> {
    const [record] = records
    const logged = this.#serially(async () => {
      if (this.#open === undefined || records.length !== 1 || record?.index !== (this.#sequence ?? Number.NaN) + 1)
        throw protocolError('a batch of writes does not follow the last one')
      if (record.data.length > MAX_BATCH_BYTES) throw protocolError('a batch of writes is too long')
      this.#sequence = record.index
      if (record.data.length > 0) await this.#open.log(record.data)
    })
    // The owner does not wait for this. After a failure its next batch is refused, and the journal is repeated.
    this.#serially(async () => record && this.#open?.apply(record.data)).catch(() => undefined)
    return logged
  }

  async checkpoint(bytes: AsyncIterable<Uint8Array>, signal?: AbortSignal, receive?: ReceiveRun): Promise<void> {
    using _space = this.#space
    let copy: OpenCopy | undefined
    const step = (work: (open: OpenCopy) => Promise<void>): Promise<void> =>
      this.#serially(async () => {
        signal?.throwIfAborted()
        if (copy === undefined || copy !== this.#open) throw protocolError('a catch-up has no copy to write to')
        await work(copy)
      })
    try {
      for await (const frame of catchUpFrames(bytes)) {
        const run = decodePipeRun(frame)
        if (copy !== undefined) await step((open) => (run ? open.receive(run.region, receive) : open.stage(frame)))
        else copy = await this.#serially(() => this.#prepare(parseHead(frame)))
      }
      await step(async (open) => {
        // Once it is committed, the copy cannot boot until all of it fits into the disks.
        if (open.record.position !== undefined) await this.#reserveSpace(0)
        await open.commit()
        this.record = open.record
        this.#sequence = 0
      })
    } catch (error) {
      await this.close()
      throw error
    } finally {
      this.token = undefined
    }
  }

  hashes(question: BlocksQuestion): Promise<BlockHashes> {
    return this.#serially(async () => this.#open?.hashes(question) ?? Promise.reject(protocolError('no catch-up is under way')))
  }

  /** Keeps the name of the definition that the machine gets at its next start. */
  recordNext(token: string, next: string | undefined): Promise<void> {
    return this.#queue.run(async () => {
      if (token !== this.check.token) throw protocolError('this copy has not caught up with that owner')
      await amendLineage(this.#aside, { next })
    })
  }

  isCurrent(links: string): Promise<boolean> {
    return this.#serially(async () => {
      await this.#scanFiles()
      return this.#isFollowing && links.split(' ').includes(linkName(this.check.token ?? ''))
    })
  }

  settle(): Promise<void> {
    return this.#serially(async () => (await this.#followed()).settleIfNeeded())
  }

  async finish(state: string, signal: AbortSignal): Promise<void> {
    // The mark travels beside the last chunk of the move.
    while (this.#isFollowing && this.#open?.record.mark !== state) await unlessAborted(signal, this.#taskEnded.wait())
    await this.#serially(async () => {
      const open = await this.#followed(state)
      // The guest may write to these files next, and no bitmap of its previous QEMU would have that.
      open.record = { ...open.record, mark: undefined }
      await open.settle()
    })
    void this.#queue.run(async () => this.#open?.stopServers())
  }

  /** Deletes the copy that was kept for another owner, since the machine's directory has newer disks. */
  dropAside(): Promise<void> {
    return this.#serially(async () => {
      await this.#close()
      await remove(this.#aside)
      this.#damage = undefined
    })
  }

  /** Puts the copy into the machine's directory. @returns its lineage */
  bringBack(): Promise<Lineage | undefined> {
    return this.#serially(async () => {
      if ((await readCopyRecord(this.#own)) === undefined) {
        await (await this.#opened()).settle()
        await this.#close()
        using _claim = this.#site.claim(this.#id)
        // Only an arrival that has failed can have left disks there.
        await inspectOldCopy(this.#own, this.#id, (await this.#own.readMark())?.run)
        await replace(this.#own, this.#aside)
      }
      // The disks change from now on, so no bitmap of another QEMU has their differences.
      const record = await readCopyRecord(this.#own)
      if (record !== undefined) await writeCopyRecord(this.#own, { ...record, mark: undefined })
      return readLineage(this.#own)
    })
  }

  setAside(): Promise<void> {
    return this.#serially(() => this.#setAside())
  }

  retire(isOwner: boolean): Promise<void> {
    return this.#serially(async () => {
      using _space = this.#space
      const hasRunHere = (await readCopyRecord(this.#own)) !== undefined
      if (hasRunHere) {
        if (!isOwner && (await this.#own.readMark()) === undefined) await this.#own.markAsCopy(undefined)
        await removeCopyRecord(this.#own)
      }
      const isWhole = this.#damage === undefined && (await readCopyRecord(this.#aside))?.position !== undefined
      if (isWhole && !hasRunHere && !this.isRunning && (await this.#mayReplaceOwn())) {
        // It may be the last copy, so its disks stay even if its journal is damaged.
        const mark = (await this.#settled())?.record.mark
        await this.#close()
        using _claim = this.#site.claim(this.#id)
        // A restore may have put its disks there since the first check. The next try then leaves them alone.
        await inspectOldCopy(this.#own, this.#id, undefined)
        await this.#aside.markAsCopy(mark)
        await rm(this.#journal, { force: true })
        await replace(this.#own, this.#aside)
        await removeCopyRecord(this.#own)
      } else if (isWhole && !hasRunHere && !this.isRunning) {
        // Other disks are in its way, which may be older. It takes their place at the first start of this node after they are gone.
        await this.#close()
      } else await this.#close().then(() => remove(this.#aside))
      this.record = undefined
      this.#damage = undefined
    })
  }

  close(): Promise<void> {
    return this.#queue.run(() => this.#close())
  }

  async #scanFiles(): Promise<void> {
    const found = await this.#open?.watch.scan()
    if (found !== undefined) await this.#markDamaged(found.fault)
  }

  /** The copy, if it follows its owner. Changes come in their order, so one with the mark `state` has each write before that. */
  async #followed(state?: string): Promise<OpenCopy> {
    await this.#scanFiles()
    const open = this.#open
    if (open !== undefined && this.#isFollowing && (state === undefined || open.record.mark === state)) return open
    throw machineError('ERR_MACHINE_DISKS', `the replica of ${this.#id} on its target ${this.#damage ? 'is bad' : 'has fallen behind'}`)
  }

  /** Checks that this node could boot the machine, and makes disks of the right sizes. */
  async #prepare({ fileBytes, requires, since, token }: CatchUpHead): Promise<OpenCopy> {
    const id = this.#id
    const aside = this.#aside
    const { definition } = await this.#site.planSent(id, requires['definition'], requires)
    const { durable: settings } = definition
    if (settings === undefined) throw protocolError('the machine is not durable')
    await requireSameDefinition(definition, requires)
    const arriving = arrivingLineage({ workload: id, kind: 'qemu', version: 0, regions: [], requires })
    const lineage = { ...arriving, generation: arriving.generation - 1 }
    await this.#setAside()
    if ((this.#damage ?? (await readCopyRecord(aside))?.damage) !== undefined) {
      // The owner has a better copy, and is sending it. Pages that a failed sync has lost would compare equal, so no file is used again.
      await this.#close()
      for (const path of aside.presentDisks()) await aside.removeDisk(path)
      await remove(aside)
      this.#damage = undefined
    }
    this.#ownerBytes = fileBytes
    await this.#reserveSpace(JOURNAL_BYTES)
    await this.#takeOldCopy({ id, settings }, arriving, requires['run'])
    const stored = await readCopyRecord(aside)
    if (stored?.position && this.#open === undefined && (await isAsLeft(aside, since))) await this.#opened(true)
    // The journal is about the disks as they are now.
    else if (stored?.position) await this.#settled()
    if (this.#damage !== undefined) throw machineError('ERR_MACHINE_DISKS', this.#damage)
    if (!(stored?.position && this.#open && (await hasLayoutOf(aside, definition, lineage)))) {
      await this.#close()
      await beginEmptyCopy(aside, { id, settings }, definition)
    }
    if (since !== undefined && since !== this.#open?.record.mark)
      throw protocolError('the catch-up builds on another copy than this node has')
    const isMarked = (await aside.readMark())?.isArriving === true
    await Promise.all([
      isMarked || aside.writeMark({ disks: 'copy', isArriving: true }),
      aside.writeRecord({ id, run: requires['run'] ?? '', definition }),
      writeLineage(aside, lineage),
    ])
    const open = await this.#opened()
    open.record = { ...open.record, settings }
    this.record = open.record
    this.#sequence = undefined
    this.token = token
    this.check.begin(token, since)
    return open
  }

  /** Builds on the disks that the machine has left here earlier. It refuses those that an arrival would refuse. */
  async #takeOldCopy(record: CopyRecord, { generation, identity, replaces }: Lineage, run: string | undefined): Promise<void> {
    if (!this.#own.hasDisks || (await readCopyRecord(this.#aside))?.position !== undefined) return
    using _claim = this.#site.claim(this.#id)
    const [mark, old] = await Promise.all([this.#own.readMark(), readLineage(this.#own)])
    // A crash can keep the outcome of a move out of the marker file. The same disks now come from their owner, so the machine has gone on
    // there.
    await inspectOldCopy(this.#own, this.#id, old?.identity === identity && old.generation <= generation ? mark?.run : run)
    if (old !== undefined && old.identity !== identity && replaces.includes(old.identity))
      throw machineError(
        'ERR_MACHINE_DISKS',
        `it has a copy of disks that ${this.#id} has given up: dwcp delete-disks ${this.#id} --on <node>`,
      )
    await this.#close()
    // Without a record, a crash would leave a directory that nothing deletes.
    await writeCopyRecord(this.#own, record)
    await replace(this.#aside, this.#own)
  }

  /** Whether the machine's directory has no disks, or only such as an arrival could overwrite. */
  #mayReplaceOwn(): Promise<boolean> {
    return inspectOldCopy(this.#own, this.#id, undefined).then(
      () => true,
      () => false,
    )
  }

  /** Reserves the space of the copy, since a full disk would stop this node's part in the group. @throws `ERR_MACHINE_NO_ROOM` */
  async #reserveSpace(spareBytes: number): Promise<void> {
    const [aside, own] = await Promise.all([spaceOf(this.#aside), spaceOf(this.#own)])
    await this.#space.reserve(Math.max(0, this.#ownerBytes - Math.max(aside, own)) + spareBytes)
  }

  /** The copy with an empty journal. Undefined if it is damaged. @throws `ERR_MACHINE_NO_ROOM`, since a full disk damages nothing */
  async #settled(): Promise<OpenCopy | undefined> {
    try {
      const copy = await this.#opened()
      await copy.settle()
      return copy
    } catch (error) {
      await this.#closeAfter(error)
      await this.#reserveSpace(JOURNAL_BYTES)
      return undefined
    }
  }

  /** The directory that has the copy. A QEMU that runs beside the directory of a kept copy is only that of an arrival. */
  async #files(): Promise<MachineFiles> {
    const runsOnIt = this.isRunning && (await readCopyRecord(this.#aside)) === undefined
    return runsOnIt || (await readCopyRecord(this.#own)) !== undefined ? this.#own : this.#aside
  }

  async #markDamaged(damage: string): Promise<void> {
    await this.#close()
    if (this.record === undefined) return
    this.#damage = damage
    this.record = { id: this.#id, settings: this.record.settings, damage }
    const files = await this.#files()
    // Best effort: the directory may be gone, or its disk may have failed.
    await writeCopyRecord(files, this.record).catch(() => removeCopyRecord(files).catch(() => undefined))
  }

  async #setAside(): Promise<void> {
    if ((await readCopyRecord(this.#own)) === undefined) return
    using _claim = this.#site.claim(this.#id)
    await this.#close()
    await replace(this.#aside, this.#own)
  }

  async #opened(isKnownSound = false): Promise<OpenCopy> {
    if (this.#open?.isBroken) await this.#close()
    if (this.#open !== undefined) return this.#open
    const record = await readCopyRecord(this.#aside)
    if (record === undefined) throw machineError('ERR_MACHINE_DISKS', `this node has no copy of ${this.#id}`)
    // A journal that is repeated would give the record a position again.
    const damage = this.#damage ?? record.damage
    if (damage !== undefined) throw machineError('ERR_MACHINE_DISKS', `the copy of ${this.#id} on this node is bad: ${damage}`)
    this.#open = await OpenCopy.open(this.#aside, record, (write) => this.check.recordWrite(write, this.#isFollowing), isKnownSound)
    return this.#open
  }

  /** The servers start outside of the queue, so that no acknowledgement waits for them. */
  async #serveSoon(): Promise<void> {
    this.#isServingSoon = true
    await sleep(SERVE_AFTER_MS, undefined, { ref: false })
    const open = this.#open
    await open?.startServers().catch(() => undefined)
    // After a failure the owner's next batch is refused, and the journal is repeated.
    await this.#serially(async () => open?.hasBacklog && open === this.#open && open.serve()).catch(() => undefined)
    this.#isServingSoon = false
  }

  async #close(): Promise<void> {
    await this.#open?.close()
    this.#open = undefined
    this.#sequence = undefined
  }

  /**
   * After a failure it is not known what the disks have, so they are opened again from the journal. That does not help after a failed sync:
   * the kernel takes the pages that it has lost for written, and the next sync succeeds.
   */
  #closeAfter(error: unknown): Promise<void> {
    return isInputOutputError(error) ? this.#markDamaged(messageOf(error)) : this.#close()
  }

  #serially<T>(work: () => Promise<T>): Promise<T> {
    const end = (): void => {
      if (this.#open?.hasBacklog && !this.#isServingSoon) void this.#serveSoon()
      this.#taskEnded.notify()
    }
    return this.#queue.run(() => work().catch((error: unknown) => this.#closeAfter(error).then(() => Promise.reject(error)))).finally(end)
  }
}
