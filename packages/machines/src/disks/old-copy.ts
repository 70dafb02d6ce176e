// The disks that an arriving machine finds in its directory. They are built on or replaced only if nothing is lost by that.
import { stat } from 'node:fs/promises'
import { messageOf } from '@dwcp/base'
import type { Digest } from '@dwcp/interface'
import * as v from 'valibot'
import { machineError } from '../errors.js'
import { isSameStamp, stampOf } from '../qemu/file-content.js'
import { runTool } from '../qemu/host.js'
import type { DiskMark, MachineFiles } from '../qemu/machine-files.js'

/** Disks that an arrival may overwrite. */
export interface OldCopy {
  /** The state that they hold, if all of them are there and none has been touched since they were marked. */
  readonly state: Digest | undefined
  /** The room that deleting them gives back. */
  readonly fileBytes: number
}

const Named = v.optional(v.array(v.object({ name: v.string() })), [])
const Image = v.object({ snapshots: Named, 'format-specific': v.optional(v.object({ data: v.object({ bitmaps: Named }) })) })

/**
 * Looks at the disks that a machine would arrive over, and changes nothing.
 *
 * @param run - The run that arrives. A crash can leave the outcome of a move unmarked; if that same run comes back, it went on elsewhere.
 * @returns undefined if there are no disks
 * @throws `ERR_MACHINE_DISKS` if they hold anything that exists nowhere else
 */
export async function inspectOldCopy(files: MachineFiles, id: string, run: string | undefined): Promise<OldCopy | undefined> {
  const paths = files.presentDisks()
  if (paths.length === 0) return undefined
  const mark = await files.readMark()
  if (mark === undefined || (mark.disks !== 'copy' && (run === undefined || mark.run !== run))) {
    const message = `the target has disks of its own for a machine named ${id}, which would be overwritten`
    throw machineError('ERR_MACHINE_DISKS', `${message}. If they are no longer needed, delete them: dwcp delete-disks ${id} --on <target>`)
  }
  const defined = (await files.definedDisks()).slice(0, mark.stamps?.length)
  let isUntouched = paths.length === defined.length
  let fileBytes = 0
  for (const path of paths) {
    const index = defined.indexOf(path)
    const isSame = isSameStamp(mark.stamps?.[index], await stampOf(path))
    const why = index < 0 ? 'did not leave with the machine' : isSame ? undefined : await whyNeeded(files, path, index, mark)
    if (why !== undefined) {
      const advice = 'Move that file elsewhere, or delete it if it is no longer needed'
      throw machineError('ERR_MACHINE_DISKS', `${id} would arrive over ${path}, which ${why}. ${advice}`)
    }
    isUntouched &&= isSame
    if (!(await files.isIrreplaceable(path))) fileBytes += (await stat(path)).blocks * 512
  }
  return { state: isUntouched && isDigest(mark.state) ? mark.state : undefined, fileBytes }
}

/** Names the internal snapshots and the persistent bitmaps of an image that no QEMU writes to. A move carries neither. */
async function additionsTo(path: string): Promise<readonly string[]> {
  const image = v.parse(Image, JSON.parse(await runTool('qemu-img', ['info', '--output=json', path])))
  return [
    ...image.snapshots.map(({ name }) => `the snapshot ${JSON.stringify(name)}`),
    ...(image['format-specific']?.data.bitmaps ?? []).map(({ name }) => `the bitmap ${JSON.stringify(name)}`),
  ]
}

async function whyNeeded(files: MachineFiles, path: string, index: number, mark: DiskMark): Promise<string | undefined> {
  const additions = await additionsTo(path).catch((error: unknown) => messageOf(error))
  if (typeof additions === 'string') return `is in use or damaged (${additions})`
  if (additions.length > 0) return `has ${additions.join(' and ')}`
  return (await isWrittenSince(files, path, index, mark)) ? 'somebody has written to since the machine left' : undefined
}

async function isWrittenSince(
  files: MachineFiles,
  path: string,
  index: number,
  { disks, isArriving, stamps, state }: DiskMark,
): Promise<boolean> {
  if (stamps !== undefined) return stamps[index]?.written !== (await stampOf(path)).written
  if (disks !== 'copy' || isArriving || state === undefined) return false
  // An earlier version took no stamps, but it wrote this mark after its QEMU had ended.
  const [disk, mark] = await Promise.all([stat(path), stat(files.markFile)])
  return disk.mtimeMs > mark.mtimeMs
}

function isDigest(text: string | undefined): text is Digest {
  return text?.includes(':') === true
}
