import { createMemoryWal } from '../../wal/memory-wal.js'
import type { Group } from '../group.js'
import { Introductions } from '../pbft/introductions.js'
import { MemberRecord } from '../pbft/member-record.js'
import { checkPbftMembers } from '../pbft/protocol-choice.js'
import { checkGroupOptions, type GroupOptions, type GroupSettings, settingsOf } from './group-options.js'
import { type Epoch, EpochOpener } from './open-epoch.js'
import { storedEpochs } from './stored-epochs.js'
import { VirtualLog } from './virtual-log.js'

/** Larger intervals between snapshots are never reached, and do not fit into a message. */
const SNAPSHOT_ENTRIES_MAX = 2 ** 40

/**
 * Joins a group of nodes that keep one log. A member that was in the group before continues from its stored data.
 *
 * @throws `ERR_ACP_OTHER_MEMBERS`; `ERR_ACP_PROTOCOL` if PBFT is asked of too few members; `ERR_ACP_DAMAGED` if stored data cannot be read
 * and no other member has it; errors of the storage.
 */
export async function joinGroup(options: GroupOptions): Promise<Group> {
  checkGroupOptions(options)
  const settings = settingsOf(options)
  const { cluster, clusterBytes, logger, name, protocol } = settings
  const storage = options.storage === 'memory' ? createMemoryWal() : options.storage
  const record = await MemberRecord.open(storage, cluster, name)
  const snapshotEntries = Math.min(SNAPSHOT_ENTRIES_MAX, Math.ceil(settings.snapshotEntries))
  const introductions = new Introductions({ ...settings, cluster: clusterBytes, snapshotEntries, record })
  const opener = new EpochOpener(settings, storage, record, introductions)
  const [last, before] = await storedEpochs(settings, storage, record)
  const current = await (last ? opener.open(last.number, last) : openFirst(settings, opener))
  if (protocol === 'pbft' && current.number > 0 && !current.pbft)
    logger.warn(
      { group: name },
      'the group exists already and keeps running Raft until it is switched: the `protocol` given here has no effect',
    )
  // The previous epoch is kept until the current one has a leader.
  const former = await (before && opener.open(before.number, before))?.catch(async (error: unknown) => {
    await current.group.close()
    throw error
  })
  const ownedStorage = options.storage === 'memory' ? storage : undefined
  const log = new VirtualLog({ ...settings, opener, introductions, record, ownedStorage }, current, former)
  log.start()
  return log
}

/** A cluster that replaces another one begins with one member, and so with Raft. One that waits to be added listens to either protocol. */
function openFirst({ hasGrown, members, protocol, recoverFromCluster, transport }: GroupSettings, opener: EpochOpener): Promise<Epoch> {
  const isFirst = !hasGrown && members.includes(transport.self)
  if (protocol === 'raft' || recoverFromCluster !== undefined || (protocol === 'auto' && !isFirst)) return opener.open(1)
  if (protocol === 'pbft' && isFirst) checkPbftMembers([...new Set(members)])
  return opener.found(protocol)
}
