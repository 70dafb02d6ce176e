import { join } from 'node:path'
import { openWal } from '@dwcp/acp'
import { openDurableStore } from '@dwcp/migration/durable'
import type { DurableParts } from './durable-parts.js'
import { DurableWorkloads } from './durable-workloads.js'
import { storeCluster } from './stored-cluster.js'

/** Opens the store in `durable` of the data directory. Nothing runs before `start`. */
export async function openDurable(parts: DurableParts): Promise<DurableWorkloads> {
  const { dataDirectory, logger, rules, wasm } = parts
  const directory = join(dataDirectory, 'durable')
  const wal = await openWal(join(directory, 'wal'), { shortRecords: true })
  const store = await openDurableStore(directory, { logger, limitsOf: rules.limitsOf, ...wasm, wal })
  try {
    await storeCluster(dataDirectory, parts.groupNames)
    const workloads = new DurableWorkloads(parts, store)
    await workloads.repairRollBack()
    return workloads
  } catch (error) {
    await store.close()
    throw error
  }
}
