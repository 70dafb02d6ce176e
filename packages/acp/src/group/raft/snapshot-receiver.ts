import type { StoredState } from '../../wal/wal.js'
import { malformed } from '../../wire/wire-reader.js'
import type { Snapshots } from '../snapshots.js'

/** Receives a snapshot. If the link breaks, it comes in several objects, each of which continues where the last one stopped. */
export class SnapshotReceiver {
  /** The sender and the snapshot's index. */
  readonly name: string
  readonly #stored: Promise<StoredState>
  readonly #writer: WritableStreamDefaultWriter<Uint8Array>
  #takenBytes = 0
  #objects = 0

  constructor(name: string, snapshots: Snapshots) {
    this.name = name
    const { readable, writable } = new TransformStream<Uint8Array, Uint8Array>()
    this.#writer = writable.getWriter()
    this.#stored = snapshots.store(readable)
    // A disk that cannot even create the file reads nothing, so the first write would wait for ever, and the leader with it.
    this.#stored.catch((error: unknown) => readable.cancel(error)).catch(() => undefined)
  }

  /**
   * Adds an object that begins at byte `fromBytes` of the snapshot.
   *
   * @returns the whole snapshot, once it is complete and stored.
   *
   * @throws `ERR_ACP_MALFORMED` if earlier bytes are missing; errors of the link or the disk. Another object may continue afterwards.
   */
  async take(fromBytes: number, pieces: AsyncIterable<Uint8Array>): Promise<StoredState> {
    if (fromBytes > this.#takenBytes)
      throw malformed(`a snapshot continues from byte ${fromBytes}, and only ${this.#takenBytes} bytes are here`)
    this.#objects += 1
    const object = this.#objects
    let knownBytes = this.#takenBytes - fromBytes
    for await (const piece of pieces) {
      // Another object already continues this one, whose broken link was noticed late.
      if (object !== this.#objects) throw malformed('the rest of it comes with another object')
      const news = piece.subarray(knownBytes)
      knownBytes -= piece.length - news.length
      if (news.length === 0) continue
      this.#takenBytes += news.length
      await this.#writer.write(news)
    }
    await this.#writer.close()
    return this.#stored
  }

  drop(reason: Error): void {
    this.#writer.abort(reason).catch(() => undefined)
  }
}
