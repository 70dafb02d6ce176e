import type { Socket } from 'node:net'
import { SerialQueue } from '@dwcp/base'
import { DwcpError, type PageSink } from '@dwcp/interface'
import { nbdSink } from '@dwcp/native-rdma/pipe'
import type { MachineDefinition } from '../definition.js'
import { DISK_SOCKET } from '../own-server.js'
import { diskNode, type QemuProcess } from '../qemu-process.js'
import { type DiskRange, diskRefusal, NbdClient } from '../stream/nbd-client.js'
import { PAGE_BYTES, type PagesChunk } from '../stream/stream-format.js'

/** qcow2 takes room in clusters, so only whole clusters of zeros are worth telling apart. */
const CLUSTER_PAGES = 16
const ZERO_CLUSTER = Buffer.alloc(CLUSTER_PAGES * PAGE_BYTES)
/** Disks are flushed after this much, so that no single flush keeps the source waiting for long. */
const FLUSH_BYTES = 256 << 20

/** Writes arriving pages to the disks of a QEMU that waits for its guest. Thin disks stay thin. */
export class DiskImport {
  readonly #qemu: QemuProcess
  readonly #connect: () => Promise<Socket>
  readonly #clients: readonly NbdClient[]
  /** The connections of a pipe's threads, by region. */
  readonly #piped = new Map<number, readonly Socket[]>()
  /** A flush after a round may be asked for while a chunk is written. */
  readonly #turns = new SerialQueue()
  #unflushedBytes = 0
  /** The last flush, which may go on while a pipe writes further pages. It fails if an earlier one has. */
  #flushing: Promise<void> | undefined

  private constructor(qemu: QemuProcess, connect: () => Promise<Socket>, clients: readonly NbdClient[]) {
    this.#connect = connect
    this.#qemu = qemu
    this.#clients = clients
  }

  /** The connections end with `signal`. */
  static async open(qemu: QemuProcess, { disks }: MachineDefinition, signal: AbortSignal): Promise<DiskImport> {
    if (disks.length > 0) await qemu.qmp.call('nbd-server-start', { addr: { type: 'unix', data: { path: qemu.pathOf(DISK_SOCKET) } } })
    const connect = (): Promise<Socket> => qemu.connect(DISK_SOCKET, signal)
    const clients: NbdClient[] = []
    for (const node of disks.map((_, index) => diskNode(index))) {
      await qemu.qmp.call('block-export-add', { type: 'nbd', id: node, 'node-name': node, writable: true })
      clients.push(await NbdClient.open(await connect(), node))
    }
    return new DiskImport(qemu, connect, clients)
  }

  async sink(region: number, { lengthBytes, threads }: { readonly lengthBytes: number; readonly threads: number }): Promise<PageSink> {
    this.#clientOf(region)
    const sockets = this.#piped.get(region) ?? (await NbdClient.openForPipe(this.#connect, diskNode(region - 1), threads))
    this.#piped.set(region, sockets)
    return nbdSink(sockets, lengthBytes, diskRefusal)
  }

  /** Writes the pages of a chunk, unless a pipe has placed them. */
  async write(chunk: PagesChunk): Promise<void> {
    if (chunk.placed === undefined) await this.#writeBytes(chunk)
    this.#unflushedBytes += chunk.pages.length * PAGE_BYTES
    if (this.#unflushedBytes < FLUSH_BYTES) return
    await this.#flushing
    // The next flush reports a failure.
    this.flush().catch(() => undefined)
  }

  async flush(): Promise<void> {
    const former = this.#flushing
    const isDue = this.#unflushedBytes > 0
    this.#unflushedBytes = 0
    this.#flushing = this.#turns.run(async () => {
      await former
      if (isDue) await Promise.all(this.#clients.map((client) => client.flush()))
    })
    await this.#flushing
  }

  /** Flushes the disks, and leaves them to the guest. */
  async finish(): Promise<void> {
    await this.flush()
    if (this.#clients.length > 0) await this.#qemu.qmp.call('nbd-server-stop')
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
    return this.#turns.run(() => client.write(ranges))
  }

  #clientOf(region: number): NbdClient {
    const client = this.#clients[region - 1]
    if (client === undefined) throw new DwcpError('ERR_MIGRATION_STATE_INVALID', `the machine has no region ${region}`)
    return client
  }
}
