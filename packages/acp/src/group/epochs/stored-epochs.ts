// Finds out which epochs a member continues when it starts.
import type { PbftConfiguration } from '../../pbft/data/configuration.js'
import type { Index } from '../../raft/quorum.js'
import type { RecoveredLog, Wal } from '../../wal/wal.js'
import type { EpochEnd } from '../epoch-environment.js'
import type { MemberRecord } from '../pbft/member-record.js'
import { configurationIn, isPbftLog } from '../pbft/pbft-log.js'
import { readAsRaft } from '../pbft/read-as-raft.js'
import { MemberLog, type StoredMember } from '../state/member-log.js'
import { forceNewCluster } from './first-state.js'
import type { GroupSettings } from './group-options.js'

export interface StoredEpoch extends EpochOrigin {
  readonly number: number
}

export const isDamaged = ({ isBallotKnown, unknownFrom }: RecoveredLog): boolean => !isBallotKnown || unknownFrom !== undefined

/** The epochs that this member has stored data of, the latest first. */
const epochsIn = (storage: Wal, cluster: string, group: string): readonly number[] =>
  storage
    .logs()
    .flatMap((id) => (id.cluster === cluster && id.group === group ? id.epoch : []))
    .sort((one, other) => other - one)

/** The latest epoch and the one before it, as far as they are stored. All others are removed. */
export async function storedEpochs(
  { cluster, logger, name }: GroupSettings,
  storage: Wal,
  record: MemberRecord,
): Promise<readonly StoredEpoch[]> {
  const logOf = (epoch: number) => storage.log({ cluster, group: name, epoch })
  const epochs: (StoredEpoch & { readonly recovered: RecoveredLog })[] = []
  for (const number of epochsIn(storage, cluster, name)) {
    const recovered = await logOf(number).recover()
    if (isDamaged(recovered)) await record.dropKey()
    const isBroken = isPbftLog(recovered) && isDamaged(recovered)
    if (isBroken) logger.warn({ group: name }, 'some stored data of this member cannot be read: it votes again with a new key')
    // Without its ballot or its snapshot, the member begins with nothing when the others invite it.
    if (isBroken && !(recovered.isBallotKnown && recovered.snapshot && configurationIn(recovered))) await logOf(number).remove()
    else epochs.push({ number, recovered })
  }
  const [last, before] = epochs
  const begun: readonly StoredEpoch[] = last && before && !isPbftLog(last.recovered) ? await withoutUnbegun(last, before) : epochs
  // This process stopped last time before it had removed these epochs.
  for (const { number } of begun.slice(2)) await logOf(number).remove()
  return begun.slice(0, 2)

  /**
   * Leaves out the latest epoch of Raft if this member has not seen a vote in it. Then it begins that one again, with a snapshot that its
   * current software writes. The last entry of the epoch before is known to be committed.
   */
  async function withoutUnbegun(latest: (typeof epochs)[number], former: (typeof epochs)[number]): Promise<readonly StoredEpoch[]> {
    const { hardState, isDamaged: hasLost, storedSnapshot } = await new MemberLog(logOf(latest.number)).recover(latest.recovered)
    if (hasLost || hardState.term > 0 || (storedSnapshot && isDamaged(former.recovered))) return epochs
    if (!storedSnapshot) await logOf(latest.number).remove()
    return [{ ...former, commitIndex: storedSnapshot?.mark.index }, ...epochs.slice(2)]
  }
}

/** Reads an epoch of Raft. The first one of a cluster that replaces another begins with this member's copy of that. */
export async function recoverRaft(
  settings: GroupSettings,
  storage: Wal,
  log: MemberLog,
  { number, recovered }: StoredEpoch,
): Promise<StoredMember> {
  const { name, recoverFromCluster, transport } = settings
  const stored = await log.recover(recovered)
  const isBegun = stored.storedSnapshot !== undefined || stored.entries.length > 0 || (stored.isDamaged && stored.hardState.term > 0)
  if (recoverFromCluster === undefined || number > 1 || isBegun) return stored
  // The latest epoch may hold nothing yet, if this member was only invited to it. Then the one before is used.
  for (const epoch of epochsIn(storage, recoverFromCluster, name)) {
    const wal = storage.log({ cluster: recoverFromCluster, group: name, epoch })
    const found = await wal.recover()
    // If the old log is whole, no records were lost since, so the new group has not begun. Otherwise its other members may have the data.
    if (stored.isDamaged && isDamaged(found)) return stored
    const former = isPbftLog(found)
      ? await readAsRaft(wal, found, { cluster: recoverFromCluster, group: name, epoch })
      : await new MemberLog(wal).recover(found)
    const taken = former && (await forceNewCluster(former, log, transport.self, isPbftLog(found)))
    if (taken) return taken
  }
  throw new RangeError(`"${transport.self}" has no stored data of a group "${name}" in the cluster "${recoverFromCluster}"`)
}

/** How an epoch comes to be opened. With none of these, it is opened as it is stored, or as an empty one of Raft. */
export interface EpochOrigin {
  /** How the epoch before ended. */
  readonly end?: EpochEnd | undefined
  /** The configuration that other members have named. */
  readonly pbft?: PbftConfiguration | undefined
  /** The epoch's log, if it was just read. */
  readonly recovered?: RecoveredLog | undefined
  readonly commitIndex?: Index | undefined
}
