import { createHash } from 'node:crypto'
import { closeSync, existsSync, fstatSync, openSync, readdirSync } from 'node:fs'
import { mkdir, readdir, rm, rmdir, stat } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { codeOf, readStartSync, replaceFile, syncDirectory } from '@dwcp/base'
import type { WorkloadId } from '@dwcp/interface'
import * as v from 'valibot'
import type { MachineDefinition } from './definition.js'
import { durableStampOf, type FileStamp } from './file-content.js'
import { hasSoleAdditions, saveDisk } from './saved-disks.js'

const MAX_TEXT_BYTES = 16 << 20
const DISK = /^(disk-(0|[1-9]\d*|[a-z][a-z0-9-]{0,19})|firmware|cloud-init)\.qcow2$/
/** What the driver puts into a machine's directory beside the disks and the mark. Any other file is its user's, and is never deleted. */
const OWN_FILES: readonly RegExp[] = [
  /^((disk-[a-z0-9-]+|firmware|cloud-init)\.qcow2|\.dwcp-[\w-]+)\.part$/,
  /^(machine|bases|lineage|checksums)\.json$/,
  /^(console|qemu)\.log(\.\d+)?$/,
  /^kept\.(json|journal|journal\.part)$/,
  /^(pid|console\.read|\w+\.sock)$/,
]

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
  /** The files of a copy as they were when they held `state`, one for each disk. */
  readonly stamps?: readonly FileStamp[] | undefined
  /** Set while an arrival writes to a copy. */
  readonly isArriving?: boolean | undefined
  /** Set while restored disks, which are whole, are moved into the directory. */
  readonly isRestored?: boolean | undefined
  /** Set if the files have travelled byte for byte, so that their snapshots and bitmaps are on another node too. */
  readonly isCarried?: boolean | undefined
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
  stamps: v.optional(v.array(v.object({ written: v.string(), inode: v.string() }))),
  isArriving: v.optional(v.boolean()),
  isRestored: v.optional(v.boolean()),
  isCarried: v.optional(v.boolean()),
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

  /** The file of a disk of a definition. Its role or its name keeps it what it is when others are added or taken out. */
  disk(index: number, { name, role }: Pick<MachineDefinition['disks'][number], 'name' | 'role'> = {}): string {
    return join(this.directory, `${role ?? `disk-${name ?? index}`}.qcow2`)
  }

  disksOf({ disks }: MachineDefinition): readonly string[] {
    return disks.map((disk, index) => this.disk(index, disk))
  }

  /** One is enough, since the others may be missing. */
  get hasDisks(): boolean {
    return this.presentDisks().length > 0
  }

  /** The files of the disks that are here, whether a definition names them or not. */
  presentDisks(): readonly string[] {
    const names = existsSync(this.directory) ? readdirSync(this.directory) : []
    return names.flatMap((name) => (DISK.test(name) ? [join(this.directory, name)] : []))
  }

  /** The disks that the last QEMU here was given. Any other has been taken out of the definition, and no move has carried it. */
  definedDisks(): Promise<readonly string[]> {
    return this.readRecord().then(
      ({ definition }) => this.disksOf(definition),
      () => [],
    )
  }

  /** The files of the disks that the machine has had here, and that are gone. */
  async missingDisks(): Promise<readonly string[]> {
    return (await this.definedDisks()).filter((path) => !existsSync(path))
  }

  async create(): Promise<void> {
    await mkdir(this.directory, { recursive: true, mode: 0o700 })
    await syncDirectory(dirname(this.directory))
  }

  /** Deletes the disks that the last QEMU here was given and the driver's other files, and the directory if nothing else is in it. */
  async remove(definition?: MachineDefinition): Promise<void> {
    if (!existsSync(this.directory)) return
    const [disks, names] = await Promise.all([
      definition ? Promise.resolve(this.disksOf(definition)) : this.definedDisks(),
      readdir(this.directory),
    ])
    for (const path of disks) await this.removeDisk(path)
    // The record and the mark go last, since disks without them count as a machine's own.
    if (disks.length > 0) await syncDirectory(this.directory)
    const others = names.filter((name) => OWN_FILES.some((own) => own.test(name)))
    await Promise.all(others.map((name) => rm(join(this.directory, name), { force: true })))
    await rm(this.markFile, { force: true })
    await rmdir(this.directory).catch((error: unknown) => {
      if (codeOf(error) !== 'ENOTEMPTY') throw error
    })
  }

  /** Deletes a disk, or saves it elsewhere if it {@link isIrreplaceable}. */
  async removeDisk(path: string): Promise<void> {
    await ((await this.isIrreplaceable(path)) ? saveDisk(path, (await this.readRecord()).id) : rm(path, { force: true }))
  }

  /** Whether a disk has snapshots or bitmaps that a durable machine may have gone on without. Any other machine is refused such a move. */
  async isIrreplaceable(path: string): Promise<boolean> {
    if (!(await hasSoleAdditions(path)) || (await this.readMark())?.isCarried) return false
    // A machine that moves to its replica shares that copy's files.
    if ((await stat(path)).nlink > 1) return false
    return (await this.readRecord().catch(() => undefined))?.definition.durable !== undefined
  }

  /**
   * Reads one of the small files that describe the disks. They are read every few seconds, and so stay in the page cache. A read through
   * the thread pool would wait five times for a thread, and a switchover on a busy host reads dozens of them.
   */
  async readText(name: string): Promise<string> {
    const path = join(this.directory, name)
    const file = openSync(path, 'r')
    try {
      const { size } = fstatSync(file)
      if (size > MAX_TEXT_BYTES) throw new RangeError(`${path} is larger than the limit of ${MAX_TEXT_BYTES / 2 ** 20} MiB`)
      return readStartSync(file, size)
    } finally {
      closeSync(file)
    }
  }

  async readRecord(): Promise<MachineRecord> {
    return v.parse(RecordSchema, JSON.parse(await this.readText('machine.json')))
  }

  writeRecord(record: MachineRecord): Promise<void> {
    return replaceFile(join(this.directory, 'machine.json'), (file) => file.writeFile(JSON.stringify({ version: 1, ...record })))
  }

  async readMark(): Promise<DiskMark | undefined> {
    try {
      return v.parse(Mark, JSON.parse(await this.readText('mark.json')))
    } catch (error) {
      // A damaged mark is read as the one that allows the least.
      return codeOf(error) === 'ENOENT' ? undefined : { disks: 'leaving' }
    }
  }

  writeMark(mark: DiskMark): Promise<void> {
    return replaceFile(this.markFile, (file) => file.writeFile(JSON.stringify(mark)))
  }

  /** Marks the disks as a copy that holds `state`, with the stamps by which a later change is noticed. No QEMU may have them open. */
  async markAsCopy(state: string | undefined, isCarried?: boolean): Promise<void> {
    const paths = await this.definedDisks()
    const stamps = paths.every((path) => existsSync(path)) ? await Promise.all(paths.map(durableStampOf)) : undefined
    await this.writeMark({ disks: 'copy', state, stamps, isCarried })
  }

  /** Drops a machine that has not arrived. Disks that hold a known state stay, since the next arrival can build on them. */
  abandonArrival(state: string | undefined): Promise<void> {
    return state === undefined ? this.remove() : this.markAsCopy(state)
  }

  async removeMark(): Promise<void> {
    await rm(this.markFile, { force: true })
    await syncDirectory(this.directory)
  }
}
