import type { StateDisk } from '@dwcp/interface'
import { MAX_BATCH_BYTES, MAX_WRITE_BYTES } from './changes.js'

/** An encoded change, with its place among all that the owner has made in its epoch. */
export interface Queued {
  readonly index: number
  readonly bytes: Uint8Array
  readonly mark?: string
}

interface FeedParts {
  readonly disk: StateDisk
  /** The newest index of the owner. */
  readonly index: () => number
  /** Encodes the position of a batch, if the replica may claim one. */
  readonly position: (index: number) => Uint8Array | undefined
  readonly onSynced: (mark: string | undefined) => void
  readonly onError: (error: unknown) => void
}

/** Batches up to this length travel as messages, which keep their order. A longer one travels alone. */
const MESSAGE_BYTES = 60 << 10
const MAX_UNDER_WAY = 8
/** Writes that no answer waits for are gathered up to this length, or until the next `hurry`. */
const GATHERED_BYTES = 512 << 10

/** The changes that one replica has yet to sync. */
export class ReplicaFeed {
  /** The replica has all changes up to this index, and has still followed this owner after that index was assigned. */
  syncedIndex = -1
  /** The position that the replica's copy has in this epoch. A batch without changes leaves it as it is. */
  storedIndex = -1
  unsyncedBytes = 0
  readonly #parts: FeedParts
  readonly #queue: Queued[] = []
  #queuedBytes = 0
  #wantedIndex = -1
  #sentIndex = -1
  #sequence = 0
  #underWay = 0
  #isAlone = false
  #isStarted = false

  constructor(parts: FeedParts) {
    this.#parts = parts
  }

  get isStarted(): boolean {
    return this.#isStarted
  }

  push(change: Queued): void {
    this.#queue.push(change)
    this.#queuedBytes += change.bytes.length
    this.unsyncedBytes += change.bytes.length
    this.#send()
  }

  /** Takes all waiting changes, for the stream with which the replica catches up. */
  drain(): readonly Uint8Array[] {
    this.unsyncedBytes -= this.#queuedBytes
    this.#queuedBytes = 0
    return this.#queue.splice(0).map(({ bytes }) => bytes)
  }

  /** Call this when the replica has caught up. @param caughtUpIndex - The position that its catch-up has carried, if any. */
  start(caughtUpIndex?: number): void {
    this.#isStarted = true
    if (caughtUpIndex !== undefined) {
      this.syncedIndex = this.storedIndex = this.#sentIndex = caughtUpIndex
      this.#parts.onSynced(undefined)
    }
    this.hurry()
  }

  /** Sends all that there is, or else an empty batch. */
  hurry(): void {
    this.#wantedIndex = this.#parts.index()
    this.#send()
  }

  #send(): void {
    while (this.#isStarted && !this.#isAlone && (this.#wantedIndex > this.#sentIndex || this.#queuedBytes >= GATHERED_BYTES)) {
      const isLong = this.#queuedBytes > MESSAGE_BYTES
      if (this.#underWay >= (isLong ? 1 : MAX_UNDER_WAY)) return
      this.#isAlone = isLong
      this.#sendBatch().catch(this.#parts.onError)
    }
  }

  async #sendBatch(): Promise<void> {
    let count = 0
    let lengthBytes = 0
    while (count < this.#queue.length && lengthBytes < MAX_BATCH_BYTES - 2 * MAX_WRITE_BYTES)
      lengthBytes += this.#queue[count++]?.bytes.length ?? 0
    const batch = this.#queue.splice(0, count)
    const index = (this.#queue[0]?.index ?? this.#parts.index() + 1) - 1
    // A batch without changes costs the replica no sync.
    const position = count > 0 || (this.#sequence === 0 && this.storedIndex < 0) ? this.#parts.position(index) : undefined
    const data = Buffer.concat([...batch.map(({ bytes }) => bytes), ...(position ? [position] : [])])
    this.#queuedBytes -= lengthBytes
    this.#sentIndex = index
    this.#underWay++
    await this.#parts.disk.append([{ index: ++this.#sequence, term: 0, data }])
    this.#underWay--
    this.#isAlone = false
    this.unsyncedBytes -= lengthBytes
    this.syncedIndex = Math.max(this.syncedIndex, index)
    if (position !== undefined) this.storedIndex = Math.max(this.storedIndex, index)
    this.#parts.onSynced(batch.findLast(({ mark }) => mark !== undefined)?.mark)
    this.#send()
  }
}
