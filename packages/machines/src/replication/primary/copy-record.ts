import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { codeOf, replaceFile, syncDirectory } from '@dwcp/base'
import { durableSettings } from '@dwcp/base/durable'
import { Count } from '@dwcp/base/moves'
import type { DurableSettings, LogPosition } from '@dwcp/interface'
import * as v from 'valibot'
import type { MachineFiles } from '../../qemu/machine-files.js'

/** Says that the disks in a directory are a copy of a durable machine. */
export interface CopyRecord {
  readonly id: string
  readonly settings: DurableSettings
  /** How far the copy has followed its owner. It is absent while the disks are not whole. */
  readonly position?: LogPosition | undefined
  /** The bitmap of the owner's QEMU that has all places in which the disks may differ from its own. */
  readonly mark?: string | undefined
  /** Why the disks cannot be trusted. They then have no position, and the next catch-up does not build on them. */
  readonly damage?: string | undefined
}

const FILE = 'kept.json'
const Stored = v.pipe(
  v.string(),
  v.parseJson(),
  v.object({
    id: v.string(),
    settings: v.looseObject({}),
    position: v.optional(v.object({ term: Count, index: Count })),
    mark: v.optional(v.string()),
    damage: v.optional(v.string()),
  }),
)

/** Undefined if there is none, or if it is damaged. */
export async function readCopyRecord(files: MachineFiles): Promise<CopyRecord | undefined> {
  const text = await files
    .readText(FILE)
    .catch((error: unknown) => (codeOf(error) === 'ENOENT' || codeOf(error) === 'ENOTDIR' ? undefined : Promise.reject(error)))
  const stored = v.safeParse(Stored, text)
  return stored.success ? { ...stored.output, settings: durableSettings(stored.output.settings) } : undefined
}

export function writeCopyRecord({ directory }: MachineFiles, record: CopyRecord): Promise<void> {
  return replaceFile(join(directory, FILE), (file) => file.writeFile(JSON.stringify(record)))
}

export async function removeCopyRecord({ directory }: MachineFiles): Promise<void> {
  await rm(join(directory, FILE), { force: true })
  await syncDirectory(directory)
}
