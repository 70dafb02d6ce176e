import { asError, codeOf } from '@dwcp/base'
import { isDwcpError, type TrafficClass } from '@dwcp/interface'
import type { Hash } from '@dwcp/native-rdma/hash'
import { amstError } from '../errors.js'
import type { Session } from '../session/session-types.js'
import { encodeState, STATE_BYTES, stateOf } from './entry.js'
import { type MissingFile, MissingFiles } from './missing-files.js'
import { shown } from './names.js'
import { FILE, PACK, resumeKey } from './offer.js'
import type { OpenDirectories } from './open-directories.js'
import { PACKED_HEAD_BYTES, packFailure, packHead, packMissing } from './pack.js'
import { listedAnew, openListed, readListed } from './read-file.js'
import type { TreeCount, TreeProgress } from './tree-report.js'
import type { Turn } from './turn.js'
import type { TreeRoot } from './walk.js'

/** What is sent of a tree, and how. */
export interface Sending {
  readonly hash: Hash
  readonly directories: OpenDirectories
  readonly roots: readonly TreeRoot[]
  /** The target directory, relative to the one that the receiver serves. */
  readonly directory: Buffer
  readonly comparesContents: boolean
  readonly resumes: boolean
  readonly class: TrafficClass
  readonly signal?: AbortSignal | undefined
  readonly onProgress?: ((progress: TreeProgress) => void) | undefined
}

export interface OutgoingFilesEnvironment {
  readonly sending: Sending
  readonly session: Session
  /** Whether the receiver accepts files that have changed since they were listed, and reasons for missing ones. */
  readonly takesNews: boolean
  readonly signal: AbortSignal
  readonly turn: Turn
  readonly count: TreeCount
  /** Whether the receiver has requested everything that it needs. */
  readonly isAskedForAll: () => boolean
  /** Called when a file or pack has been sent or given up. */
  readonly settled: () => void
  readonly fail: (error: unknown) => void
}

interface ReadPack {
  readonly memory: Buffer
  readonly bytes: Uint8Array
  /** All files that the pack settles. `read` are those whose content is in it. */
  readonly wanted: readonly MissingFile[]
  readonly read: readonly MissingFile[]
}

/** Includes packs that the receiver is still writing. This is enough for 1 Gbit/s at a round trip of 130 ms. */
const PACKS_AT_ONCE = 32
const FILES_AT_ONCE = 4
/** How often a file is read again if it keeps changing. */
const TRIES = 3

/** Sends the files that the receiver requests: small ones in packs, large ones alone. */
export class OutgoingFiles {
  readonly #environment: OutgoingFilesEnvironment
  readonly #wanted = new MissingFiles()
  /** The memory of packs that were sent. Allocating fresh memory takes longer than filling it. */
  readonly #free: Buffer[] = []
  #isPacking = false
  /** How many requested files have neither arrived nor been given up. */
  unsettled = 0
  #packs = 0
  #files = 0

  constructor(environment: OutgoingFilesEnvironment) {
    this.#environment = environment
  }

  get isBusy(): boolean {
    return this.#packs + this.#files > 0
  }

  add(wanted: MissingFile): void {
    this.unsettled += 1
    this.#wanted.add(wanted)
  }

  /** Handles the request for a file that was already sent early. If the receiver did not accept it then, it is sent again. */
  async addEarly(wanted: MissingFile, taking: Promise<boolean>): Promise<void> {
    this.unsettled += 1
    if (await taking) {
      this.#environment.count.countFile(wanted.sizeBytes, true)
      this.unsettled -= 1
      return this.#environment.settled()
    }
    this.#wanted.add(wanted)
    this.pump()
  }

  pump(): void {
    while (this.#files < FILES_AT_ONCE) {
      const large = this.#wanted.takeLarge()
      if (!large) break
      this.#files += 1
      this.#start(
        () => this.#sendFile(large),
        () => (this.#files -= 1),
      )
    }
    if (!this.#isPacking) this.#sendPacks().catch(this.#environment.fail)
  }

  /** Reads and sends packs one after the other, so that the first one leaves soon and memory is limited to PACKS_AT_ONCE of them. */
  async #sendPacks(): Promise<void> {
    this.#isPacking = true
    try {
      while (
        !this.#environment.signal.aborted &&
        this.#packs < PACKS_AT_ONCE &&
        // A pack that is not full is sent when nothing will fill it soon.
        (this.#wanted.hasWholePack || (this.#wanted.hasSmall && (this.#packs === 0 || this.#environment.isAskedForAll())))
      ) {
        this.#packs += 1
        const pack = await this.#readPack(this.#wanted.takePack())
        this.#start(
          () => this.#sendPack(pack),
          () => (this.#packs -= 1),
        )
      }
    } finally {
      this.#isPacking = false
    }
  }

  /** Starts sending a file or pack. @param ended - Called if it succeeds, before anything else is started. */
  #start(work: () => Promise<void>, ended: () => void): void {
    const { count, fail, settled, signal } = this.#environment
    if (signal.aborted) return
    work()
      .then(() => {
        ended()
        count.reportProgress()
        this.pump()
        settled()
      })
      .catch(fail)
  }

  async #readPack(wanted: readonly MissingFile[]): Promise<ReadPack> {
    const { sending, turn } = this.#environment
    const neededBytes = wanted.reduce((sum, { sizeBytes }) => sum + PACKED_HEAD_BYTES + STATE_BYTES + sizeBytes, 0)
    const found = this.#free.findIndex(({ byteLength }) => byteLength >= neededBytes)
    const memory = this.#free.splice(found, found < 0 ? 0 : 1)[0] ?? Buffer.allocUnsafeSlow(neededBytes)
    const read: MissingFile[] = []
    const answered: MissingFile[] = []
    const words: Buffer[] = []
    let filled = 0
    for (const one of wanted) {
      if (turn.isOver) await turn.pass()
      const { entry, file, sizeBytes, tries = 0 } = one
      const state = tries > 0 ? encodeState(stateOf(file.stats)) : undefined
      const head = PACKED_HEAD_BYTES + (state?.byteLength ?? 0)
      try {
        readListed(sending.directories, file, memory.subarray(filled + head, filled + head + sizeBytes))
        const start = packHead(memory, filled, entry, state ? 'changed' : 'listed', head - PACKED_HEAD_BYTES + sizeBytes)
        state?.copy(memory, start)
        filled += head + sizeBytes
        read.push(one)
        answered.push(one)
      } catch (error) {
        const word = this.#giveUp(one, error)
        if (!word) continue
        words.push(word)
        answered.push(one)
      }
    }
    const files = memory.subarray(0, filled)
    return { memory, bytes: words.length > 0 ? Buffer.concat([files, ...words]) : files, wanted: answered, read }
  }

  async #sendPack({ memory, bytes, wanted, read }: ReadPack): Promise<void> {
    if (wanted.length > 0) await this.#sendBytes(bytes)
    this.#free.push(memory)
    for (const { sizeBytes } of read) this.#environment.count.countFile(sizeBytes, true)
    this.unsettled -= wanted.length
  }

  async #sendBytes(bytes: Uint8Array): Promise<void> {
    const { sending, session, signal } = this.#environment
    await session.send(bytes, { name: PACK, class: sending.class, signal })
  }

  /**
   * Handles a file that could not be read.
   *
   * @param tried - How many tries this failure counts for.
   * @returns the pack that tells the receiver; undefined if the file has only changed and will be sent again.
   */
  #giveUp(wanted: MissingFile, error: unknown, tried = 1): Buffer | undefined {
    const { count, sending, takesNews } = this.#environment
    const { entry, file, sizeBytes, tries = 0 } = wanted
    let reason = error
    if (takesNews && tries < TRIES && codeOf(error) === 'ERR_AMST_SOURCE_CHANGED') {
      try {
        const now = listedAnew(sending.directories, file)
        const nowBytes = Number(now.stats.size)
        this.#wanted.add({ entry, file: now, sizeBytes: nowBytes, tries: tries + tried })
        count.bytes += nowBytes - sizeBytes
        return undefined
      } catch (gone) {
        reason = gone
      }
    }
    const code = codeOf(reason)
    count.countFailure(shown(file.path), code)
    return takesNews ? packFailure(Buffer.alloc(0), code, entry) : packMissing(entry)
  }

  async #sendFile(wanted: MissingFile): Promise<void> {
    const { count, sending, session, signal, takesNews } = this.#environment
    const { entry, file, sizeBytes } = wanted
    const { directories, directory, resumes } = sending
    let opened: Awaited<ReturnType<typeof openListed>>
    try {
      opened = await openListed(directories, file)
    } catch (error) {
      return this.#answerFor(wanted, error)
    }
    const state = stateOf(file.stats)
    const number = Buffer.alloc(4)
    number.writeUInt32BE(entry)
    try {
      await session.send(opened.source, {
        name: FILE,
        metadata: takesNews ? Buffer.concat([number, encodeState(state)]) : number,
        class: sending.class,
        signal,
        ...(resumes ? { resume: resumeKey(directory, file.path, sizeBytes, state.mtimeNs) } : {}),
        onProgress: ({ ackedBytes }) => {
          count.underWay.set(entry, ackedBytes)
          count.reportProgress()
        },
      })
      count.countFile(sizeBytes, true)
    } catch (error) {
      if (signal.aborted) throw error
      // The session refuses a file that is too large before it tells the receiver anything.
      if (error instanceof RangeError) return await this.#answerFor(wanted, amstError('ERR_AMST_LIMIT', error.message, { cause: error }))
      // An error of this file's source does not stop the others.
      if (isOfSource(error)) {
        // A file that changed while it was sent is sent once more; otherwise the receiver gets the reason.
        if (takesNews) return await this.#answerFor(wanted, error, TRIES)
        count.countFailure(shown(file.path), codeOf(error))
      } else if (!isDwcpError(error, 'ERR_AMST_REJECTED')) throw error
      // Newer receivers give the reason in their answers, or reject the whole tree.
      else if (!takesNews) {
        if (error.details['peerCode'] !== 'ERR_AMST_CANCELLED') throw error
        // Another transfer from this sender has taken the file over.
        count.countFailure(shown(file.path), 'ERR_AMST_CANCELLED')
      }
    } finally {
      count.underWay.delete(entry)
      await opened.handle.close()
    }
    this.unsettled -= 1
  }

  async #answerFor(wanted: MissingFile, error: unknown, tried = 1): Promise<void> {
    const word = this.#giveUp(wanted, error, tried)
    if (!word) return
    await this.#sendBytes(word)
    this.unsettled -= 1
  }
}

/** Whether the error comes from the file itself, and not from the session. */
const isOfSource = (error: unknown): boolean => codeOf(error) === 'ERR_AMST_SOURCE_CHANGED' || 'syscall' in asError(error)
