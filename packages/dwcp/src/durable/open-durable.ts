import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { openWal } from '@dwcp/acp'
import { DwcpError, type WorkloadId } from '@dwcp/interface'
import { openDurableStore } from '@dwcp/migration/durable'
import type { DurableParts } from './durable-parts.js'
import { DurableWorkloads } from './durable-workloads.js'

/** Opens the store in `durable` of the data directory. Nothing runs before `start`. @throws `ERR_CORE_STORED_WORKLOAD` */
export async function openDurable(parts: DurableParts): Promise<DurableWorkloads> {
  const { dataDirectory, group, journal, logger, wasm } = parts
  const directory = join(dataDirectory, 'durable')
  const store = await openDurableStore(directory, { logger, ...wasm, wal: await openWal(join(directory, 'wal')) })
  const wasInGroup = existsSync(join(dataDirectory, 'consensus'))
  // Journal and group know nothing of each other's workloads, and would delete them as leftovers.
  const isStranded = (id: WorkloadId): boolean => {
    const state = journal.get(id)?.state
    return group === undefined ? wasInGroup && state !== 'held' && state !== 'offered' : state === 'held' || state === 'offered'
  }
  const stranded = store.list().flatMap(({ id }) => (isStranded(id) ? [id] : []))
  if (stranded.length === 0) return new DurableWorkloads(parts, store)
  await store.close()
  const remedy =
    group === undefined
      ? 'in a group: start the node with that group, or delete "consensus" to give them up'
      : 'without a group: start the node without one, and end or move them first'
  throw new DwcpError('ERR_CORE_STORED_WORKLOAD', `${dataDirectory} has durable workloads (${stranded.join(', ')}) that ran ${remedy}`, {
    details: { workloads: stranded },
  })
}
