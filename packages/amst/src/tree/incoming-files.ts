import { join } from 'node:path'
import { codeOf } from '@dwcp/base'
import { isDwcpError } from '@dwcp/interface'
import type { Hash } from '@dwcp/native-rdma/hash'
import { amstError } from '../errors.js'
import type { Session } from '../session/session-types.js'
import type { IncomingTransfer } from '../storage/incoming-transfer.js'
import { stagedName, startedAgain } from '../storage/transfer-journal.js'
import { decodeAnswer, FATAL, knownCode, type TreeAnswers } from './answer.js'
import { decodeState, type FileEntry, type FileState, STATE_BYTES } from './entry.js'
import { type TreeLimits, tooMany } from './limits.js'
import { keyOf, shown } from './names.js'
import { EARLY, FILE, resumeKey, type TreeOffer } from './offer.js'
import type { DirectoryNode, OpenDirectories } from './open-directories.js'
import { EARLY_BYTES_MAX, PACK_BYTES_MAX, type PackedFile, PackReader, UNLISTED } from './pack.js'
import type { Placement } from './placement.js'
import type { Staging } from './staging.js'
import type { FinishedDirectories, TreeLevel } from './tree-level.js'
import type { TreeCount, TreeProgress } from './tree-report.js'
import type { Turn } from './turn.js'

/** Where a tree comes from, and where it is stored. */
export interface Receiving {
  readonly session: Session
  readonly hash: Hash
  readonly directories: OpenDirectories
  /** The served directory. Nothing outside it is touched. */
  readonly root: DirectoryNode
  readonly staging: Staging
  readonly placement: Placement
  readonly limits: TreeLimits
  /** Whether symbolic links may lead out of the served directory. */
  readonly allowsLinksOut: boolean
  readonly onProgress?: ((progress: TreeProgress) => void) | undefined
}

export interface IncomingFilesEnvironment {
  readonly receiving: Receiving
  readonly count: TreeCount
  readonly answers: TreeAnswers
  readonly finished: FinishedDirectories
  readonly turn: Turn
  /** Aborted when the tree is given up. */
  readonly signal: AbortSignal
  /** Called when files have arrived or were given up. */
  readonly settled: () => void
}

/** A file that this end needs and has requested. */
interface Wanted {
  readonly level: TreeLevel
  /** The file as it was listed, or as it is now if it has changed since. */
  entry: FileEntry
  /** Further names (hard links) that the file gets. */
  readonly links: { readonly level: TreeLevel; readonly name: Buffer }[]
  isComing: boolean
}

const NUMBER_BYTES = 4

/** Receives the files that this end has requested, and puts each in its place. */
export class IncomingFiles {
  readonly #environment: IncomingFilesEnvironment
  readonly #wanted = new Map<number, Wanted>()
  /** Those of them that have several names, by path, so that hard links can find them. */
  readonly #linkable = new Map<string, Wanted>()
  /** The content of files that arrived before their entries were checked. */
  readonly #early = new Map<number, Uint8Array>()
  #earlyBytes = 0
  /** Large files that are arriving. Each promise resolves when the file has been stored or given up. */
  readonly #coming = new Map<number, Promise<void>>()
  /** Files that this end gave up. The sender may not know yet, and still send them. */
  readonly #givenUp = new Set<number>()

  constructor(environment: IncomingFilesEnvironment) {
    this.#environment = environment
  }

  get wanted(): number {
    return this.#wanted.size
  }

  want(number: number, level: TreeLevel, entry: FileEntry): void {
    const wanted: Wanted = { level, entry, links: [], isComing: false }
    this.#wanted.set(number, wanted)
    if (entry.isLinked) this.#linkable.set(keyOf(level.pathOf(entry.name)), wanted)
    level.pending += 1
    this.#environment.answers.add({ kind: 'want', entry: number })
    const early = this.#early.get(number)
    if (early && this.#early.delete(number)) this.#takeSmall(number, this.#markArriving(number), [early])
  }

  /** Adds a name to a file that is still to arrive. @returns false if there is no such file. */
  link(level: TreeLevel, name: Buffer, target: Buffer): boolean {
    const wanted = this.#linkable.get(keyOf(target))
    if (!wanted) return false
    wanted.links.push({ level, name })
    level.pending += 1
    return true
  }

  async take(offer: TreeOffer, transfer: IncomingTransfer): Promise<void> {
    await (transfer.name === FILE ? this.#takeFile(offer, transfer) : this.#takePack(transfer))
    this.#environment.answers.flush()
    this.#environment.count.reportProgress()
  }

  hasRoomForEarly({ lengthBytes = Number.POSITIVE_INFINITY }: IncomingTransfer): boolean {
    if (this.#earlyBytes + lengthBytes > EARLY_BYTES_MAX) return false
    this.#earlyBytes += lengthBytes
    return true
  }

  async #takePack(transfer: IncomingTransfer): Promise<void> {
    const { signal, turn } = this.#environment
    const { lengthBytes } = transfer
    if (lengthBytes === undefined || lengthBytes > PACK_BYTES_MAX)
      throw amstError('ERR_AMST_PROTOCOL', `a pack of ${lengthBytes} bytes is past ${PACK_BYTES_MAX}`)
    const pack = new PackReader()
    for await (const bytes of transfer.stream) {
      for (const file of pack.take(bytes)) {
        if (turn.isOver) await turn.pass()
        await this.#coming.get(file.entry)
        signal.throwIfAborted()
        if (transfer.name === EARLY) this.#takeEarly(file)
        else if (!this.#givenUp.has(file.entry)) this.#takePacked(file)
      }
    }
    pack.end()
    transfer.complete()
  }

  /**
   * Handles a file that arrives before it was requested. It is kept until its entry is checked, or dropped if this end already has the
   * file.
   */
  #takeEarly({ entry, kind, parts }: PackedFile): void {
    if (kind !== 'listed') throw amstError('ERR_AMST_PROTOCOL', `an early file has the kind "${kind}"`)
    const wanted = this.#wanted.get(entry)
    if (wanted && !wanted.isComing) this.#takeSmall(entry, this.#markArriving(entry), parts)
    // The entry has not been checked yet, or is the last one, which may still be being compared.
    else if (entry >= this.#environment.count.entries - 1) this.#early.set(entry, Buffer.concat(parts))
  }

  #takePacked({ entry, kind, parts }: PackedFile): void {
    if (kind === 'failed') {
      const failure = decodeAnswer(Buffer.concat(parts))
      if (failure.kind !== 'failed') throw amstError('ERR_AMST_PROTOCOL', 'a missing file in a pack has no reason')
      if (entry === UNLISTED) this.#environment.count.countFailure(shown(failure.path), failure.code)
      else this.#settleMissing(entry, this.#markArriving(entry), failure.code)
      return
    }
    const wanted = this.#markArriving(entry)
    if (kind === 'missing') return this.#settleMissing(entry, wanted, 'ERR_AMST_SOURCE_CHANGED')
    if (kind === 'listed') return this.#takeSmall(entry, wanted, parts)
    const whole = Buffer.concat(parts)
    const bytes = whole.subarray(STATE_BYTES)
    this.#updateEntry(wanted, decodeState(whole), bytes.byteLength)
    this.#takeSmall(entry, wanted, [bytes])
  }

  #takeSmall(number: number, wanted: Wanted, parts: readonly Uint8Array[]): void {
    const { entry, level } = wanted
    const cameBytes = parts.reduce((sum, part) => sum + part.byteLength, 0)
    if (cameBytes !== entry.sizeBytes) throw amstError('ERR_AMST_PROTOCOL', `a file of ${cameBytes} bytes instead of ${entry.sizeBytes}`)
    this.#settle(number, wanted, () => this.#environment.receiving.placement.placeSmall(level.node, entry, parts))
  }

  async #takeFile(offer: TreeOffer, transfer: IncomingTransfer): Promise<void> {
    const { lengthBytes, resumeKey: key } = transfer
    const metadata = Buffer.from(transfer.metadata)
    if (metadata.byteLength !== NUMBER_BYTES && metadata.byteLength !== NUMBER_BYTES + STATE_BYTES)
      throw amstError('ERR_AMST_PROTOCOL', 'a file of a tree has no entry number')
    const number = metadata.readUInt32BE()
    await this.#coming.get(number)
    if (this.#givenUp.has(number)) return transfer.reject(amstError('ERR_AMST_CANCELLED', 'the receiver has given this file up'))
    const wanted = this.#markArriving(number)
    if (metadata.byteLength > NUMBER_BYTES) this.#updateEntry(wanted, decodeState(metadata.subarray(NUMBER_BYTES)), lengthBytes ?? 0)
    const { level, entry } = wanted
    const { count, receiving } = this.#environment
    const { placement, session, staging } = receiving
    if (lengthBytes !== entry.sizeBytes)
      throw amstError('ERR_AMST_PROTOCOL', `a file of ${lengthBytes} bytes instead of ${entry.sizeBytes}`)
    if (key !== undefined && key !== keyFor(offer, level, entry))
      throw amstError('ERR_AMST_PROTOCOL', 'a file of a tree has the resume key of another file')
    const staged = key === undefined ? staging.once() : stagedName(session.peer.nodeId, key)
    const coming = Promise.withResolvers<void>()
    this.#coming.set(number, coming.promise)
    using _lock = await staging.locks.acquire(staged, session, () => transfer.reject(startedAgain()))
    try {
      const { isRepeat } = await transfer.saveTo(join(staging.directory, staged), {
        ...(key === undefined ? {} : { journal: staging.journal }),
        onProgress: (storedBytes) => {
          count.underWay.set(number, storedBytes)
          count.reportProgress()
        },
      })
      // The journal entry is no longer needed, unless another transfer of the same file waits: it learns from the entry that the file is
      // complete.
      if (key !== undefined && !staging.locks.isAwaited(staged)) await staging.journal.drop(session.peer.nodeId, key)
      this.#settle(number, wanted, () => {
        // Another transfer may have put the file in its place while this one waited.
        if (!isRepeat || placement.isStaged(staged, entry.sizeBytes) || placement.check(level.node, entry) === 'want')
          placement.placeStaged(level.node, entry, staged)
      })
    } catch (error) {
      // The file has changed at the sender, so nobody can continue this transfer.
      if (key !== undefined && isChanged(error)) await staging.journal.drop(session.peer.nodeId, key)
      // A sender that reports changes sends the file again, or says why it cannot.
      if (metadata.byteLength > NUMBER_BYTES && isBySender(error)) wanted.isComing = false
      else this.#giveUp(number, wanted, error)
    } finally {
      count.underWay.delete(number)
      this.#coming.delete(number)
      coming.resolve()
    }
  }

  /** Gives up one large file. The rest of the tree continues, unless the error would also stop that. */
  #giveUp(number: number, wanted: Wanted, error: unknown): void {
    const { answers, signal } = this.#environment
    if (signal.aborted || !isDwcpError(error)) throw error
    const path = wanted.level.pathOf(wanted.entry.name)
    if (isBySender(error)) return this.#settleMissing(number, wanted, knownCode(error.details['peerCode']))
    const code = error.code === 'ERR_AMST_SINK' ? codeOf(error.cause) : error.code
    if (!['ERR_AMST_SINK', 'ERR_AMST_CANCELLED'].includes(error.code) || [...FATAL, 'ERR_UNKNOWN'].includes(code)) throw error
    this.#givenUp.add(number)
    answers.add({ kind: 'failed', entry: number, code, path })
    this.#settleMissing(number, wanted, code)
  }

  #updateEntry(wanted: Wanted, state: FileState, sizeBytes: number): void {
    const { count, receiving } = this.#environment
    count.bytes += sizeBytes - wanted.entry.sizeBytes
    if (count.bytes > receiving.limits.bytes) throw tooMany('bytes', receiving.limits.bytes)
    wanted.entry = { ...wanted.entry, ...state, sizeBytes }
  }

  /** Marks a requested file as arriving. @throws `ERR_AMST_PROTOCOL` if it was not requested. */
  #markArriving(number: number): Wanted {
    const wanted = this.#wanted.get(number)
    if (!wanted || wanted.isComing) throw amstError('ERR_AMST_PROTOCOL', `the peer sends entry ${number}, which was not requested`)
    wanted.isComing = true
    return wanted
  }

  #settle(number: number, wanted: Wanted, place: () => void): void {
    const { answers, count, receiving } = this.#environment
    const { level, entry } = wanted
    try {
      place()
      count.countFile(entry.sizeBytes, true)
    } catch (error) {
      answers.addError(number, level.pathOf(entry.name), error)
    }
    this.#forget(number, wanted, (link) => {
      receiving.placement.link(link.level.node, link.name, { node: level.node, name: entry.name })
    })
  }

  /** Counts a file that does not arrive. The sender knows of it, but has to be told of its further names. */
  #settleMissing(number: number, wanted: Wanted, code: string): void {
    const { answers, count } = this.#environment
    count.countFailure(shown(wanted.level.pathOf(wanted.entry.name)), code)
    this.#forget(number, wanted, (link) => answers.addFailure(number, link.level.pathOf(link.name), code))
  }

  #forget(number: number, { level, entry, links }: Wanted, follow: (link: Wanted['links'][number]) => void): void {
    const { answers, finished, settled } = this.#environment
    this.#wanted.delete(number)
    if (entry.isLinked) this.#linkable.delete(keyOf(level.pathOf(entry.name)))
    for (const link of links) {
      try {
        follow(link)
      } catch (error) {
        answers.addError(number, link.level.pathOf(link.name), error)
      }
      link.level.pending -= 1
      finished.finishIfComplete(link.level)
    }
    level.pending -= 1
    finished.finishIfComplete(level)
    settled()
  }
}

const isBySender = (error: unknown): boolean => isDwcpError(error, 'ERR_AMST_CANCELLED') && 'peerCode' in error.details
const isChanged = (error: unknown): boolean => isDwcpError(error) && error.details['peerCode'] === 'ERR_AMST_SOURCE_CHANGED'

export const keyFor = ({ directory }: TreeOffer, level: TreeLevel, { name, sizeBytes, mtimeNs }: FileEntry): string =>
  resumeKey(directory, level.pathOf(name), sizeBytes, mtimeNs)
