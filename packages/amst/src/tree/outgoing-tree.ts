import { setMaxListeners } from 'node:events'
import { AsyncQueue, codeOf, LinkedAbort, Notifier, onAbort } from '@dwcp/base'
import { amstError } from '../errors.js'
import type { Session } from '../session/session-types.js'
import type { IncomingTransfer } from '../storage/incoming-transfer.js'
import { decodeAnswer, type TreeAnswer, takesNews } from './answer.js'
import { EarlyFiles } from './early-files.js'
import { encodeEntry, type FileEntry, stateOf } from './entry.js'
import { isWithin, keyOf, shown } from './names.js'
import { encodeOffer, PACK, TREE } from './offer.js'
import { OutgoingFiles, type Sending } from './outgoing-files.js'
import { packFailure } from './pack.js'
import { digestListed, listedAnew } from './read-file.js'
import { framed, recordsIn } from './records.js'
import { TreeCount, type TreeReport } from './tree-report.js'
import { Turn } from './turn.js'
import { type ListedFile, walk } from './walk.js'

const MANIFEST_BYTES = 32_768
/** How many listed files may be unanswered or unsent at once. */
const UNSETTLED_MAX = 131_072
/** How often a file is listed again if it changes while its digest is computed. */
const TRIES = 3

/** Sends a tree: lists its entries in a manifest, and sends the files that the receiver then requests. */
export class OutgoingTree {
  readonly #sending: Sending
  readonly #count: TreeCount
  readonly #stop: LinkedAbort
  readonly #signal: AbortSignal
  readonly #manifest = new AsyncQueue<Uint8Array>()
  /** The files that the receiver has not answered for, by entry number, in order. */
  readonly #listed = new Map<number, ListedFile>()
  readonly #early: EarlyFiles
  /** Requested files that were sent early, and may have to be sent again. */
  readonly #settling: Promise<void>[] = []
  readonly #turn = new Turn()
  /** Reports about entries that could not be listed, to be sent in a pack. */
  #unlisted: Buffer[] = []
  #unlistedBytes = 0
  /** The paths that the receiver could not create. Files below them do not count as received. */
  readonly #notMade = new Set<string>()
  #files: OutgoingFiles | undefined
  #nextEntry = 0
  /** How many entries the receiver has checked. */
  #looked = 0
  readonly #changes = new Notifier()
  readonly #answers = Promise.withResolvers<IncomingTransfer>()

  constructor(sending: Sending) {
    this.#sending = sending
    this.#count = new TreeCount(sending.onProgress)
    this.#stop = new LinkedAbort(sending.signal)
    this.#signal = this.#stop.signal
    this.#early = new EarlyFiles({
      directories: sending.directories,
      listed: this.#listed,
      class: sending.class,
      signal: this.#signal,
      turn: this.#turn,
      isListed: () => this.#count.isListed,
      isAnswered: () => this.#looked > 0,
    })
    // Each pack and file adds a listener, and there may be more than Node's warning allows.
    setMaxListeners(0, this.#signal)
    onAbort(this.#signal, () => this.#changes.notify())
  }

  /**
   * Sends the tree. Listing begins while the session is still connecting.
   *
   * @throws the errors of `send`; `ERR_AMST_PROTOCOL` for malformed answers.
   */
  async run(connecting: Session | Promise<Session>): Promise<TreeReport> {
    const { directory, comparesContents } = this.#sending
    using _stop = this.#stop
    this.#list(connecting).catch(this.#fail)
    try {
      const session = await connecting
      const answering = this.#answers.promise.then((transfer) => this.#readAnswers(session, transfer))
      answering.catch(this.#fail)
      const metadata = encodeOffer({ directory, comparesContents })
      const offer = { name: TREE, metadata, class: this.#sending.class }
      // A receiver that has requested the tree waits for it. This tells it that the tree was given up before it began.
      if (this.#signal.aborted) await session.send({ stream: brokenBy(this.#signal.reason) }, offer)
      const offered = session.send({ stream: this.#manifest }, { ...offer, signal: this.#signal })
      this.#early.send(session).catch(this.#fail)
      await offered
      await answering
      await Promise.all(this.#settling)
      // The receiver has everything, but this end may still have to close files and count packs.
      while (this.#files?.isBusy === true && !this.#signal.aborted) await this.#changes.wait()
      // Stops early packs that are still being sent and are not needed.
      this.#stop.abort()
      this.#count.reportProgress()
      return this.#count.report()
    } catch (error) {
      this.#stop.abort(error)
      throw error
    }
  }

  takeAnswers(transfer: IncomingTransfer): void {
    this.#answers.resolve(transfer)
  }

  readonly #fail = (error: unknown): void => this.#stop.abort(error)

  async #list(connecting: Session | Promise<Session>): Promise<void> {
    const { directories, roots } = this.#sending
    let records: Buffer[] = []
    let recordBytes = 0
    for (const walked of walk(directories, roots)) {
      if (walked.kind === 'failed') this.#passOver(walked.path, walked.code)
      else {
        const entry = walked.kind === 'file' ? await this.#listFile(walked.entry, walked.file) : walked.entry
        if (!entry) continue
        if (entry.kind !== 'up') {
          this.#nextEntry += 1
          this.#count.entries += 1
        }
        const record = framed(encodeEntry(entry))
        records.push(record)
        recordBytes += record.byteLength
      }
      if (recordBytes < MANIFEST_BYTES && !this.#turn.isOver) continue
      if (recordBytes > 0) this.#manifest.push(Buffer.concat(records))
      records = []
      recordBytes = 0
      await this.#turn.pass()
      if (this.#unlistedBytes > MANIFEST_BYTES) await this.#tellUnlisted(await connecting)
      // This ends, because the receiver answers for every entry, and each file that is sent makes room.
      while (this.#listed.size + (this.#files?.unsettled ?? 0) >= UNSETTLED_MAX && !this.#signal.aborted) await this.#changes.wait()
      this.#signal.throwIfAborted()
    }
    this.#count.isListed = true
    if (recordBytes > 0) this.#manifest.push(Buffer.concat(records))
    await this.#tellUnlisted(await connecting)
    this.#manifest.end()
    this.#count.reportProgress()
  }

  #passOver(path: Buffer, code: string): void {
    this.#count.countFailure(shown(path), code)
    const failure = packFailure(path, code)
    this.#unlisted.push(failure)
    this.#unlistedBytes += failure.byteLength
  }

  /** Tells the receiver what could not be listed. This has to happen before the manifest ends, so that its report is complete. */
  async #tellUnlisted(session: Session): Promise<void> {
    const failures = this.#unlisted
    this.#unlisted = []
    this.#unlistedBytes = 0
    if (failures.length > 0 && takesNews(await this.#answers.promise))
      await session.send(Buffer.concat(failures), { name: PACK, class: this.#sending.class, signal: this.#signal })
  }

  /** Prepares the entry of a file. @returns undefined if the file cannot be read. */
  async #listFile(entry: FileEntry, file: ListedFile, tries = 0): Promise<FileEntry | undefined> {
    const { comparesContents, directories, hash } = this.#sending
    try {
      const digest = comparesContents ? { digest: await digestListed(directories, file, hash, this.#signal) } : {}
      this.#listed.set(this.#nextEntry, file)
      this.#count.files += 1
      this.#count.bytes += entry.sizeBytes
      return { ...entry, ...digest }
    } catch (error) {
      this.#signal.throwIfAborted()
      if (tries < TRIES && codeOf(error) === 'ERR_AMST_SOURCE_CHANGED') {
        const now = listedAnew(directories, file)
        return this.#listFile({ ...entry, ...stateOf(now.stats), sizeBytes: Number(now.stats.size) }, now, tries + 1)
      }
      this.#passOver(file.path, codeOf(error))
      return undefined
    }
  }

  async #readAnswers(session: Session, transfer: IncomingTransfer): Promise<void> {
    // Rejecting the answers tells the receiver that the tree was given up.
    onAbort(this.#signal, () => transfer.reject(this.#signal.reason))
    const files = new OutgoingFiles({
      sending: this.#sending,
      session,
      takesNews: takesNews(transfer),
      signal: this.#signal,
      turn: this.#turn,
      count: this.#count,
      isAskedForAll: () => this.#count.isListed && this.#looked === this.#nextEntry,
      settled: () => this.#changes.notify(),
      fail: this.#fail,
    })
    this.#files = files
    for await (const records of recordsIn(transfer.stream)) {
      for (const record of records) this.#take(files, decodeAnswer(record))
      files.pump()
      this.#count.reportProgress()
    }
    transfer.complete()
  }

  #take(files: OutgoingFiles, answer: TreeAnswer): void {
    const { entry } = answer
    if (entry > this.#nextEntry) throw amstError('ERR_AMST_PROTOCOL', `an answer about entry ${entry} of ${this.#nextEntry}`)
    switch (answer.kind) {
      case 'failed':
        if (!this.#listed.delete(entry)) this.#notMade.add(keyOf(answer.path))
        return this.#count.countFailure(shown(answer.path), answer.code)
      case 'want': {
        const file = this.#listed.get(entry)
        if (!file) throw amstError('ERR_AMST_PROTOCOL', `the peer wants entry ${entry}, which is not a file or was already answered for`)
        this.#listed.delete(entry)
        const wanted = { entry, file, sizeBytes: Number(file.stats.size) }
        const ahead = this.#early.isAccepted(entry)
        if (ahead) this.#settling.push(files.addEarly(wanted, ahead))
        else files.add(wanted)
        return
      }
      case 'looked':
        this.#looked = entry
        for (const [number, { path, stats }] of this.#listed) {
          if (number >= entry) break
          this.#listed.delete(number)
          if (!isWithin(this.#notMade, path)) this.#count.countFile(Number(stats.size), false)
        }
        this.#changes.notify()
    }
  }
}

const brokenBy = (reason: unknown): AsyncIterable<Uint8Array> => ({
  [Symbol.asyncIterator]: () => ({ next: () => Promise.reject(reason) }),
})
