import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { openWal } from '@dwcp/acp'
import { DwcpError, type WorkloadId } from '@dwcp/interface'
import { DURABLE_LINEAGE, type Journal } from '@dwcp/migration'
import { openDurableStore } from '@dwcp/migration/durable'
import { LOST } from '../workloads/crash-recovery.js'
import type { DurableParts } from './durable-parts.js'
import { DurableWorkloads } from './durable-workloads.js'

/** Opens the store in `durable` of the data directory. Nothing runs before `start`. @throws `ERR_CORE_STORED_WORKLOAD` */
export async function openDurable(parts: DurableParts): Promise<DurableWorkloads> {
  const { dataDirectory, journal, logger, wasm } = parts
  const directory = join(dataDirectory, 'durable')
  const store = await openDurableStore(directory, { logger, ...wasm, wal: await openWal(join(directory, 'wal')) })
  try {
    const stored = store.list().map(({ id }) => id)
    for (const id of stored) await undoLoss(journal, id)
    refuseStranded(parts, stored)
    return new DurableWorkloads(parts, store)
  } catch (error) {
    await store.close()
    throw error
  }
}

/** A version without durable workloads has recorded this one as lost, if it was started on the directory. It has not touched the files. */
async function undoLoss(journal: Journal, id: WorkloadId): Promise<void> {
  const record = journal.get(id)
  if (record?.state !== 'ended' || !record.lineage.startsWith(DURABLE_LINEAGE)) return
  const { reason, epoch, ...carried } = record
  // The epoch is new, because the number of offers in the old one is forgotten.
  if (reason === LOST) await journal.write({ ...carried, state: 'held', epoch: epoch + 1, active: true, attempts: 0 })
}

function refuseStranded({ dataDirectory, group, journal }: DurableParts, stored: readonly WorkloadId[]): void {
  const wasInGroup = existsSync(join(dataDirectory, 'consensus'))
  // Journal and group know nothing of each other's workloads, and would delete them as leftovers.
  const isStranded = (id: WorkloadId): boolean => {
    const state = journal.get(id)?.state
    return group === undefined ? wasInGroup && state !== 'held' && state !== 'offered' : state === 'held' || state === 'offered'
  }
  const stranded = stored.filter(isStranded)
  if (stranded.length === 0) return
  const remedy =
    group === undefined
      ? 'in a group: start the node with that group, or delete "consensus" to give them up'
      : 'without a group: start the node without one, and end or move them first'
  throw new DwcpError('ERR_CORE_STORED_WORKLOAD', `${dataDirectory} has durable workloads (${stranded.join(', ')}) that ran ${remedy}`, {
    details: { workloads: stranded },
  })
}
