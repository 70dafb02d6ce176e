// The filter with which QEMU copies a guest's writes drops its trims. So a further filter above it marks both in a bitmap, and what is
// marked without having been heard as a write was trimmed. The node makes those parts zeros, on all copies, while the guest stands still.
import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import * as v from 'valibot'
import { OWN_PREFIX } from '../../disks/disk-bitmaps.js'
import { tapNode, topNode } from '../../disks/open-drives.js'
import { BLOCK_BYTES, joined } from '../../move/reuse/seed-image.js'
import { exportDisk, openExport } from '../../qemu/own-server.js'
import { diskNode, type QemuProcess } from '../../qemu/qemu-process.js'
import type { Qmp } from '../../qemu/qmp.js'
import { type DiskRange, hasData } from '../../qemu/stream/nbd-client.js'

/** Does some work while the guest stands still, and no command, backup or move lets it run. @returns false if that is not possible now */
export type Hold = (work: () => Promise<void>) => Promise<boolean>

/** The granularity of the bitmaps. With a coarser one, the remainder of a partly trimmed unit would have to be guessed. */
const SECTOR_BYTES = 512
/** The largest disk whose trims are followed. The bitmap of a larger one could take more than 1 GiB of QEMU's address space. */
const MAX_DISK_BYTES = 4 * 2 ** 40
/** What is written and trimmed within one period counts as written. Without writes, a period is longer. */
const PERIOD_MS = 1_000
const IDLE_PERIODS = 5
const MAX_WRITTEN_BLOCKS = 1 << 20
/** One stop of the guest gives back at most so much, in so many parts, and the guest then runs for a while. */
const STOP = { bytes: 256 << 20, ranges: 64, pauseMs: 250 } as const
const GROUP = `${OWN_PREFIX}trims`
const Nodes = v.array(
  v.object({
    'node-name': v.string(),
    'dirty-bitmaps': v.optional(v.array(v.object({ name: v.optional(v.string()), count: v.number() })), []),
  }),
)
const Devices = v.array(v.object({ qdev: v.optional(v.string()), inserted: v.optional(v.object({ 'node-name': v.string() })) }))

/** The blocks that were written in some time. If there are too many to remember, all count. */
class WrittenBlocks {
  readonly #blocks = new Set<number>()

  get isEmpty(): boolean {
    return this.#blocks.size === 0
  }

  add({ lengthBytes, offsetBytes }: DiskRange): void {
    const endBlock = Math.ceil((offsetBytes + lengthBytes) / BLOCK_BYTES)
    for (let block = Math.floor(offsetBytes / BLOCK_BYTES); block < endBlock && this.#blocks.size < MAX_WRITTEN_BLOCKS; block++)
      this.#blocks.add(block)
  }

  /** The whole blocks of some ranges that were not written. */
  outside(ranges: readonly DiskRange[]): readonly DiskRange[] {
    const blocks: DiskRange[] = []
    for (const { lengthBytes, offsetBytes } of this.#blocks.size < MAX_WRITTEN_BLOCKS ? ranges : [])
      for (let block = Math.ceil(offsetBytes / BLOCK_BYTES); (block + 1) * BLOCK_BYTES <= offsetBytes + lengthBytes; block++)
        if (!this.#blocks.has(block)) blocks.push({ offsetBytes: block * BLOCK_BYTES, lengthBytes: BLOCK_BYTES })
    return joined(blocks)
  }
}

/** Gives back the space that a guest trims on one disk, for as long as one tap hears of all writes to it. */
export class Trims {
  readonly #qemu: QemuProcess
  readonly #index: number
  readonly #sizeBytes: number
  readonly #hold: Hold
  readonly #signal: AbortSignal
  /** The writes since before the present bitmap was begun, and since before the one that is being worked off. */
  #written: { readonly present: WrittenBlocks; readonly previous?: WrittenBlocks } = { present: new WrittenBlocks() }

  /** @param signal - Must abort before a write can go unheard. */
  constructor(qemu: QemuProcess, disk: { readonly index: number; readonly sizeBytes: number }, hold: Hold, signal: AbortSignal) {
    this.#qemu = qemu
    this.#index = disk.index
    this.#sizeBytes = disk.sizeBytes
    this.#hold = hold
    this.#signal = signal
  }

  recordWrite(write: DiskRange): void {
    this.#written.present.add(write)
    this.#written.previous?.add(write)
  }

  /** Puts the filter in place. Call this when the tap hears of each write. */
  async begin(): Promise<void> {
    const { qmp } = this.#qemu
    const device = await deviceAt(qmp, tapNode(this.#index))
    if (!device?.endsWith('/virtio-backend') || this.#sizeBytes > MAX_DISK_BYTES) return
    // A QEMU that an earlier version has started lets nobody else write.
    if ((await qmp.call('qom-get', { path: device, property: 'share-rw' })) !== true) return
    // A group without limits changes nothing. It may be there already.
    await qmp.call('object-add', { 'qom-type': 'throttle-group', id: GROUP }).catch(() => undefined)
    const node = topNode(this.#index)
    await qmp.call('blockdev-add', {
      driver: 'throttle',
      'node-name': node,
      'throttle-group': GROUP,
      file: tapNode(this.#index),
      discard: 'unmap',
    })
    await qmp.call('qom-set', { path: device, property: 'drive', value: node })
    // This ends with the tap or with QEMU. After any other failure, trimmed space only stays taken.
    this.#follow().catch(() => undefined)
  }

  async #follow(): Promise<void> {
    const { qmp } = this.#qemu
    // Each bitmap has a twin below the filter, which marks only the writes.
    const nodes = [topNode(this.#index), tapNode(this.#index)]
    const hasTrims = async (bitmap: string): Promise<boolean> => {
      const all = await qmp.query(Nodes, 'query-named-block-nodes', { flat: true })
      const counts = all.flatMap((node) => node['dirty-bitmaps']).flatMap(({ count, name }) => (name === bitmap ? [count] : []))
      return counts[0] !== counts[1]
    }
    const actions = (type: string, data: object): object[] =>
      nodes.map((node) => ({ type: `block-dirty-bitmap-${type}`, data: { node, ...data } }))
    let last: string | undefined
    // Ends with the signal.
    for (let periods = 0; ; await sleep(PERIOD_MS, undefined, { signal: this.#signal, ref: false })) {
      if (last && this.#written.present.isEmpty && !(++periods % IDLE_PERIODS === 0 && (await hasTrims(last)))) continue
      const next = `${GROUP}-${randomUUID()}`
      const previous = this.#written.present
      this.#written = { present: new WrittenBlocks(), previous }
      // A transaction waits for the writes under way, so each that marks the new bitmap is heard after this.
      const change = [...actions('add', { name: next, granularity: SECTOR_BYTES }), ...(last ? actions('disable', { name: last }) : [])]
      await qmp.call('transaction', { actions: change })
      if (last && (await hasTrims(last))) await this.#giveBack(await this.#marked(last, previous), previous)
      for (const node of last ? nodes : []) await qmp.call('block-dirty-bitmap-remove', { node, name: last })
      this.#written = { present: this.#written.present }
      last = next
    }
  }

  /** The parts that a bitmap marks, that hold data, and that were not written. None is longer than one stop gives back. */
  async #marked(bitmap: string, written: WrittenBlocks): Promise<readonly DiskRange[]> {
    const qemu = this.#qemu
    await using _export = await exportDisk(qemu, { id: bitmap, node: topNode(this.#index), bitmaps: [bitmap] })
    using marks = await openExport(qemu, bitmap, this.#signal, `qemu:dirty-bitmap:${bitmap}`)
    using allocation = await openExport(qemu, bitmap, this.#signal)
    const ranges: DiskRange[] = []
    for await (const marked of marks.parts({ offsetBytes: 0, lengthBytes: this.#sizeBytes }, true)) {
      if ((marked.flags & 1) === 0 || marked.lengthBytes < BLOCK_BYTES) continue
      for await (const { flags, lengthBytes, offsetBytes } of allocation.parts(marked))
        for (let at = 0; at < lengthBytes && hasData(flags); at += STOP.bytes)
          ranges.push(...written.outside([{ offsetBytes: offsetBytes + at, lengthBytes: Math.min(STOP.bytes, lengthBytes - at) }]))
    }
    return ranges
  }

  async #giveBack(ranges: readonly DiskRange[], written: WrittenBlocks): Promise<void> {
    for (let first = 0, end = 0; first < ranges.length; await sleep(STOP.pauseMs, undefined, { signal: this.#signal, ref: false })) {
      let bytes = 0
      for (end = first; end < Math.min(ranges.length, first + STOP.ranges) && bytes < STOP.bytes;) bytes += ranges[end++]?.lengthBytes ?? 0
      const some = ranges.slice(first, end)
      if (await this.#hold(() => this.#clear(written.outside(some)))) first = end
    }
  }

  /** The zeros go to all copies as a write of the guest. The tap keeps their space on this disk, so they are written again below it. */
  async #clear(ranges: readonly DiskRange[]): Promise<void> {
    const qemu = this.#qemu
    for (const node of ranges.length > 0 ? [topNode(this.#index), diskNode(this.#index)] : []) {
      const id = `${GROUP}-${node}`
      await using _export = await exportDisk(qemu, { id, node, writable: true })
      using client = await openExport(qemu, id, this.#signal)
      if ((await qemu.qmp.status()) !== 'paused') return
      await client.write(ranges)
    }
  }
}

/** Takes the filter of a disk out again. Call this when the tap below it is gone. */
export async function removeTop(qmp: Qmp, index: number): Promise<void> {
  const device = await deviceAt(qmp, topNode(index))
  if (device !== undefined) await qmp.call('qom-set', { path: device, property: 'drive', value: diskNode(index) })
  await qmp.call('blockdev-del', { 'node-name': topNode(index) })
}

async function deviceAt(qmp: Qmp, node: string): Promise<string | undefined> {
  return (await qmp.query(Devices, 'query-block')).find(({ inserted }) => inserted?.['node-name'] === node)?.qdev
}
