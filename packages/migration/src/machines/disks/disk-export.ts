import type { Socket } from 'node:net'
import type { Digest, PagePipe } from '@dwcp/interface'
import { nbdSource } from '@dwcp/native-rdma/pipe'
import { pipeAll } from '../../engine/pages/pipe-all.js'
import type { MachineDefinition } from '../definition.js'
import { exportDisk, openExport, openExportForPipe } from '../own-server.js'
import type { QemuProcess } from '../qemu-process.js'
import { type DiskRange, diskRefusal, type NbdClient } from '../stream/nbd-client.js'
import { PAGE_BYTES, type PagesChunk } from '../stream/stream-format.js'
import { addBitmap, BITMAP, type DiskStatus, readDisks } from './disk-bitmaps.js'

/** Which parts of a disk a pass sends: those whose flags in a context of NBD pass a test. */
interface Selection {
  readonly context: string
  readonly isSent: (flags: number) => boolean
}

const WITH_DATA: Selection = { context: 'base:allocation', isSent: (flags) => (flags & 2) === 0 }
const ABOVE_BASE: Selection = { context: 'qemu:allocation-depth', isSent: (depth) => depth === 1 }
const WRITTEN: Selection = { context: `qemu:dirty-bitmap:${BITMAP.pass}`, isSent: (flags) => (flags & 1) !== 0 }

const CHUNK_BYTES = 1 << 20
/** A pipe is given so many pages at a time, which is as many as one of its runs can take. */
const PIPED_PAGES = 1 << 16

/**
 * Reads the disks of a running guest in passes, each with what was written since the one before began. It reads through QEMU's NBD server
 * only as fast as the link carries, so the guest never waits for the link and no disk is held in memory.
 */
export class DiskExport {
  readonly #qemu: QemuProcess
  readonly #definition: MachineDefinition
  readonly #signal: AbortSignal
  readonly #pipe: PagePipe | undefined
  /** The engine encodes one while the other is read. */
  #buffers: readonly [Buffer, Buffer] = [Buffer.allocUnsafeSlow(CHUNK_BYTES), Buffer.allocUnsafeSlow(CHUNK_BYTES)]

  constructor(qemu: QemuProcess, definition: MachineDefinition, signal: AbortSignal, pipe?: PagePipe) {
    this.#pipe = pipe
    this.#qemu = qemu
    this.#definition = definition
    this.#signal = signal
  }

  /** Yields all that the target lacks: what was written since its state, or else what the disks have beyond their bases. */
  async *firstPass(since: Digest | undefined): AsyncGenerator<PagesChunk, void, undefined> {
    await addBitmap(this.#qemu.qmp, this.#definition, BITMAP.live)
    await addBitmap(this.#qemu.qmp, this.#definition, BITMAP.pass, true)
    yield* this.#pass(since)
  }

  nextPass(): AsyncGenerator<PagesChunk, void, undefined> {
    return this.#pass(BITMAP.live)
  }

  /** How many bytes the next pass would send now. */
  async writtenBytes(): Promise<number> {
    const disks = await readDisks(this.#qemu.qmp, this.#definition)
    return disks.reduce((sum, { writtenBytes }) => sum + (writtenBytes.get(BITMAP.live) ?? 0), 0)
  }

  async *#pass(bitmap: string | undefined): AsyncGenerator<PagesChunk, void, undefined> {
    const { qmp } = this.#qemu
    for (const [index, disk] of (await readDisks(qmp, this.#definition)).entries()) {
      if (bitmap !== undefined && disk.writtenBytes.get(bitmap) === 0) continue
      const { node } = disk
      const clear = (name: string): object => ({ type: 'block-dirty-bitmap-clear', data: { node, name } })
      const merge = { type: 'block-dirty-bitmap-merge', data: { node, target: BITMAP.pass, bitmaps: [bitmap] } }
      const shown = bitmap === undefined ? { 'allocation-depth': true } : { bitmaps: [BITMAP.pass] }
      // A write marks the bitmaps when it is complete. So each one is either read by this pass, or marked for the next.
      if (bitmap !== undefined) await qmp.call('transaction', { actions: [clear(BITMAP.pass), merge, clear(BITMAP.live)] })
      await using _export = await exportDisk(this.#qemu, { id: node, node, ...shown })
      yield* this.#read(index + 1, disk, bitmap !== undefined ? WRITTEN : disk.base === undefined ? WITH_DATA : ABOVE_BASE)
    }
  }

  async *#read(region: number, { node, sizeBytes }: DiskStatus, selection: Selection): AsyncGenerator<PagesChunk, void, undefined> {
    using client = await openExport(this.#qemu, node, this.#signal, selection.context)
    const pipe = this.#pipe
    let sockets: readonly Socket[] | undefined
    try {
      for await (const pages of selectPages(client, sizeBytes, selection, pipe ? PIPED_PAGES : CHUNK_BYTES / PAGE_BYTES)) {
        if (pipe === undefined) yield await this.#readChunk(client, region, pages)
        else {
          sockets ??= await openExportForPipe(this.#qemu, node, this.#signal, pipe.threads)
          yield* pipeAll(pipe, region, nbdSource(sockets, diskRefusal), pages)
        }
      }
    } finally {
      for (const socket of sockets ?? []) socket.destroy()
    }
  }

  async #readChunk(client: NbdClient, region: number, pages: Uint32Array): Promise<PagesChunk> {
    const ranges: DiskRange[] = []
    for (let first = 0, end = 1; first < pages.length; first = end++) {
      const page = pages[first] ?? 0
      while (pages[end] === page + end - first) end++
      ranges.push({ offsetBytes: page * PAGE_BYTES, lengthBytes: (end - first) * PAGE_BYTES })
    }
    const [buffer, other] = this.#buffers
    this.#buffers = [other, buffer]
    await client.read(ranges, buffer)
    return { kind: 'pages', region, pages, bytes: buffer.subarray(0, pages.length * PAGE_BYTES) }
  }
}

/** Yields the numbers of the pages that a pass sends, ascending and up to `most` at a time. */
async function* selectPages(client: NbdClient, sizeBytes: number, selection: Selection, most: number): AsyncGenerator<Uint32Array> {
  let pages = new Uint32Array(most)
  let count = 0
  let nextPage = 0
  for (let describedBytes = 0; describedBytes < sizeBytes; ) {
    const asked = { offsetBytes: describedBytes, lengthBytes: sizeBytes - describedBytes }
    for (const { flags, lengthBytes, offsetBytes } of await client.extents(asked, selection === WRITTEN)) {
      describedBytes = Math.min(sizeBytes, offsetBytes + lengthBytes)
      if (!selection.isSent(flags)) continue
      const endPage = Math.ceil(describedBytes / PAGE_BYTES)
      for (nextPage = Math.max(nextPage, Math.floor(offsetBytes / PAGE_BYTES)); nextPage < endPage; ) {
        pages[count++] = nextPage++
        if (count < most) continue
        yield pages
        pages = new Uint32Array(most)
        count = 0
      }
    }
  }
  if (count > 0) yield pages.subarray(0, count)
}
