import { randomInt } from 'node:crypto'
import { ByteWriter } from '@dwcp/base'
import type { Entry, SnapshotMark } from '../../raft/entry.js'
import type { HardState } from '../../raft/ready-builder.js'
import { UNKNOWN_BOOTSTRAP_ID } from '../../raft/voting-status.js'
import type { LogEntry, LogSnapshot, RecoveredLog, StoredState, WalLog } from '../../wal/wal.js'
import { readEntry, writeEntry } from '../../wire/entry-codec.js'
import { wireReader } from '../../wire/wire-reader.js'
import { headOf } from './machine-state.js'

/** Recovery numbers are below this one, so that two members hardly ever draw the same. */
const NUMBERS = 2 ** 47

export const drawRecoveryNumber = (): number => randomInt(1, NUMBERS)

/** The state of all machines after the entries up to the mark. */
export interface StoredSnapshot {
  readonly mark: SnapshotMark
  readonly state: StoredState
}

export interface StoredMember {
  readonly hardState: HardState
  /** Whether stored data was lost. It is not known what that was. */
  readonly isDamaged: boolean
  readonly storedSnapshot: StoredSnapshot | undefined
  /** The entries behind the snapshot, in order. */
  readonly entries: readonly Entry[]
}

export class MemberLog {
  readonly #log: WalLog
  #isDamaged = false

  constructor(log: WalLog) {
    this.#log = log
  }

  /** Reads the stored data. If there is none or some is lost, the member gets a new recovery number. @throws `ERR_ACP_MALFORMED` */
  async recover(recovered?: RecoveredLog): Promise<StoredMember> {
    const { ballot, entries, isBallotKnown, snapshot, unknownFrom } = recovered ?? (await this.#log.recover())
    this.#isDamaged = unknownFrom !== undefined || !isBallotKnown
    const stored = ballot ? readHardState(ballot) : { term: 0, vote: undefined }
    const isNew = this.#isDamaged || (!ballot && !snapshot && entries.length === 0)
    const storedSnapshot = snapshot && { mark: (await headOf(snapshot.state)).mark, state: snapshot.state }
    // Entries may be newer than the hard state that was written with them. No message has been sent about either.
    const lastTerm = Math.max(stored.term, entries.at(-1)?.term ?? storedSnapshot?.mark.term ?? 0)
    return {
      hardState: {
        term: lastTerm,
        vote: lastTerm === stored.term ? stored.vote : undefined,
        recoveryNumber: isNew ? drawRecoveryNumber() : stored.recoveryNumber,
        bootstrapId: this.#isDamaged ? UNKNOWN_BOOTSTRAP_ID : stored.bootstrapId,
      },
      isDamaged: this.#isDamaged,
      storedSnapshot,
      entries: entries.map(entryOf),
    }
  }

  /**
   * Writes all of it or nothing. The entries replace all stored ones from the first of them on. A received snapshot replaces the whole log.
   *
   * @param isRepaired - Ends the state of a damaged log. By default that is when the group has admitted the member.
   */
  async write(
    hardState: HardState,
    entries: readonly Entry[],
    received: StoredSnapshot | undefined,
    isRepaired: boolean = this.#isDamaged && hardState.recoveryNumber === undefined,
  ): Promise<void> {
    await this.#log.write({
      ballot: writeHardState(hardState),
      snapshot: received && snapshotOf(received),
      entries: recordsOf(entries),
      isRepaired,
    })
    if (isRepaired) this.#isDamaged = false
  }

  /** Stores the data of a snapshot. It takes effect with the next `write` or `compact` that names it. */
  store(pieces: AsyncIterable<Uint8Array>): Promise<StoredState> {
    return this.#log.store(pieces)
  }

  /** Replaces the entries up to a snapshot of this member by that snapshot. */
  compact(storedSnapshot: StoredSnapshot): Promise<void> {
    return this.#log.write({ snapshot: snapshotOf(storedSnapshot) })
  }
}

/** The records share one buffer, because V8 takes microseconds to allocate and free the memory of an array. */
function recordsOf(entries: readonly Entry[]): readonly LogEntry[] {
  const to = new ByteWriter()
  const ends = entries.map((entry) => {
    writeEntry(to, entry)
    return to.length
  })
  const bytes = to.finish()
  return entries.map(({ index, term }, at) => ({ index, term, data: bytes.subarray(ends[at - 1] ?? 0, ends[at]) }))
}

function entryOf({ data, index }: LogEntry): Entry {
  const from = wireReader(data)
  const entry = readEntry(from, index)
  from.end()
  return entry
}

const snapshotOf = ({ mark: { index, term }, state }: StoredSnapshot): LogSnapshot => ({ index, term, state })

function writeHardState({ bootstrapId, recoveryNumber, term, vote }: HardState): Uint8Array {
  const to = new ByteWriter()
    .u64(term)
    .text16(vote ?? '')
    .u64(recoveryNumber ?? 0)
  if (bootstrapId !== undefined) to.u64(bootstrapId)
  return to.finish()
}

function readHardState(bytes: Uint8Array): HardState {
  const from = wireReader(bytes)
  const term = from.u64()
  const vote = from.isAtEnd ? undefined : from.text16() || undefined
  const recoveryNumber = from.isAtEnd ? undefined : from.u64() || undefined
  const bootstrapId = from.isAtEnd ? undefined : from.u64()
  from.end()
  return { term, vote, recoveryNumber, bootstrapId }
}
