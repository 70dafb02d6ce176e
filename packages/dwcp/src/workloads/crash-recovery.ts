import { sleep, unlessLate } from '@dwcp/base'
import {
  type Clock,
  isDwcpError,
  LOST_WITH_PROCESS,
  type Logger,
  type NodeId,
  type OwnershipLedger,
  type WorkloadId,
} from '@dwcp/interface/internal'
import type { Journal, OwnershipRecord } from '@dwcp/migration'
import { RETRY_MS } from '../limits.js'
import type { PausedCopies } from './paused-copies.js'

export interface CrashRecovery extends Disposable {
  /** The workloads that were recorded as lost at once. */
  readonly lost: readonly WorkloadId[]
  /** Asks peers in the background for what only they know, until they answer. `isAdopted` says whether a survivor runs on here. */
  settle(copies: PausedCopies, isAdopted: (workload: WorkloadId) => Promise<boolean>): void
  /** Resolves when nothing is open for that name any more, or when peers have been asked for a while. */
  nameSettled(workload: WorkloadId): Promise<void>
}

/** How long a new workload waits for what peers know of the former one with its name. */
const NAME_TIMEOUT_MS = 2_000

/**
 * Records the end of the workloads that an earlier process of this node ran: they were in its memory, and are lost. This resolves when
 * all that the process owned is recorded as ended, so that nobody is told otherwise. Two things are known only to a peer: whether it
 * took over a workload that was offered to it, and whether it still keeps the copy of one that it gave to this node, and that has not
 * begun to run. Until the peer answers, the first is `settling` and the second `waiting`. In no case does either run here again.
 * Durable workloads are left alone, and `survivors` until it is decided that they do not run on here.
 */
export async function recoverFromCrash(parts: {
  readonly self: NodeId
  readonly journal: Journal
  readonly ownership: OwnershipLedger
  readonly survivors: readonly WorkloadId[]
  readonly clock: Clock
  readonly logger: Logger
  readonly onChange: (workload: WorkloadId) => void
}): Promise<CrashRecovery> {
  const { self, journal, ownership, survivors, clock, logger, onChange } = parts
  const closing = new AbortController()
  /** Ends a workload, unless it has come back since with a later epoch. */
  const endIfHeld = async ({ workload, lineage, epoch }: OwnershipRecord): Promise<void> => {
    const now = journal.get(workload)
    if (now?.state !== 'held' || now.lineage !== lineage || now.epoch !== epoch) return
    await ownership.end({ workload, epoch, owner: self, active: now.active }, LOST_WITH_PROCESS)
  }
  const isSettled = async (workload: WorkloadId): Promise<boolean> => {
    try {
      await ownership.current(workload)
      return true
    } catch (error) {
      if (!isDwcpError(error, 'ERR_OWNERSHIP_OUTCOME_UNKNOWN')) throw error
      return false
    }
  }
  const settle = async (record: OwnershipRecord, copies: PausedCopies): Promise<void> => {
    const { workload } = record
    const giver = previousOwner(record)
    // The peer takes its copy back, or loses it when its process ends. Either may take a while.
    while (giver !== undefined && journal.get(workload) === record && (await copies.isKept(giver, workload, closing.signal)))
      await sleep(clock, RETRY_MS, closing.signal)
    while (!(await isSettled(workload))) await sleep(clock, RETRY_MS, closing.signal)
    await endIfHeld(record)
    onChange(workload)
  }

  const open: OwnershipRecord[] = []
  const lost: WorkloadId[] = []
  const settling = new Map<WorkloadId, Promise<void>>()
  for (const record of journal.records()) {
    if (ownership.known(record.workload)?.keepers !== undefined) continue
    if (record.state === 'offered' || previousOwner(record) !== undefined || survivors.includes(record.workload)) open.push(record)
    else if (record.state === 'held') await endIfHeld(record).then(() => lost.push(record.workload))
  }
  return {
    lost,
    settle(copies, isAdopted) {
      for (const record of open) {
        const { workload } = record
        const settled = isAdopted(workload)
          .then((runs) => (runs ? undefined : settle(record, copies)))
          .catch((error: unknown) => {
            if (!closing.signal.aborted)
              logger.error(
                { workload, error },
                'the fate of a workload of an earlier process could not be settled; the next start of this node tries again',
              )
          })
          .finally(() => settling.delete(workload))
        settling.set(workload, settled)
      }
    },
    async nameSettled(workload) {
      const settled = settling.get(workload)
      if (settled !== undefined) await unlessLate(clock, NAME_TIMEOUT_MS, settled)
    },
    [Symbol.dispose]: () => closing.abort(),
  }
}

/** The node that gave a workload which has not begun to run here: the only one that may still have its state. */
function previousOwner(record: OwnershipRecord): NodeId | undefined {
  return record.state === 'held' && !record.active ? record.givenBy : undefined
}

/** Whether this node has created the workload itself, as opposed to having been given it. */
export const isFirstGrant = (record: OwnershipRecord | undefined): boolean => record?.state === 'held' && record.givenBy === undefined

/** The other nodes in a journal: those that got a workload from this node, or gave one to it. */
export function nodesIn(journal: Journal): ReadonlySet<NodeId> {
  const others = journal.records().flatMap((record) => {
    if (record.state === 'moved') return [record.owner]
    if (record.state === 'offered') return [record.to]
    return previousOwner(record) ?? []
  })
  return new Set(others)
}
