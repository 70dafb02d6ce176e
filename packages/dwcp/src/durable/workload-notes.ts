import { hash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { readFileLimited, replaceFile, syncDirectory } from '@dwcp/base'
import type { WorkloadId } from '@dwcp/interface'

/** At most one short text for each workload, in a file beside its own. */
export interface WorkloadNotes {
  read(id: WorkloadId): Promise<string | undefined>
  says(id: WorkloadId, text: string): Promise<boolean>
  write(id: WorkloadId, text: string): Promise<void>
  remove(id: WorkloadId): Promise<void>
}

export function workloadNotes(dataDirectory: string, extension: string, maxBytes: number): WorkloadNotes {
  const directory = join(dataDirectory, 'durable')
  const fileOf = (id: WorkloadId): string => join(directory, `${hash('sha256', id)}.${extension}`)
  const read: WorkloadNotes['read'] = async (id) =>
    existsSync(fileOf(id)) ? String(await readFileLimited(fileOf(id), { maxBytes })) : undefined
  return {
    read,
    says: async (id, text) => (await read(id)) === text,
    write: (id, text) => replaceFile(fileOf(id), (file) => file.writeFile(text)),
    async remove(id) {
      if (!existsSync(fileOf(id))) return
      await rm(fileOf(id))
      await syncDirectory(directory)
    },
  }
}
