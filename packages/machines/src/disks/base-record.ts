// A disk holds only what differs from its base, so a base with other content gives the guest a mixture. bases.json says what each held.
import { join } from 'node:path'
import { codeOf, readFileLimited, replaceFile } from '@dwcp/base'
import * as v from 'valibot'
import { machineError } from '../errors.js'
import { digestOfFile, stampOf } from '../qemu/file-content.js'
import type { MachineFiles } from '../qemu/machine-files.js'

/** The base of one disk as it is now. */
export interface Base {
  /** The name of the disk, or else its index. */
  readonly name: string
  /** Its file, and those that it builds on. */
  readonly paths: readonly string[]
  /** Whether the disk has just been made over it. */
  readonly isNew: boolean
}

/** The stamps spare a start from reading a base that nobody has touched. */
const Bases = v.record(v.string(), v.object({ digest: v.string(), stamps: v.string() }))

/**
 * Compares bases with what they held when their disks were made. One that has no record yet is taken as it is: its disk is from an earlier
 * version, or its user has rebased it to another file.
 *
 * @throws `ERR_MACHINE_DISKS`
 */
export async function requireRecordedBases(files: MachineFiles, bases: readonly Base[]): Promise<void> {
  if (bases.length === 0) return
  const path = join(files.directory, 'bases.json')
  const advice = `If the new file gives the same bytes, delete ${path}`
  const known = await readFileLimited(path, { maxBytes: 1 << 20 })
    .then((bytes) => v.parse(Bases, JSON.parse(String(bytes))))
    .catch((error: unknown): v.InferOutput<typeof Bases> => {
      if (codeOf(error) === 'ENOENT') return {}
      throw machineError('ERR_MACHINE_DISKS', `${path} cannot be read. If no base image has changed, delete it`, error)
    })
  const changed: typeof known = {}
  for (const { isNew, name, paths } of bases) {
    const key = `${name} ${paths[0]}`
    const before = isNew ? undefined : known[key]
    const stamps = JSON.stringify(await Promise.all(paths.map(stampOf)))
    if (before?.stamps === stamps) continue
    const digest = (await Promise.all(paths.map(digestOfFile))).join(' over ')
    if (before !== undefined && before.digest !== digest) {
      const message = `the base image ${paths.join(' or ')} has changed since ${files.disk(0, { name })} was made over it, so the guest would read a mixture`
      throw machineError('ERR_MACHINE_DISKS', `${message}. Put the old file back. ${advice}`)
    }
    changed[key] = { digest, stamps }
  }
  if (Object.keys(changed).length > 0) await replaceFile(path, (file) => file.writeFile(JSON.stringify({ ...known, ...changed })))
}
