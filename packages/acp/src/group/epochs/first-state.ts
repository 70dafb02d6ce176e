// What a member's log begins with: in a new group, in the next epoch, and in a group that replaces one which has lost its majority.

import { createHash, type Hash, randomInt } from 'node:crypto'
import { ByteWriter } from '@dwcp/base'
import type { NodeId } from '@dwcp/interface'
import { configurationFrom, NO_MEMBERS, stateOf } from '../../raft/configuration.js'
import type { Entry } from '../../raft/entry.js'
import { FIRST_TERM_RANGE } from '../../raft/voting-status.js'
import type { Wal } from '../../wal/wal.js'
import { wireReader } from '../../wire/wire-reader.js'
import type { EpochEnd } from '../epoch-environment.js'
import { isFull } from '../ordered-writes.js'
import { groupError } from '../state/group-errors.js'
import type { MemberLog, StoredMember } from '../state/member-log.js'
import { encodeTakeOver, withTimestamp } from '../state/proposal.js'

/** Added to the group's name for the log that keeps this record. Older software ignores a log of that name. */
const RECORD = '#members'

/**
 * The first voters of a group. The log does not contain them before its first configuration change or snapshot, and a later start with
 * other `members` must not change them. So they are kept in a record of their own, which is valid once the group has begun.
 *
 * @throws `ERR_ACP_OTHER_MEMBERS` if there is no such record and `given` contradicts the member's stored vote.
 */
export async function firstMembers(
  storage: Wal,
  { cluster, name, self, hasGrown }: { readonly cluster: string; readonly name: string; readonly self: NodeId; readonly hasGrown: boolean },
  { hardState, entries, storedSnapshot }: StoredMember,
  given: readonly NodeId[],
): Promise<readonly NodeId[]> {
  const record = storage.log({ cluster, group: `${name}${RECORD}`, epoch: 1 })
  const { ballot: stored } = await record.recover()
  const known = stored && readNames(stored)
  const isBegun = storedSnapshot !== undefined || entries.length > 0 || hardState.bootstrapId !== undefined
  if (known && isBegun) return known
  const founders = hasGrown && !isBegun ? [] : given
  const isDecidedBy = storedSnapshot !== undefined || entries.some(({ payload }) => payload.kind === 'configuration') ? 'the log' : 'them'
  const { vote } = hardState
  if (isDecidedBy === 'them' && founders.length > 0 && vote !== undefined && !given.includes(vote)) {
    const message = `"${self}" is to be a member of ${given.join(', ')}, and its group "${name}" has "${vote}" too: start it with the members that the group began with, or name another \`cluster\` to begin anew`
    throw groupError('ERR_ACP_OTHER_MEMBERS', message)
  }
  const first = storedSnapshot ? [...storedSnapshot.mark.configuration.voters.incoming] : founders
  if (!known || !isSame(known, first)) await record.write({ ballot: writeNames(first) })
  return first
}

/** Whether both lists have the same names, in any order. */
export const isSame = (one: readonly NodeId[], other: readonly NodeId[]): boolean =>
  new Set(one).size === new Set(other).size && one.every((name) => other.includes(name))

function writeNames(names: readonly NodeId[]): Uint8Array {
  const to = new ByteWriter().u32(names.length)
  for (const name of names) to.text16(name)
  return to.finish()
}

function readNames(bytes: Uint8Array): readonly NodeId[] {
  const from = wireReader(bytes)
  const names: NodeId[] = []
  for (let left = from.u32(); left > 0; left -= 1) names.push(from.text16())
  from.end()
  return names
}

/**
 * Writes the snapshot that this member begins an epoch with. The bootstrap id is a hash of where the epoch before ended, the state there
 * and the new members. Votes count only between members with the same id, so the first leader agrees with a majority on all of these.
 */
export async function beginEpoch(
  log: MemberLog,
  { cluster, name, number }: { readonly cluster: string; readonly name: string; readonly number: number },
  { index, next, snapshot, wasKnown }: EpochEnd,
): Promise<void> {
  const mark = { index, term: 0, configuration: configurationFrom(next) }
  // The state begins with its mark, so the hash covers the members and the index, too.
  const hash = createHash('sha256').update(JSON.stringify([cluster, name, number]))
  const state = await log.store(hashed(snapshot(mark), hash))
  const bootstrapId = 1 + hash.digest().readUIntBE(0, 6)
  try {
    await log.write({ term: 0, vote: undefined, recoveryNumber: bootstrapId, bootstrapId }, [], { mark, state }, !wasKnown)
  } catch (error) {
    if (isFull(error)) await state.discard()
    throw error
  }
}

async function* hashed(pieces: AsyncIterable<Uint8Array>, hash: Hash): AsyncGenerator<Uint8Array, void, undefined> {
  for await (const piece of pieces) {
    hash.update(piece)
    yield piece
  }
}

/**
 * Begins a group with one member's copy of another group, which has lost its majority for good. Entries that were not known to be committed
 * there are committed here; their proposers never got an answer. The old log stays unchanged.
 *
 * @returns the new content of `log`. Undefined if `former` is empty.
 */
export async function forceNewCluster(
  former: StoredMember,
  log: MemberLog,
  self: NodeId,
  wasPbft = false,
): Promise<StoredMember | undefined> {
  const { hardState, entries: all, storedSnapshot } = former
  // An entry that ended the old group's epoch is dropped, because no next epoch follows. Entries behind it never had an effect.
  const sealAt = all.findIndex(({ payload }) => payload.kind === 'seal')
  const entries = sealAt < 0 ? all : all.slice(0, sealAt)
  const last = entries.at(-1) ?? storedSnapshot?.mark
  if (!last) return undefined
  // Another member may do the same by mistake. The random term keeps their logs apart.
  const term = hardState.term + randomInt(1, FIRST_TERM_RANGE)
  const configuration = { ...stateOf(NO_MEMBERS), incoming: [self] }
  const alone: Entry = { index: last.index + 1, term, payload: { kind: 'configuration', configuration } }
  const told: Entry = { index: last.index + 2, term, payload: { kind: 'command', command: withTimestamp(0, encodeTakeOver()) } }
  // What is left of PBFT in the entries and the snapshot must not reach other members. They get the first state of the next epoch.
  const seal: Entry = { index: last.index + 3, term, payload: { kind: 'seal', next: configuration, reason: 'the cluster was recovered' } }
  const added = wasPbft ? [alone, told, seal] : [alone, told]
  // The snapshot is copied, because each log owns its files.
  const copied = storedSnapshot && { mark: storedSnapshot.mark, state: await log.store(storedSnapshot.state.read()) }
  const member = { hardState: { term, vote: undefined }, isDamaged: false, storedSnapshot: copied, entries: [...entries, ...added] }
  await log.write(member.hardState, member.entries, copied)
  return member
}
