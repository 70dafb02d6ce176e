import { ByteWriter } from '@dwcp/base'
import type { PbftConfiguration } from '../../pbft/data/configuration.js'
import { type Ballot, FIRST_BALLOT, isCovered, type PbftRecord, type PbftWrite } from '../../pbft/data/stored.js'
import type { LogSnapshot, RecoveredLog, StoredState, WalLog } from '../../wal/wal.js'
import {
  decodePbftRecord,
  encodePbftRecord,
  readBallot,
  readPbftConfiguration,
  writeBallot,
  writePbftConfiguration,
} from '../../wire/pbft-codec.js'
import { wireReader } from '../../wire/wire-reader.js'
import type { StoredSnapshot } from '../state/member-log.js'

/** Software without PBFT cannot read a ballot that begins so. It refuses to start, instead of taking the log for one of Raft. */
const MARKER = new Uint8Array(8).fill(0xff)
/** The term of all entries and snapshots. Raft never gets there, so it tells the protocol even if the ballot is lost. */
const TERM = 2 ** 53 - 1
const FIRST_INDEX = 1

const isMarked = (ballot: Uint8Array | undefined): ballot is Uint8Array => MARKER.every((byte, at) => ballot?.[at] === byte)

export const isPbftLog = ({ ballot, entries, snapshot }: RecoveredLog): boolean =>
  isMarked(ballot) || (snapshot ?? entries[0])?.term === TERM

/** The configuration of a stored PBFT epoch, if its ballot can be read. */
export const configurationIn = ({ ballot }: RecoveredLog): PbftConfiguration | undefined =>
  isMarked(ballot) ? readPbftConfiguration(wireReader(ballot.subarray(MARKER.length))) : undefined

/** Keeps the records of one PBFT epoch in the write-ahead log, numbered in the order in which they were written. */
export class PbftLog {
  readonly #log: WalLog
  readonly #configuration: PbftConfiguration
  /** The records behind the snapshot. */
  #records: PbftRecord[] = []
  #snapshotIndex = FIRST_INDEX

  constructor(log: WalLog, configuration: PbftConfiguration) {
    this.#log = log
    this.#configuration = configuration
  }

  /** Begins the log, with the first state if this member has it. */
  begin(state: StoredState | undefined): Promise<void> {
    const first = { index: FIRST_INDEX, term: TERM }
    const content = state ? { snapshot: { ...first, state } } : { entries: [{ ...first, data: new Uint8Array(0) }] }
    return this.#log.write({ ...content, ballot: this.#bytesOf(FIRST_BALLOT), isRepaired: true })
  }

  /** @throws `ERR_ACP_MALFORMED` */
  read({ ballot, entries, snapshot }: RecoveredLog): { readonly ballot: Ballot; readonly records: readonly PbftRecord[] } {
    const { members } = this.#configuration
    const from = wireReader((ballot ?? MARKER).subarray(MARKER.length))
    readPbftConfiguration(from)
    this.#snapshotIndex = snapshot?.index ?? FIRST_INDEX
    this.#records = entries.filter(({ index }) => index > FIRST_INDEX).map(({ data }) => decodePbftRecord(data, members))
    return { ballot: readBallot(from, members), records: [...this.#records] }
  }

  prepare({ ballot, records }: PbftWrite, received: StoredSnapshot | undefined): () => Promise<void> {
    const snapshot = received && this.#cutAt(received)
    if (snapshot) this.#drop(snapshot.index)
    const entries = records.map((record) => ({
      index: this.#snapshotIndex + this.#records.push(record),
      term: TERM,
      data: encodePbftRecord(record, this.#configuration.members),
    }))
    // What a damaged log has lost does not matter, since its member has dropped its key.
    return () => this.#log.write({ ballot: ballot && this.#bytesOf(ballot), snapshot, entries, isRepaired: ballot !== undefined })
  }

  async compact(stored: StoredSnapshot): Promise<void> {
    const snapshot = this.#cutAt(stored)
    await this.#log.write({ snapshot })
    this.#drop(snapshot.index)
  }

  /** Records that the snapshot covers may stay behind the first one that it does not. They are skipped when the log is read. */
  #cutAt({ mark, state }: StoredSnapshot): LogSnapshot {
    const needed = this.#records.findIndex((record) => !isCovered(record, mark.term))
    return { index: this.#snapshotIndex + (needed < 0 ? this.#records.length : needed), term: TERM, state }
  }

  #drop(index: number): void {
    if (index <= this.#snapshotIndex) return
    this.#records = this.#records.slice(index - this.#snapshotIndex)
    this.#snapshotIndex = index
  }

  #bytesOf(ballot: Ballot): Uint8Array {
    return writeBallot(
      writePbftConfiguration(new ByteWriter().raw(MARKER), this.#configuration),
      ballot,
      this.#configuration.members,
    ).finish()
  }
}
