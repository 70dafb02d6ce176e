import { pipeAll } from '@dwcp/base/moves'
import type { Digest, ExportControl, ExportTarget, PagePipe, StateChunk } from '@dwcp/interface'
import { nbdSource } from '@dwcp/native-rdma/internal/pipe'
import { type ChangedDisk, openChangedDisks } from '../../disks/changed-ranges.js'
import { addBitmap, BITMAP, readDisks } from '../../disks/disk-bitmaps.js'
import type { MachineDefinition } from '../../qemu/definition.js'
import type { MachineFiles } from '../../qemu/machine-files.js'
import type { QemuProcess } from '../../qemu/qemu-process.js'
import { type DiskRange, diskRefusal, type NbdClient } from '../../qemu/stream/nbd-client.js'
import { PAGE_BYTES, type PagesChunk } from '../../qemu/stream/stream-format.js'
import { Hints } from '../reuse/hints.js'
import { encodeMessage } from '../reuse/messages.js'
import { EXTENSION, type Reused, targetWith } from '../reuse/protocol.js'
import { FILL_BYTES, lackingOf, piecesOf } from '../reuse/seed-image.js'

interface DiskParts {
  readonly qemu: QemuProcess
  readonly files: MachineFiles
  /** The definition, with only the disks that are sent. */
  readonly definition: MachineDefinition
  /** The counts of what the target turns out to have, which the export adds to. */
  readonly reused: Reused
  readonly signal: AbortSignal
}

type Chunks = AsyncGenerator<StateChunk, void, undefined>
type Send = (ranges: AsyncIterable<DiskRange> | readonly DiskRange[]) => AsyncGenerator<PagesChunk>

const CHUNK_BYTES = 1 << 20
/** Disks with so few changes are read side by side, and without a pipe, whose run needs a connection for each lane on both nodes. */
const SMALL_BYTES = 256 << 10
const ZEROS_AT_ONCE = 4096
/** A pipe is given so many pages at a time, which is as many as one of its runs can take. */
const PIPED_PAGES = 1 << 16

/**
 * Reads the disks of a running guest in passes, each with what was written since the one before began. It reads through QEMU's NBD server
 * only as fast as the link carries, so the guest never waits for the link and no disk is held in memory.
 */
export class DiskExport {
  readonly #parts: DiskParts
  readonly #pipe: PagePipe | undefined
  /** The target's replies. It is undefined if the target lacks the extension `notes`. */
  readonly #target: ExportTarget | undefined
  /** The engine encodes one buffer while the other is filled. */
  #buffers: readonly [Buffer, Buffer] = [Buffer.allocUnsafeSlow(CHUNK_BYTES), Buffer.allocUnsafeSlow(CHUNK_BYTES)]

  constructor(parts: DiskParts, control: ExportControl) {
    this.#parts = parts
    this.#pipe = control.pipe
    this.#target = targetWith(control, EXTENSION.notes)
  }

  /** Yields all that the target lacks: what was written since its state, or else what the disks have beyond their bases. */
  async *firstPass(since: Digest | undefined): Chunks {
    await addBitmap(this.#parts.qemu.qmp, this.#parts.definition, BITMAP.live)
    yield* this.#pass(since)
  }

  nextPass(): Chunks {
    return this.#pass(BITMAP.live)
  }

  /** The guest stands still, so nothing has to record its writes any longer. */
  lastPass(): Chunks {
    return this.#pass(BITMAP.live, BITMAP.live)
  }

  /** How many bytes the next pass would send now. */
  async writtenBytes(): Promise<number> {
    const disks = await readDisks(this.#parts.qemu.qmp, this.#parts.definition)
    return disks.reduce((sum, { writtenBytes }) => sum + (writtenBytes.get(BITMAP.live) ?? 0), 0)
  }

  async *#pass(since: string | undefined, name: string = BITMAP.pass): Chunks {
    const { definition, qemu, signal } = this.#parts
    const all = await readDisks(qemu.qmp, definition)
    const disks = all.filter(({ writtenBytes }) => since === undefined || writtenBytes.get(since) !== 0)
    await using opened = await openChangedDisks(qemu, disks, { since, name, cleared: BITMAP.live, signal })
    const isSmall = ({ disk }: ChangedDisk): boolean => since !== undefined && (disk.writtenBytes.get(since) ?? 0) <= SMALL_BYTES
    const readAtOnce = async (changed: ChangedDisk): Promise<readonly StateChunk[]> => {
      const chunks: StateChunk[] = []
      for await (const chunk of this.#read(all.indexOf(changed.disk), changed, 'small')) chunks.push(chunk)
      return chunks
    }
    yield* (await Promise.all(opened.filter(isSmall).map(readAtOnce))).flat()
    for (const changed of opened)
      if (!isSmall(changed)) yield* this.#read(all.indexOf(changed.disk), changed, since === undefined ? 'whole' : 'large')
  }

  /** @param part - How much of the disk has changed. The chunks of a small part stay valid. */
  async *#read(disk: number, changed: ChangedDisk, part: 'small' | 'large' | 'whole'): Chunks {
    const pipe = part === 'small' ? undefined : this.#pipe
    const { client } = changed
    const zeros: DiskRange[] = []
    const takesZeros = this.#target !== undefined
    async function* chosen(): AsyncGenerator<DiskRange> {
      for await (const range of changed.ranges()) {
        if (range.isZero && takesZeros) zeros.push(range)
        else yield range
      }
    }
    const send = async function* (this: DiskExport, ranges: AsyncIterable<DiskRange> | readonly DiskRange[]): AsyncGenerator<PagesChunk> {
      for await (const pages of pagesOf(ranges, pipe ? PIPED_PAGES : CHUNK_BYTES / PAGE_BYTES)) {
        if (pipe !== undefined) yield* pipeAll(pipe, disk + 1, nbdSource(await changed.sockets(pipe.threads), diskRefusal), pages)
        else {
          const lengthBytes = pages.length * PAGE_BYTES
          const bytes = part === 'small' ? Buffer.allocUnsafeSlow(lengthBytes) : this.#nextBuffer().subarray(0, lengthBytes)
          await client.read(rangesOf(pages), bytes)
          yield { kind: 'pages', region: disk + 1, pages, bytes }
        }
      }
    }.bind(this)
    for await (const chunk of part === 'whole' ? this.#lacking(disk, client, chosen(), send) : send(chosen())) {
      if (chunk.kind === 'pages') await Hints.of(this.#parts.files, disk).recordPages(chunk)
      yield chunk
      if (zeros.length >= ZEROS_AT_ONCE) yield encodeMessage({ type: 'zeros', disk, ranges: zeros.splice(0) })
    }
    if (zeros.length > 0) yield encodeMessage({ type: 'zeros', disk, ranges: zeros })
  }

  /**
   * Has the target copy from its seed image, and sends the blocks that differ. The target copies each part while the one before is compared
   * here.
   */
  async *#lacking(disk: number, client: NbdClient, all: AsyncGenerator<DiskRange>, send: Send): Chunks {
    const { files, reused } = this.#parts
    const target = this.#target
    if (target === undefined) return yield* send(all)
    const read = async (ranges: readonly DiskRange[], buffer: Buffer): Promise<void> => {
      await client.read(ranges, buffer)
      for (const { bytes, offsetBytes } of piecesOf(ranges, buffer)) await Hints.of(files, disk).recordBytes(offsetBytes, bytes)
    }
    let hasMore = true
    const compared = async (ranges: readonly DiskRange[]): Promise<readonly DiskRange[]> => {
      const { lacking, origin, sameBytes } = await lackingOf(ranges, await target.reply(), read)
      if (origin === undefined) hasMore = false
      else reused[origin] += sameBytes
      return lacking
    }
    let asked: readonly DiskRange[] | undefined
    for await (const pages of pagesOf(all, FILL_BYTES / PAGE_BYTES)) {
      const previous = asked
      const ranges = rangesOf(pages)
      const asks = hasMore
      asked = asks ? ranges : undefined
      if (asks) yield encodeMessage({ type: 'fill', disk, ranges })
      if (previous) yield* send(await compared(previous))
      if (!asks) yield* send(ranges)
    }
    if (asked) yield* send(await compared(asked))
  }

  #nextBuffer(): Buffer {
    const [buffer, other] = this.#buffers
    this.#buffers = [other, buffer]
    return buffer
  }
}

function rangesOf(pages: Uint32Array): readonly DiskRange[] {
  const ranges: DiskRange[] = []
  for (let first = 0, end = 1; first < pages.length; first = end++) {
    const page = pages[first] ?? 0
    while (pages[end] === page + end - first) end++
    ranges.push({ offsetBytes: page * PAGE_BYTES, lengthBytes: (end - first) * PAGE_BYTES })
  }
  return ranges
}

/** Yields the numbers of the pages that ascending ranges touch, up to `most` at a time. */
async function* pagesOf(ranges: AsyncIterable<DiskRange> | readonly DiskRange[], most: number): AsyncGenerator<Uint32Array> {
  let pages = new Uint32Array(most)
  let count = 0
  let nextPage = 0
  for await (const { lengthBytes, offsetBytes } of ranges) {
    const endPage = Math.ceil((offsetBytes + lengthBytes) / PAGE_BYTES)
    for (nextPage = Math.max(nextPage, Math.floor(offsetBytes / PAGE_BYTES)); nextPage < endPage;) {
      pages[count++] = nextPage++
      if (count < most) continue
      yield pages
      pages = new Uint32Array(most)
      count = 0
    }
  }
  if (count > 0) yield pages.subarray(0, count)
}
