import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'
import { openRdma, type RdmaEndpoint, type RdmaPeer, type RdmaRegion } from '@dwcp/native-rdma/rdma'

export type Way = 'tcp;ofi_rxm' | 'shm' | 'net' | 'onread' | 'unix'

export interface Work {
  readonly kind: 'stream' | 'scatter' | 'ping' | 'notify'
  readonly memoryBytes: number
  /** The writes of one run. Together they cover the memory a whole number of times. */
  readonly count: number
  readonly countsCallbacks?: boolean
}

/** What one end tells the other. */
export interface Meeting {
  readonly address: string
  readonly remote: string
}

export interface End {
  readonly meeting: Meeting
  /** What the source sends, or what has arrived last at the target. */
  memory(): Uint8Array
  meet(other: Meeting): Promise<void>
  /** Only the source runs. It resolves when the target has everything. */
  run(): Promise<void>
  close(): Promise<void>
}

const HOST = '127.0.0.1'
const WRITE_BYTES = 2 ** 20
const PAGE_BYTES = 4096
const PAGES_PER_BATCH = 1024
/** It is odd, so its multiples visit each page of a memory whose length is a power of two. */
const PAGE_STRIDE = 40_503

export async function rdmaEnd(provider: string, work: Work, isSource: boolean): Promise<End> {
  const endpoint = await openRdma({ provider, host: HOST })
  const region = endpoint.allocate(work.memoryBytes, { remote: 'write' })
  let run = (): Promise<void> => Promise.reject(new Error('the ends have not met'))
  return {
    meeting: { address: endpoint.address, remote: region.remote },
    memory: () => region.bytes,
    async meet({ address, remote }) {
      const peer = await endpoint.connect(address)
      run = () => (work.kind === 'notify' ? notifyAll(endpoint, peer, region, work) : writeAll(peer, region, remote, work))
      // The echo ends with an error when the endpoint is closed.
      if (!isSource && work.kind === 'notify') echo(endpoint, peer, region).catch(() => {})
    },
    run: () => run(),
    close: () => endpoint.close(),
  }
}

const viewOf = (bytes: Uint8Array): Buffer => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)

async function writeAll(peer: RdmaPeer, region: RdmaRegion, remote: string, { kind, memoryBytes, count }: Work): Promise<void> {
  const memory = viewOf(region.bytes)
  const lanes = kind === 'stream' ? memoryBytes / WRITE_BYTES : kind === 'scatter' ? 2 : 1
  const writesPerStep = kind === 'scatter' ? PAGES_PER_BATCH : 1
  const step = (number: number): Promise<void> => {
    if (kind === 'scatter') {
      const pieces = Array.from({ length: PAGES_PER_BATCH }, (_, at) => {
        const offset = (((number * PAGES_PER_BATCH + at) * PAGE_STRIDE) % (memoryBytes / PAGE_BYTES)) * PAGE_BYTES
        return { offset, remoteOffset: offset, length: PAGE_BYTES }
      })
      return peer.batch(region, remote, pieces)
    }
    const offset = (number % lanes) * WRITE_BYTES
    memory.writeUInt32LE(number, offset)
    return peer.write(region, offset, remote, offset, memoryBytes / lanes)
  }
  const lane = async (first: number): Promise<void> => {
    for (let number = first; number < count / writesPerStep; number += lanes) await step(number)
  }
  await Promise.all(Array.from({ length: lanes }, (_, first) => lane(first)))
}

async function notifyAll(endpoint: RdmaEndpoint, peer: RdmaPeer, region: RdmaRegion, { count }: Work): Promise<void> {
  for (let number = 0; number < count; number += 1) {
    await peer.notify(number)
    const [answer] = await endpoint.receive()
    if (answer !== number) throw new Error(`${number} was answered with ${answer}`)
  }
  viewOf(region.bytes).writeDoubleLE(count - 1)
}

async function echo(endpoint: RdmaEndpoint, peer: RdmaPeer, region: RdmaRegion): Promise<void> {
  const memory = viewOf(region.bytes)
  // The loop runs until the endpoint is closed.
  for (;;) {
    for (const value of await endpoint.receive()) {
      memory.writeDoubleLE(value)
      await peer.notify(value)
    }
  }
}

/** The source listens, because only a socket that connects can have `onread`. */
export async function socketSource(way: Way, { kind, memoryBytes, count }: Work): Promise<End> {
  const memory = Buffer.alloc(memoryBytes)
  const server = createServer({ noDelay: true }).listen(way === 'unix' ? { path: `\0dwcp-${randomUUID()}` } : { host: HOST, port: 0 })
  const accepted = new Promise<Socket>((resolve) => server.once('connection', resolve))
  await once(server, 'listening')
  const bound = server.address()
  const stream = async (socket: Socket): Promise<void> => {
    const answered = once(socket, 'data')
    const lanes = memoryBytes / WRITE_BYTES
    const lane = async (first: number): Promise<void> => {
      const part = memory.subarray(first * WRITE_BYTES, (first + 1) * WRITE_BYTES)
      for (let number = first; number < count; number += lanes) {
        part.writeUInt32LE(number)
        await new Promise((resolve) => socket.write(part, resolve))
      }
    }
    await Promise.all([answered, ...Array.from({ length: lanes }, (_, first) => lane(first))])
  }
  const ping = (socket: Socket): Promise<void> =>
    new Promise((resolve, reject) => {
      let number = 0
      const onAnswer = (answer: Buffer): void => {
        if (!answer.equals(memory)) return reject(new Error(`${number} has a wrong answer`))
        if (++number === count) return resolve(void socket.off('data', onAnswer))
        memory.writeUInt32LE(number)
        socket.write(memory)
      }
      socket.on('data', onAnswer).write(memory)
    })
  return {
    meeting: { address: typeof bound === 'string' ? bound : String(bound?.port), remote: '' },
    memory: () => memory,
    meet: async () => void (await accepted),
    run: async () => (kind === 'ping' ? ping : stream)(await accepted),
    close: async () => void server.close(),
  }
}

export function socketTarget(way: Way, { kind, memoryBytes, count }: Work): End {
  const memory = Buffer.alloc(memoryBytes)
  const runBytes = count * WRITE_BYTES
  let chunks: Buffer[] = []
  let arrived = 0
  return {
    meeting: { address: '', remote: '' },
    memory: () => (way === 'onread' ? memory : Buffer.concat(chunks).subarray(-memoryBytes)),
    async meet({ address }) {
      const onArrived = (bytes: number): boolean => {
        arrived = (arrived + bytes) % runBytes
        if (arrived === 0) socket.write('.')
        return true
      }
      const onread = { buffer: () => memory.subarray(arrived % memoryBytes), callback: onArrived }
      const socket: Socket =
        way === 'unix'
          ? connect(address)
          : connect({ host: HOST, port: Number(address), noDelay: true, ...(way === 'onread' && { onread }) })
      socket.on('data', (chunk: Buffer) => {
        if (kind === 'ping') {
          chunks = [chunk]
          socket.write(chunk)
          return
        }
        if (arrived === 0) chunks = []
        if (arrived + chunk.length > runBytes - memoryBytes) chunks.push(chunk)
        onArrived(chunk.length)
      })
      await once(socket, 'connect')
    },
    run: () => Promise.reject(new Error('a target does not run')),
    close: async () => {},
  }
}
