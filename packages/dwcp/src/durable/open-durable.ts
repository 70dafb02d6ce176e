import { join } from 'node:path'
import { openWal } from '@dwcp/acp'
import type { WorkloadId } from '@dwcp/interface'
import { DURABLE_LINEAGE, type Journal } from '@dwcp/migration'
import { openDurableStore } from '@dwcp/migration/durable'
import { LOST } from '../workloads/crash-recovery.js'
import type { DurableParts } from './durable-parts.js'
import { DurableWorkloads } from './durable-workloads.js'
import { storeCluster } from './stored-cluster.js'

/** Opens the store in `durable` of the data directory. Nothing runs before `start`. */
export async function openDurable(parts: DurableParts): Promise<DurableWorkloads> {
  const { dataDirectory, journal, logger, wasm } = parts
  const directory = join(dataDirectory, 'durable')
  const store = await openDurableStore(directory, { logger, ...wasm, wal: await openWal(join(directory, 'wal')) })
  try {
    await storeCluster(dataDirectory, parts.groupNames)
    for (const { id } of store.list()) await undoLoss(journal, id)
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
