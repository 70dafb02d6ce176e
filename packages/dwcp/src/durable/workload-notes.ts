import { hash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { readFileLimited, replaceFile, syncDirectory } from '@dwcp/base'
import type { WorkloadId } from '@dwcp/interface'

/** At most one short text for each workload, in a file beside its own. */
export interface WorkloadNotes {
  says(id: WorkloadId, text: string): Promise<boolean>
  write(id: WorkloadId, text: string): Promise<void>
  remove(id: WorkloadId): Promise<void>
}

export function workloadNotes(dataDirectory: string, extension: string, maxBytes: number): WorkloadNotes {
  const directory = join(dataDirectory, 'durable')
  const fileOf = (id: WorkloadId): string => join(directory, `${hash('sha256', id)}.${extension}`)
  return {
    says: async (id, text) => existsSync(fileOf(id)) && String(await readFileLimited(fileOf(id), { maxBytes })) === text,
    write: (id, text) => replaceFile(fileOf(id), (file) => file.writeFile(text)),
    async remove(id) {
      if (!existsSync(fileOf(id))) return
      await rm(fileOf(id))
      await syncDirectory(directory)
    },
  }
}
