import type { Socket } from 'node:net'
import { DwcpError, type PageSink } from '@dwcp/interface'
import { nbdSink } from '@dwcp/native-rdma/internal/pipe'
import type { MachineFiles } from '../../qemu/machine-files.js'
import { DISK_SOCKET, startServer } from '../../qemu/own-server.js'
import { diskNode, type QemuProcess } from '../../qemu/qemu-process.js'
import { type DiskRange, diskRefusal, NbdClient } from '../../qemu/stream/nbd-client.js'
import { PAGE_BYTES, type PagesChunk } from '../../qemu/stream/stream-format.js'
import { Hints } from '../reuse/hints.js'
import type { MessageOf } from '../reuse/messages.js'
import { areAscending, bytesIn, invalid } from '../reuse/protocol.js'
import type { FillReply } from '../reuse/replies.js'
import { FILL_BYTES, NO_SEED_IMAGE, type OpenSeedImage, openSeedImage, type Piece, type SeedImage } from '../reuse/seed-image.js'

interface ImportParts {
  readonly qemu: QemuProcess
  readonly files: MachineFiles
  /** The sizes of the disks that are sent. */
  readonly sizes: readonly number[]
  readonly seedImages: readonly (readonly SeedImage[])[]
  /** Ends all connections. */
  readonly signal: AbortSignal
}

/** qcow2 allocates space in clusters, so only whole clusters of zeros are worth telling apart. */
const CLUSTER_PAGES = 16
const ZERO_CLUSTER = Buffer.alloc(CLUSTER_PAGES * PAGE_BYTES)
/** Disks are flushed after this much, so that no single flush keeps the source waiting for long. */
const FLUSH_BYTES = 256 << 20

/** Writes arriving pages to the disks of a QEMU that waits for its guest. Thin disks stay thin. */
export class DiskImport {
  readonly #parts: ImportParts
  readonly #clients: readonly NbdClient[]
  /** The connections of a pipe's threads, by region. */
  readonly #piped = new Map<number, readonly Socket[]>()
  /** Flushes have connections of their own, so that no write waits for one. */
  readonly #flushers: readonly NbdClient[]
  #unflushedBytes = 0
  /** The last flush. It fails if an earlier one has. */
  #flushing: Promise<void> = Promise.resolve()

  /** The seed image of the disk that is being filled. Disks come one after the other. */
  #seedImage: { readonly disk: number; readonly open: OpenSeedImage | undefined } | undefined

  private constructor(parts: ImportParts, clients: readonly NbdClient[], flushers: readonly NbdClient[]) {
    this.#flushers = flushers
    this.#parts = parts
    this.#clients = clients
  }

  static async open(parts: ImportParts): Promise<DiskImport> {
    const { qemu, signal, sizes } = parts
    if (sizes.length > 0) await startServer(qemu)
    const clients: NbdClient[] = []
    const flushers: NbdClient[] = []
    for (const node of sizes.map((_, index) => diskNode(index))) {
      await qemu.qmp.call('block-export-add', { type: 'nbd', id: node, 'node-name': node, writable: true })
      for (const each of [clients, flushers]) each.push(await NbdClient.open(await qemu.connect(DISK_SOCKET, signal), node))
    }
    return new DiskImport(parts, clients, flushers)
  }

  /** Copies ranges from the disk's seed image. */
  async fill({ disk, ranges }: MessageOf<'fill'>): Promise<FillReply> {
    const { seedImages, files, signal } = this.#parts
    this.#requireInside(disk, ranges)
    if (bytesIn(ranges) > FILL_BYTES) throw invalid('it asks for too many blocks at once')
    if (this.#seedImage?.disk !== disk) {
      await this.#closeSeedImage()
      this.#seedImage = { disk, open: await openSeedImage(seedImages[disk] ?? [], signal) }
    }
    const write = async (pieces: readonly Piece[]): Promise<void> => {
      const recorded = pieces.map(({ bytes, offsetBytes }) => Hints.of(files, disk).recordBytes(offsetBytes, bytes))
      await Promise.all([this.#clientOf(disk + 1).write(pieces), ...recorded])
      await this.#count(bytesIn(pieces))
    }
    return (await this.#seedImage.open?.copy(ranges, write)) ?? NO_SEED_IMAGE
  }

  /** Closes what only the first pass is sure to need. QEMU would otherwise close the lanes of all disks within the pause. */
  async endFirstPass(): Promise<void> {
    for (const socket of [...this.#piped.values()].flat()) socket.destroy()
    this.#piped.clear()
    await this.#closeSeedImage()
  }

  async clear({ disk, ranges }: MessageOf<'zeros'>): Promise<void> {
    this.#requireInside(disk, ranges)
    for (const range of ranges) await this.#clientOf(disk + 1).clear(range)
    await this.#count(PAGE_BYTES)
  }

  async sink(region: number, { lengthBytes, threads }: { readonly lengthBytes: number; readonly threads: number }): Promise<PageSink> {
    this.#clientOf(region)
    const connect = (): Promise<Socket> => this.#parts.qemu.connect(DISK_SOCKET, this.#parts.signal)
    const sockets = this.#piped.get(region) ?? (await NbdClient.openForPipe(connect, diskNode(region - 1), threads))
    this.#piped.set(region, sockets)
    return nbdSink(sockets, lengthBytes, diskRefusal)
  }

  /** Writes the pages of a chunk, unless a pipe has placed them. */
  async write(chunk: PagesChunk): Promise<void> {
    if (chunk.placed === undefined) await this.#writeBytes(chunk)
    await Hints.of(this.#parts.files, chunk.region - 1).recordPages(chunk)
    await this.#count(chunk.pages.length * PAGE_BYTES)
  }

  async flush(): Promise<void> {
    const isDue = this.#unflushedBytes > 0
    this.#unflushedBytes = 0
    this.#flushing = this.#flushing.then(async () => {
      if (isDue) await Promise.all(this.#flushers.map((client) => client.flush()))
    })
    await this.#flushing
  }

  /** Flushes the disks, and leaves them to the guest. */
  async finish(): Promise<void> {
    await this.flush()
    if (this.#clients.length > 0) await this.#parts.qemu.qmp.call('nbd-server-stop')
  }

  #requireInside(disk: number, ranges: readonly DiskRange[]): void {
    if (!areAscending(ranges, this.#parts.sizes[disk] ?? -1)) throw invalid('its ranges are out of order, or lie outside of its disks')
  }

  async #closeSeedImage(): Promise<void> {
    await this.#seedImage?.open?.[Symbol.asyncDispose]()
    this.#seedImage = undefined
  }

  async #count(writtenBytes: number): Promise<void> {
    this.#unflushedBytes += writtenBytes
    if (this.#unflushedBytes < FLUSH_BYTES) return
    await this.#flushing
    // The next flush reports a failure.
    this.flush().catch(() => undefined)
  }

  #writeBytes({ bytes, pages, region }: PagesChunk): Promise<void> {
    const client = this.#clientOf(region)
    const isZeroCluster = (index: number): boolean => {
      const page = pages[index] ?? 1
      if (page % CLUSTER_PAGES !== 0 || pages[index + CLUSTER_PAGES - 1] !== page + CLUSTER_PAGES - 1) return false
      return ZERO_CLUSTER.equals(bytes.subarray(index * PAGE_BYTES, (index + CLUSTER_PAGES) * PAGE_BYTES))
    }
    const ranges: (DiskRange & { readonly bytes?: Uint8Array })[] = []
    for (let first = 0, end = 0; first < pages.length; first = end) {
      const page = pages[first] ?? 0
      const isZeros = isZeroCluster(first)
      do end += isZeros ? CLUSTER_PAGES : 1
      while (pages[end] === page + end - first && isZeroCluster(end) === isZeros)
      const range = { offsetBytes: page * PAGE_BYTES, lengthBytes: (end - first) * PAGE_BYTES }
      ranges.push(isZeros ? range : { ...range, bytes: bytes.subarray(first * PAGE_BYTES, end * PAGE_BYTES) })
    }
    return client.write(ranges)
  }

  #clientOf(region: number): NbdClient {
    const client = this.#clients[region - 1]
    if (client === undefined) throw new DwcpError('ERR_MIGRATION_STATE_INVALID', `the machine has no region ${region}`)
    return client
  }
}
