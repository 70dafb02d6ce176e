import { ByteWriter } from '@dwcp/base'
import type { SimDisk } from '@dwcp/sim'
import {
  FIRST_BALLOT,
  isCovered,
  type PbftRecord,
  type PbftRecovered,
  type PbftSnapshot,
  type PbftWrite,
} from '../../src/pbft/data/stored.ts'
import type { SnapshotMark } from '../../src/raft/entry.ts'
import { decodePbftRecord, encodePbftRecord, readBallot, writeBallot } from '../../src/wire/pbft-codec.ts'
import { wireReader } from '../../src/wire/wire-reader.ts'
import { digestOf } from './keys.ts'

/** A snapshot. The state of the simulated machine is a hash over all entries that it has applied. */
export interface Image {
  readonly mark: SnapshotMark
  readonly state: string
  readonly timeMs: number
}

/** One atomic write. */
export interface Written {
  readonly ballot: Uint8Array | undefined
  readonly records: readonly Uint8Array[]
  readonly image: Image | undefined
}

export const snapshotOf = ({ mark, state, timeMs }: Image): PbftSnapshot => ({
  mark,
  digest: digestOf(`${mark.index} ${mark.term} ${state} ${timeMs} ${digestOf(mark.protocolState ?? '')}`),
})

/** A member's log on a simulated disk, in the real encoding. */
export class Storage {
  readonly #disk: SimDisk<Written, object>
  readonly #members: readonly string[]
  readonly #unsynced: (() => void)[] = []

  constructor(disk: SimDisk<Written, object>, members: readonly string[]) {
    this.#disk = disk
    this.#members = members
  }

  /** @param first - The state with which the epoch begins, unless the disk was lost. */
  recover(first: Image | undefined): PbftRecovered & { readonly image: Image | undefined } {
    const stored = this.#disk.records()
    if (stored.at(-1)?.state === 'torn') this.#disk.truncate(stored.length - 1)
    const writes = stored.flatMap((one) => (one.state === 'intact' ? [one.entry] : []))
    const image = writes.findLast((one) => one.image)?.image ?? first
    const ballot = writes.findLast((one) => one.ballot)?.ballot
    const records: PbftRecord[] = writes.flatMap((one) => one.records.map((bytes) => decodePbftRecord(bytes, this.#members)))
    return {
      image,
      snapshot: image && snapshotOf(image),
      ballot: ballot ? readBallot(wireReader(ballot), this.#members) : FIRST_BALLOT,
      records: records.filter((record) => !isCovered(record, image?.mark.term ?? 0)),
    }
  }

  /** Calls `done` when the write is durable, and after that of every earlier write. */
  write({ ballot, records }: Omit<PbftWrite, 'snapshot'>, image: Image | undefined, done: () => void): void {
    this.#disk.append({
      ballot: ballot && writeBallot(new ByteWriter(), ballot, this.#members).finish(),
      records: records.map((record) => encodePbftRecord(record, this.#members)),
      image,
    })
    this.#unsynced.push(done)
    this.#disk.sync(() => {
      for (const finish of this.#unsynced.splice(0, this.#unsynced.indexOf(done) + 1)) finish()
    })
  }
}
