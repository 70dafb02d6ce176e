import { hash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { replaceFile, SerialQueue } from '@dwcp/base'
import type { WorkloadId } from '@dwcp/interface'
import type { DiskRecord } from '../fleet/disk-records.js'

/**
 * Remembers which machines have their own disks on this node, so that a folder that is missing does not look like a new machine. The marks
 * lie beside the journal, since the folder of the machines may be a file system that was not mounted.
 */
export class DiskMarks {
  readonly #directory: string
  readonly #writes = new SerialQueue()

  constructor(dataDirectory: string) {
    this.#directory = join(dataDirectory, 'ownership')
  }

  has(workload: WorkloadId): boolean {
    return existsSync(this.#fileOf(workload))
  }

  /** Sets the mark of disks that are this node's own, and removes that of disks that have become a copy. */
  async follow({ id, sizeBytes, standing }: DiskRecord): Promise<void> {
    if (standing === 'copy') await this.remove(id)
    else if (standing === 'own' && sizeBytes > 0 && !this.has(id))
      await this.#writes.run(() => replaceFile(this.#fileOf(id), (file) => file.writeFile(id)))
  }

  async remove(workload: WorkloadId): Promise<void> {
    if (this.has(workload)) await rm(this.#fileOf(workload), { force: true })
  }

  /** Resolves when no mark is being written. */
  idle(): Promise<void> {
    return this.#writes.idle()
  }

  #fileOf(workload: WorkloadId): string {
    return join(this.#directory, `${hash('sha256', workload)}.disks`)
  }
}
