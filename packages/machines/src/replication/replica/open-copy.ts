import { existsSync } from 'node:fs'
import { type FileHandle, open, rename, rm, stat } from 'node:fs/promises'
import type { Socket } from 'node:net'
import { join } from 'node:path'
import { SerialQueue, syncDirectory } from '@dwcp/base'
import { protocolError } from '@dwcp/base/moves'
import type { ReceiveRun } from '@dwcp/interface'
import { nbdSink } from '@dwcp/native-rdma/internal/pipe'
import { Hints } from '../../move/reuse/hints.js'
import { areAscending } from '../../move/reuse/protocol.js'
import { NO_SEED_IMAGE, openSeedImage, seedImagesOf } from '../../move/reuse/seed-image.js'
import type { MachineFiles } from '../../qemu/machine-files.js'
import { sizeOfDisk } from '../../qemu/recorded-settings.js'
import { type DiskRange, diskRefusal, hasData, NbdClient } from '../../qemu/stream/nbd-client.js'
import { type DiskWrite, decodeBatch } from '../primary/changes.js'
import { type CopyRecord, readCopyRecord, writeCopyRecord } from '../primary/copy-record.js'
import { type BlockHashes, type BlocksQuestion, hashBlocks } from '../primary/disk-blocks.js'
import { type CheckAnswer, FileWatch, type Reading, readDisk } from '../primary/disk-check.js'
import { readEntries, writeEntry } from './copy-journal.js'
import { connectIn, dial, isAlive, type ServedDisk, serveDisk, socketOf } from './copy-server.js'

/** The journal is emptied at this length, which bounds what a restart repeats. */
export const JOURNAL_BYTES: number = 32 << 20

/**
 * A replica's disks while it writes to them. Wait for each call before the next, and close it after any failure.
 *
 * A batch is safe once it is in the journal. So around a move, whose pause must not wait for a qemu-nbd to start or end, the disks are
 * not served, and writes wait in a backlog until `serve`.
 */
export class OpenCopy {
  record: CopyRecord
  readonly watch: FileWatch
  readonly #files: MachineFiles
  readonly #onWrite: (write: DiskWrite) => void
  readonly #path: string
  readonly #disks: ServedDisk[] = []
  readonly #sizes: number[] = []
  /** The connections of a pipe's threads, by disk. */
  readonly #piped = new Map<number, Socket[]>()
  /** The connections of comparisons, by disk. */
  readonly #readers = new Map<number, NbdClient>()
  readonly #reads = new SerialQueue()
  /** The disks whose seed image has nothing further to give. */
  readonly #filled = new Set<number>()
  /** The writes that only the journal has. It is present while the disks are not served. */
  #backlog: DiskWrite[] | undefined = []
  #starting: Promise<void> | undefined
  #isClosed = false
  #journal: FileHandle | undefined
  #journalBytes = 0
  #staged: FileHandle | undefined

  private constructor(files: MachineFiles, record: CopyRecord, onWrite: (write: DiskWrite) => void) {
    this.#onWrite = onWrite
    this.record = record
    this.#files = files
    this.watch = new FileWatch(files)
    this.#path = join(files.directory, 'kept.journal')
  }

  /**
   * Opens the disks, and repeats what an earlier process has left in the journal.
   *
   * @param isKnownSound - Set if a QEMU has just used the disks, so that no qemu-nbd needs to show that they can be opened.
   */
  static async open(files: MachineFiles, record: CopyRecord, onWrite: (write: DiskWrite) => void, isKnownSound = false): Promise<OpenCopy> {
    const copy = new OpenCopy(files, record, onWrite)
    try {
      await rm(`${copy.#path}.part`, { force: true })
      copy.#sizes.push(...(await Promise.all((await files.definedDisks()).map(sizeOfDisk))))
      if (existsSync(copy.#path)) await copy.#replay()
      else await (isKnownSound ? copy.watch.scan() : copy.serve())
      return copy
    } catch (error) {
      await copy.close()
      throw error
    }
  }

  /** Whether a qemu-nbd has ended. The disks must then be opened again, which repeats the journal. */
  get isBroken(): boolean {
    return this.#disks.some(({ server }) => !isAlive(server))
  }

  get hasBacklog(): boolean {
    return (this.#backlog?.length ?? 0) > 0
  }

  /** Starts the qemu-nbd of each disk. Unlike the other calls, it may run at any time. */
  startServers(): Promise<void> {
    const start = async (): Promise<void> => {
      for (const [index, path] of (await this.#files.definedDisks()).entries()) {
        if (this.#isClosed) throw protocolError('the copy is closed')
        this.#disks.push(await serveDisk(this.#files, path, socketOf(index)))
      }
    }
    this.#starting ??= start()
    return this.#starting
  }

  /** Writes the backlog to the disks, and each further batch at once. */
  async serve(): Promise<void> {
    await this.startServers()
    const backlog = this.#backlog ?? []
    this.#backlog = undefined
    for (const write of backlog) await this.#write(write)
  }

  /** Resolves when no qemu-nbd has the disks open. The copy goes on taking batches. */
  async stopServers(): Promise<void> {
    await this.#starting?.catch(() => undefined)
    const disks = this.#disks.splice(0)
    this.#backlog ??= []
    this.#closePiped()
    for (const client of [...this.#readers.values(), ...disks.map((disk) => disk.client)]) client[Symbol.dispose]()
    this.#readers.clear()
    await Promise.allSettled(disks.map(({ ended }) => ended))
    this.#starting = undefined
  }

  /** Makes a batch safe. `apply` must follow. */
  async log(batch: Uint8Array): Promise<void> {
    decodeBatch(batch, this.#sizes)
    if (this.#journal === undefined) {
      this.#journal = await open(this.#path, 'a')
      await syncDirectory(this.#files.directory)
    }
    const entryBytes = await writeEntry(this.#journal, batch)
    await this.#journal.datasync()
    this.#journalBytes += entryBytes
  }

  async apply(batch: Uint8Array): Promise<void> {
    for (const change of decodeBatch(batch, this.#sizes)) {
      if (change.kind === 'write') {
        this.#onWrite(change)
        await this.#write(change)
      } else if (change.kind === 'mark') this.record = { ...this.record, mark: change.mark }
      else this.record = { ...this.record, position: { term: change.term, index: change.index } }
    }
    if (this.#journalBytes >= JOURNAL_BYTES) await this.settle()
  }

  /** Takes a batch of a catch-up. A whole copy may be needed at any moment, so it changes only at `commit`. */
  async stage(batch: Uint8Array): Promise<void> {
    if (this.record.position === undefined) return this.apply(batch)
    decodeBatch(batch, this.#sizes)
    this.#staged ??= await open(`${this.#path}.part`, 'w')
    if (batch.length > 0) await writeEntry(this.#staged, batch)
  }

  /** Takes a run of a catch-up. It bypasses the journal, so a whole copy refuses it. */
  async receive(disk: number, receive: ReceiveRun | undefined): Promise<void> {
    const sizeBytes = this.#sizes[disk]
    if (receive === undefined || sizeBytes === undefined || this.record.position !== undefined)
      throw protocolError('a run of the pipe does not fit the copy')
    const sockets = this.#piped.get(disk) ?? []
    this.#piped.set(disk, sockets)
    const run = await receive(async (threads) => {
      while (sockets.length < threads) {
        await using directory = await open(this.#files.directory, 'r')
        sockets.push(...(await NbdClient.openForPipe(() => connectIn(directory, socketOf(disk)), '', 1)))
      }
      return nbdSink(sockets, sizeBytes, diskRefusal)
    })
    await Hints.of(this.#files, disk).recordPages({ pages: run.pages, placed: run.hashes })
  }

  /** Ends a catch-up, which must have begun with an empty journal. */
  async commit(): Promise<void> {
    this.#closePiped()
    if (this.#staged !== undefined) {
      const staged = this.#staged
      const [{ size }] = await Promise.all([staged.stat(), staged.datasync()])
      await rename(`${this.#path}.part`, this.#path)
      await syncDirectory(this.#files.directory)
      this.#staged = undefined
      this.#journal = staged
      if (this.#backlog !== undefined && size < JOURNAL_BYTES) {
        this.#journalBytes = size
        for await (const batch of readEntries(this.#path)) await this.apply(batch)
        return
      }
    }
    this.record = { ...this.record, position: this.record.position ?? { term: 0, index: 0 } }
    await this.#replay()
  }

  /** Syncs the disks, and empties the journal. */
  async settle(): Promise<void> {
    await this.serve()
    await Promise.all(this.#disks.map(({ client }) => client.flush()))
    await writeCopyRecord(this.#files, this.record)
    await this.#journal?.close()
    this.#journal = undefined
    this.#journalBytes = 0
    await rm(this.#path, { force: true })
    await syncDirectory(this.#files.directory)
    // The watch records how long the files are, so that it finds a later cut.
    await this.watch.scan()
  }

  async settleIfNeeded(): Promise<void> {
    await (this.#journal === undefined ? this.serve() : this.settle())
  }

  /** Whether a restart would miss batches, because the journal or the record is gone or cut. */
  async isJournalLost(): Promise<boolean> {
    if ((await readCopyRecord(this.#files)) === undefined) return true
    const [held, named] = await Promise.all([this.#journal?.stat(), stat(this.#path).catch(() => undefined)])
    return held !== undefined && (named?.ino !== held.ino || held.size < this.#journalBytes)
  }

  /** Reads for a comparison. Unlike the other calls, it may run at any time. */
  read(reading: Reading): Promise<CheckAnswer> {
    const { disk, lengthBytes, offsetBytes } = reading
    return this.#reads.run(async () => {
      if (this.#backlog || offsetBytes + lengthBytes > (this.#sizes[disk] ?? -1)) throw protocolError('a read does not fit the copy')
      const client = this.#readers.get(disk) ?? (await this.#openReader(disk))
      return readDisk(client, reading, this.#files)
    })
  }

  async hashes(question: BlocksQuestion): Promise<BlockHashes> {
    const { data = [], disk } = question
    await this.serve()
    const client = this.#disks[disk]?.client
    const sizeBytes = this.#sizes[disk] ?? 0
    if (client === undefined || !areAscending(data, sizeBytes)) throw protocolError(`a question does not fit disk ${disk}`)
    const isWhole = this.record.position !== undefined
    if (!isWhole) await this.#fill(disk, client, data)
    // What lies behind these parts has not been filled yet.
    const last = data.at(-1)
    const blocks = await hashBlocks(client, question, last ? last.offsetBytes + last.lengthBytes : sizeBytes, Hints.of(this.#files, disk))
    return { ...blocks, takesRuns: !isWhole }
  }

  /** Leaves the journal as it is, and resolves when no process has the disks open. */
  async close(): Promise<void> {
    this.#isClosed = true
    await Promise.allSettled([this.stopServers(), this.#journal?.close(), this.#staged?.close()])
    // Best effort: the next opening deletes it too. It may be what has filled the disk.
    await rm(`${this.#path}.part`, { force: true }).catch(() => undefined)
  }

  async #write({ bytes, disk, ...range }: DiskWrite): Promise<void> {
    // The bytes are only lent.
    if (this.#backlog) return void this.#backlog.push({ disk, ...range, ...(bytes && { bytes: Buffer.from(bytes) }) })
    const client = this.#disks[disk]?.client
    if (bytes === undefined) return client?.clear(range)
    await Promise.all([client?.write([{ ...range, bytes }]), Hints.of(this.#files, disk).recordBytes(range.offsetBytes, bytes)])
  }

  /** Copies the disk image that a disk began as into the parts where the owner has data, and this copy has none. */
  async #fill(disk: number, client: NbdClient, data: readonly DiskRange[]): Promise<void> {
    if (this.#filled.has(disk)) return
    const holes: DiskRange[] = []
    for (const range of data) for await (const part of client.parts(range)) if (!hasData(part.flags)) holes.push(part)
    if (holes.length === 0) return
    const { definition } = await this.#files.readRecord()
    await using image = await openSeedImage(seedImagesOf(definition, disk, []), new AbortController().signal)
    if (((await image?.copy(holes, (pieces) => client.write(pieces))) ?? NO_SEED_IMAGE) === NO_SEED_IMAGE) this.#filled.add(disk)
  }

  async #openReader(disk: number): Promise<NbdClient> {
    const client = await dial(this.#files, socketOf(disk))
    this.#readers.set(disk, client)
    if (this.#backlog) client[Symbol.dispose]()
    return client
  }

  #closePiped(): void {
    for (const sockets of this.#piped.values()) for (const socket of sockets.splice(0)) socket.destroy()
  }

  async #replay(): Promise<void> {
    await this.serve()
    for await (const batch of readEntries(this.#path)) await this.apply(batch)
    await this.settle()
  }
}
