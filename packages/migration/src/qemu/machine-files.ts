import { createHash } from 'node:crypto'
import { existsSync, readdirSync } from 'node:fs'
import { mkdir, rm, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { codeOf, readFileLimited, replaceFile, syncDirectory } from '@dwcp/base'
import type { WorkloadId } from '@dwcp/interface'
import * as v from 'valibot'
import type { MachineDefinition } from './definition.js'

const LIMIT = { maxBytes: 16 << 20 }

/**
 * Says that the disks in a directory may not be the machine's newest. Without this mark they are, and nothing overwrites them.
 * - `leaving`: a migration has paused the guest, and may have handed it over.
 * - `arrived`: all of the machine is here, and this node may have taken it over.
 * - `copy`: the machine runs elsewhere, or is still arriving. `state` names what the disks hold.
 */
export interface DiskMark {
  readonly disks: 'leaving' | 'arrived' | 'copy'
  readonly state?: string | undefined
  /** The run of the machine that was leaving or had arrived. */
  readonly run?: string | undefined
  /** Whether the guest must be let run if it turns out to belong here. */
  readonly isToRun?: boolean | undefined
}

/** What a QEMU was started for. A later change of the definition's file does not apply to it. */
export interface MachineRecord {
  readonly id: WorkloadId
  /** A random name that the machine gets at its start, and keeps through its moves. */
  readonly run: string
  readonly definition: MachineDefinition
}

const Mark = v.object({
  disks: v.picklist(['leaving', 'arrived', 'copy']),
  state: v.optional(v.string()),
  run: v.optional(v.string()),
  isToRun: v.optional(v.boolean()),
})
const RecordSchema = v.object({
  version: v.literal(1),
  id: v.string(),
  run: v.string(),
  definition: v.custom<MachineDefinition>((value) => typeof value === 'object'),
})

/** The directory of a machine's disks and logs. It is named by a hash, so that a name can neither leave it nor begin an option of QEMU. */
export function machineDirectory(directory: string, id: WorkloadId): string {
  return join(directory, createHash('sha256').update(id).digest('hex').slice(0, 16))
}

/** The files of one machine on this node. */
export class MachineFiles {
  readonly directory: string
  readonly markFile: string

  constructor(directory: string) {
    this.directory = directory
    this.markFile = join(directory, 'mark.json')
  }

  disk(index: number): string {
    return join(this.directory, `disk-${index}.qcow2`)
  }

  /** One is enough: its user may have deleted the first to get a new system, and kept the data. */
  get hasDisks(): boolean {
    return existsSync(this.directory) && readdirSync(this.directory).some((name) => /^disk-\d+\.qcow2$/.test(name))
  }

  async create(): Promise<void> {
    await mkdir(this.directory, { recursive: true, mode: 0o700 })
    await syncDirectory(dirname(this.directory))
  }

  remove(): Promise<void> {
    return rm(this.directory, { recursive: true, force: true })
  }

  async readRecord(): Promise<MachineRecord> {
    return v.parse(RecordSchema, JSON.parse(String(await readFileLimited(join(this.directory, 'machine.json'), LIMIT))))
  }

  /** This is not synced: it is of use only while its QEMU lives, which does not outlive the host. */
  writeRecord(record: MachineRecord): Promise<void> {
    return writeFile(join(this.directory, 'machine.json'), JSON.stringify({ version: 1, ...record }))
  }

  async readMark(): Promise<DiskMark | undefined> {
    try {
      return v.parse(Mark, JSON.parse(String(await readFileLimited(this.markFile, LIMIT))))
    } catch (error) {
      // A damaged mark is read as the one that allows the least.
      return codeOf(error) === 'ENOENT' ? undefined : { disks: 'leaving' }
    }
  }

  writeMark(mark: DiskMark): Promise<void> {
    return replaceFile(this.markFile, (file) => file.writeFile(JSON.stringify(mark)))
  }

  /** Drops a machine that has not arrived. Disks that hold a known state stay, since the next arrival can build on them. */
  abandonArrival(state: string | undefined): Promise<void> {
    return state === undefined ? this.remove() : this.writeMark({ disks: 'copy', state })
  }

  async removeMark(): Promise<void> {
    await rm(this.markFile, { force: true })
    await syncDirectory(this.directory)
  }
}
