import { EMPTY_BATCH } from '../../pbft/data/message.js'
import { Execution } from '../../pbft/execution.js'
import { type EpochName, Signatures } from '../../pbft/signatures.js'
import type { Entry } from '../../raft/entry.js'
import type { RecoveredLog, WalLog } from '../../wal/wal.js'
import { headOf } from '../state/machine-state.js'
import type { StoredMember } from '../state/member-log.js'
import { cryptography } from './cryptography.js'
import { configurationIn, PbftLog } from './pbft-log.js'
import { manifestOf } from './state-transfer.js'

/**
 * What one member has of a PBFT epoch, as a log of Raft for a new cluster. Like Raft, it takes batches that it has only voted for, since
 * they may have been answered. Undefined if the member has no state.
 */
export async function readAsRaft(wal: WalLog, found: RecoveredLog, name: EpochName): Promise<StoredMember | undefined> {
  const configuration = configurationIn(found)
  const state = found.snapshot?.state
  if (configuration === undefined || state === undefined) return undefined
  const { mark } = await headOf(state)
  const signatures = new Signatures(name, configuration, cryptography)
  const batches = new Map([[signatures.ofBatch(EMPTY_BATCH), EMPTY_BATCH]])
  const accepted = new Map<number, string>()
  const decided = new Map<number, string>()
  for (const record of new PbftLog(wal, configuration).read(found).records) {
    if (record.kind === 'batch') batches.set(record.digest, record.batch)
    else if (record.kind === 'accepted') accepted.set(record.sequence, record.digest)
    else if (record.kind === 'decided') decided.set(record.sequence, record.digest)
  }
  const digests = new Map([...accepted, ...decided])
  const execution = new Execution(signatures, { mark, digest: (await manifestOf(state)).digest })
  const entries: Entry[] = []
  for (let digest = digests.get(mark.term + 1); digest !== undefined; digest = digests.get(execution.sequence + 1)) {
    const batch = batches.get(digest)
    if (batch === undefined) break
    for (const entry of execution.execute(digest, batch).entries) entries.push(entry)
  }
  return { hardState: { term: execution.sequence, vote: undefined }, isDamaged: false, storedSnapshot: { mark, state }, entries }
}
