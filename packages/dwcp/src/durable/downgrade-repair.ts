import { DwcpError, LOST_WITH_PROCESS, type WorkloadId } from '@dwcp/interface/internal'
import type { StoredWorkload } from '@dwcp/migration/durable'
import { DURABLE_LINEAGE, type OwnershipRecord } from '@dwcp/migration/internal/host'
import type { DurableParts } from './durable-parts.js'
import { type WorkloadNotes, workloadNotes } from './workload-notes.js'

/** How many former lineages a record of the journal may have. */
const MAX_FORMER = 16

/**
 * Repairs the journal of a node without a group after a version without durable workloads has run on its directory. That version records
 * them as lost and may use their names again, but does not touch their files. What the journal has no field for is in a note beside the
 * files. A note names a lineage, so that it says nothing about a later workload of the same name.
 */
export class DowngradeRepair {
  readonly #parts: DurableParts
  readonly #notes: WorkloadNotes

  constructor(parts: DurableParts) {
    this.#parts = parts
    this.#notes = workloadNotes(parts.dataDirectory, 'note', 1 << 20)
  }

  /**
   * Gives a stored workload back to this node. Call this before anything else uses the journal.
   * @returns why the workload must wait for its operator, if another one has answered under its name meanwhile
   */
  async repair(stored: StoredWorkload): Promise<DwcpError | undefined> {
    const { journal } = this.#parts
    const { id } = stored
    const found = journal.get(id)
    if (found === undefined || found.state === 'none') return undefined
    if (!isDurable(found)) {
      if (await this.#notes.says(id, `arriving over ${found.lineage}`)) return undefined
      const record = reclaimed(found, stored)
      await this.#notes.write(id, `set aside ${record.lineage}`)
      await journal.write(record)
      return setAside(id)
    }
    if (found.state === 'ended' && found.reason === LOST_WITH_PROCESS) {
      const { reason: _, epoch, ...carried } = found
      // The epoch is new, because the number of offers in the old one is forgotten.
      await journal.write({ ...carried, state: 'held', epoch: epoch + 1, active: true, attempts: 0 })
    }
    return journal.get(id)?.state === 'held' && (await this.#notes.says(id, `set aside ${found.lineage}`)) ? setAside(id) : undefined
  }

  /** Call this before a migration writes files. If it fails, they must not be taken for the state from before a downgrade. */
  async beforeArrival(id: WorkloadId): Promise<void> {
    const record = this.#parts.journal.get(id)
    if (record !== undefined && !isDurable(record)) await this.#notes.write(id, `arriving over ${record.lineage}`)
  }

  /** Call this when the operator has revived or ended a workload. */
  forget(id: WorkloadId): Promise<void> {
    return this.#notes.remove(id)
  }
}

/** The record that gives the name back to the stored workload. It keeps its lineage if that is still known, since peers know it by that. */
function reclaimed({ workload, lineage, epoch, refused, former = [] }: OwnershipRecord, { content }: StoredWorkload): OwnershipRecord {
  const own = former.findLast(isDurable)
  return {
    state: 'held',
    workload,
    lineage: own?.lineage ?? `${DURABLE_LINEAGE}${crypto.randomUUID()}`,
    epoch: Math.max(own?.epoch ?? 1, content?.ends.at(-1)?.term ?? 1) + 1,
    refused,
    former: [...former.filter((each) => each !== own), { lineage, epoch }].slice(-MAX_FORMER),
    active: true,
    attempts: 0,
  }
}

function isDurable({ lineage }: { readonly lineage: string }): boolean {
  return lineage.startsWith(DURABLE_LINEAGE)
}

function setAside(workload: WorkloadId): DwcpError {
  const message = `an older version has run another workload named ${workload} on this node; revive ${workload} to resume from its state before that, or end it to delete that state`
  return new DwcpError('ERR_CORE_STORED_WORKLOAD', message, { details: { workload } })
}
