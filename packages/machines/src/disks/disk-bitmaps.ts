// QEMU records the writes to a disk in bitmaps. They live as long as its process, so they outlive a node and a failed migration.
import type { Digest } from '@dwcp/interface'
import * as v from 'valibot'
import { machineError, sizeText } from '../errors.js'
import type { MachineDefinition } from '../qemu/definition.js'
import type { MachineFiles } from '../qemu/machine-files.js'
import { diskNode } from '../qemu/qemu-process.js'
import type { Qmp } from '../qemu/qmp.js'
import { PAGE_BYTES } from '../qemu/stream/stream-format.js'

/** What QEMU says of one disk. */
export interface DiskStatus {
  readonly node: string
  readonly sizeBytes: number
  /** The room that its file takes. */
  readonly fileBytes: number
  readonly base: string | undefined
  /** The bytes that each of the driver's bitmaps marks as written, the newest bitmap first. */
  readonly writtenBytes: ReadonlyMap<string, number>
  /** The names of all other bitmaps, such as those of an incremental backup. */
  readonly userBitmaps: readonly string[]
}

/** Begins the names of the bitmaps, jobs and exports that the driver adds to a QEMU. */
export const OWN_PREFIX = 'dwcp-'
/** The bitmaps of an export: the writes since its last pass, and those that its present pass sends. Others are named by a state. */
export const BITMAP = { live: 'dwcp-live', pass: 'dwcp-pass' } as const
/** An export of an earlier version used these names. They are the driver's only as a pair of which the second does not record. */
const FORMER_BITMAPS = ['live', 'pass']
/** Begins the names of the bitmaps with which the room for a move is counted. */
export const COUNT_PREFIX = 'dwcp-count-'
/** The digest of a transfer, or the name of a prefetch. */
const STATE = /^(xxh3-128:[0-9a-f]{32}|sha-256:[0-9a-f]{64})$/

/** A larger disk gets coarser bitmaps, so that none takes more than 2 MiB. */
const MAX_BITS = 2 ** 24
const Bitmap = v.object({ name: v.optional(v.string(), ''), count: v.number(), persistent: v.boolean(), recording: v.boolean() })
const Nodes = v.array(
  v.object({
    'node-name': v.string(),
    backing_file: v.optional(v.string()),
    image: v.object({ 'virtual-size': v.number(), 'actual-size': v.optional(v.number(), 0) }),
    'dirty-bitmaps': v.optional(v.array(Bitmap), []),
  }),
)

export async function readDisks(qmp: Qmp, { disks }: MachineDefinition): Promise<readonly DiskStatus[]> {
  if (disks.length === 0) return []
  const nodes = await qmp.query(Nodes, 'query-named-block-nodes', { flat: true })
  return disks.map((_, index) => {
    const found = nodes.find((node) => node['node-name'] === diskNode(index))
    if (found === undefined) throw machineError('ERR_MACHINE_DISKS', `disk ${index} has been removed from QEMU`)
    const bitmaps = found['dirty-bitmaps']
    const own = ownBitmaps(bitmaps)
    const writtenBytes = new Map(own.map(({ name, count }) => [name, count]))
    // A bitmap without a name belongs to a job.
    const userBitmaps = bitmaps.flatMap((bitmap) => (own.includes(bitmap) || bitmap.name === '' ? [] : [bitmap.name]))
    const { backing_file: base, image } = found
    return { node: diskNode(index), sizeBytes: image['virtual-size'], fileBytes: image['actual-size'], base, writtenBytes, userBitmaps }
  })
}

/** The driver stores none of its bitmaps in the image. */
function ownBitmaps(all: readonly v.InferOutput<typeof Bitmap>[]): typeof all {
  const passing = all.filter(({ persistent }) => !persistent)
  const isFormerPair = FORMER_BITMAPS.every((each) =>
    passing.some(({ name, recording }) => name === each && recording === (each === 'live')),
  )
  return passing.filter(({ name }) => (FORMER_BITMAPS.includes(name) ? isFormerPair : name.startsWith(OWN_PREFIX) || STATE.test(name)))
}

/** A disk over another base than its definition names would arrive with other content. */
export function requireDefinedDisks(all: readonly DiskStatus[], files: MachineFiles, { disks, file }: MachineDefinition): void {
  const describe = (size: number, base: string | undefined): string => `${sizeText(size)} ${base ? `over ${base}` : 'and no base'}`
  for (const [index, { base, sizeBytes }] of all.entries()) {
    const found = describe(sizeBytes, base)
    const defined = describe(disks[index]?.size ?? 0, disks[index]?.base)
    if (found === defined) continue
    const advice = 'change the definition back, or change the disk with qemu-img resize or rebase'
    throw machineError('ERR_MACHINE_DISKS', `${files.disk(index, disks[index])} has ${found}, and ${file} says ${defined}: ${advice}`)
  }
}

/** The states since which the writes to all disks are known, the newest first. */
export function knownStates(disks: readonly DiskStatus[]): readonly Digest[] {
  const names = [...(disks[0]?.writtenBytes.keys() ?? [])].filter((name): name is Digest => STATE.test(name))
  return names.filter((name) => disks.every(({ writtenBytes }) => writtenBytes.has(name)))
}

/** How many bytes of the disks an export sends first: what was written since a state and not trimmed, or else about what their files hold. */
export function firstPassBytes(disks: readonly DiskStatus[], since: string | undefined): number {
  return disks.reduce((sum, { fileBytes, writtenBytes }) => sum + Math.min(writtenBytes.get(since ?? '') ?? fileBytes, fileBytes), 0)
}

/** Begins a bitmap on each disk. The transaction waits for the writes that are under way, so each one is either before it or marked. */
export async function addBitmap(qmp: Qmp, { disks }: MachineDefinition, name: string): Promise<void> {
  const actions = disks.map(({ size }, index) => ({
    type: 'block-dirty-bitmap-add',
    data: { node: diskNode(index), name, granularity: granularityFor(size) },
  }))
  if (actions.length > 0) await qmp.call('transaction', { actions })
}

/** How many bytes one bit of a disk's bitmaps stands for. */
export const granularityFor = (sizeBytes: number): number => Math.max(PAGE_BYTES, 2 ** Math.ceil(Math.log2(sizeBytes / MAX_BITS)))

/** Removes bitmaps of the driver from the disks that have them. */
export async function removeBitmaps(qmp: Qmp, definition: MachineDefinition, names: readonly string[]): Promise<void> {
  for (const { node, writtenBytes } of await readDisks(qmp, definition))
    for (const name of names) if (writtenBytes.has(name)) await qmp.call('block-dirty-bitmap-remove', { node, name })
}

/** Removes all bitmaps that an interrupted move can leave, and those of some states. */
export async function removeExportBitmaps(qmp: Qmp, definition: MachineDefinition, states: readonly Digest[]): Promise<void> {
  const names = [BITMAP.live, BITMAP.pass, ...FORMER_BITMAPS, ...states]
  for (const { node, writtenBytes } of await readDisks(qmp, definition))
    for (const name of writtenBytes.keys())
      if (names.includes(name)) await qmp.call('block-dirty-bitmap-remove', { node, name })
      // Best effort: a count that is still under way removes its own.
      else if (name.startsWith(COUNT_PREFIX)) await qmp.call('block-dirty-bitmap-remove', { node, name }).catch(() => undefined)
}
