import type { TrafficClass } from '@dwcp/interface'
import type { Session } from '../session/session-types.js'
import { EARLY } from './offer.js'
import type { OpenDirectories } from './open-directories.js'
import { PACKED_HEAD_BYTES, packHead } from './pack.js'
import { readListed } from './read-file.js'
import type { Turn } from './turn.js'
import type { ListedFile } from './walk.js'

/**
 * How much is sent before the receiver has answered. It is what TCP sends on 16 new connections before the first acknowledgement, so
 * nothing else is delayed by it. For files that the receiver already has, it is wasted.
 */
const AHEAD_BYTES = 262_144
/** What each file counts beyond its bytes. */
const FILE_BYTES = 256
/** The size of a pack, so that each of these connections gets one. */
const PACK_BYTES = 16_384
/** On paths with a shorter round trip nothing is sent early: waiting for the first answer costs little there. */
const LONG_RTT_MS = 10

export interface EarlyFilesEnvironment {
  readonly directories: OpenDirectories
  /** The files that the receiver has not answered for, by entry number, in order. */
  readonly listed: ReadonlyMap<number, ListedFile>
  readonly class: TrafficClass
  readonly signal: AbortSignal
  readonly turn: Turn
  readonly isListed: () => boolean
  readonly isAnswered: () => boolean
}

/** Sends small files before the receiver has said what it needs, if its first answer takes long. */
export class EarlyFiles {
  readonly #environment: EarlyFilesEnvironment
  readonly #taken = new Map<number, Promise<boolean>>()

  constructor(environment: EarlyFilesEnvironment) {
    this.#environment = environment
  }

  /** Resolves to whether the receiver accepted this file. Undefined if it was not sent early. */
  isAccepted(entry: number): Promise<boolean> | undefined {
    return this.#taken.get(entry)
  }

  /** Sends files as they are listed, until the first answer arrives. */
  async send(session: Session): Promise<void> {
    const { isAnswered, isListed, listed, signal, turn } = this.#environment
    // The streams of a new session join during this turn of the event loop, so that each of them gets a pack.
    await turn.pass()
    const { mode, streams } = session.stats()
    if (mode !== 'internet' && !streams.some(({ minRttMs = 0 }) => minRttMs >= LONG_RTT_MS)) return
    let entries: number[] = []
    let next = 0
    let packBytes = 0
    let leftBytes = AHEAD_BYTES
    while (leftBytes > 0 && !isAnswered() && !signal.aborted) {
      const isLast = isListed()
      for (const [entry, { stats }] of listed) {
        if (entry < next) continue
        const costBytes = Number(stats.size) + FILE_BYTES
        leftBytes -= costBytes
        if (leftBytes < 0) break
        next = entry + 1
        entries.push(entry)
        packBytes += costBytes
        if (packBytes < PACK_BYTES) continue
        this.#sendPack(session, entries)
        entries = []
        packBytes = 0
      }
      if (isLast) break
      await turn.pass()
    }
    this.#sendPack(session, entries)
  }

  #sendPack(session: Session, entries: readonly number[]): void {
    const { class: className, directories, listed, signal } = this.#environment
    const parts: Buffer[] = []
    const read: number[] = []
    for (const entry of entries) {
      const file = listed.get(entry)
      // The receiver has answered for this file meanwhile.
      if (!file) continue
      const sizeBytes = Number(file.stats.size)
      const part = Buffer.allocUnsafe(PACKED_HEAD_BYTES + sizeBytes)
      try {
        readListed(directories, file, part.subarray(packHead(part, 0, entry, 'listed', sizeBytes)))
      } catch {
        // The error is reported if the receiver asks for the file.
        continue
      }
      parts.push(part)
      read.push(entry)
    }
    if (read.length === 0) return
    const isTaken = session.send(Buffer.concat(parts), { name: EARLY, class: className, signal }).then(
      () => true,
      () => false,
    )
    for (const entry of read) this.#taken.set(entry, isTaken)
  }
}
