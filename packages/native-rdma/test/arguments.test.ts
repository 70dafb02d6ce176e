import { once } from 'node:events'
import { closeSync, mkdtempSync, openSync, rmSync } from 'node:fs'
import { type AddressInfo, connect, createServer, Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { inspect } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import * as n from '../src/internal.ts'
import { loadPageImages } from '../src/internal-codec.ts'
import * as pipes from '../src/internal-pipe.ts'
import { prepareSharedMemory, sharedMemoryBackend } from '../src/internal-stream.ts'
import { changedPages, copyPages, lendMemory } from '../src/memory.ts'

/** A function and right arguments for it. */
type Call = readonly [run: (...values: never[]) => unknown, ...values: unknown[]]

/** The wrong values in the place of a right one. An object is also tried with each of its fields wrong. */
function wrongFor(right: unknown, name: string): unknown[] {
  if (typeof right === 'number')
    return ['1', {}, NaN, -Infinity, ...(name === 'position' ? [] : [-(2 ** 40)]), ...(MAY_BE_HUGE.test(name) ? [] : [1e300, Infinity])]
  if (typeof right === 'string') return [7, {}]
  if (typeof right === 'boolean') return ['no']
  if (Array.isArray(right)) return ['text', 7, [7]]
  if (Object.getPrototypeOf(right) !== Object.prototype) return ['text', 7, [1]]
  const fields = Object.entries(right as object)
  return ['text', 7, ...fields.flatMap(([key, value]) => wrongFor(value, key).map((wrong) => ({ ...(right as object), [key]: wrong })))]
}
const MAY_BE_HUGE = /(setMaxPacingRate|setNotSentLowWater) 1/

/** Tries each argument with wrong values. 0 may be right, but must not end the process. @returns what was not refused clearly. */
async function unclearOf(calls: Readonly<Record<string, Call>>): Promise<string[]> {
  const unclear: string[] = []
  for (const [name, [run, ...right]] of Object.entries(calls)) {
    const outcome = async (values: unknown[]): Promise<unknown> => run(...(values as never[]))
    await outcome(right)
    for (const [index, value] of right.entries()) {
      if (typeof value === 'number' && index > 0) await outcome(right.with(index, 0)).catch(() => undefined)
      for (const wrong of wrongFor(value, `${name} ${index}`)) {
        const said = await outcome(right.with(index, wrong)).then(() => 'accepted', String)
        if (!/^(Type|Range)Error: .*\b(must|give)\b/.test(said) || said.includes('The "'))
          unclear.push(`${name} ${index} ${inspect(wrong, { breakLength: Infinity, maxArrayLength: 0, depth: 0 })}: ${said}`)
      }
    }
  }
  return unclear
}

const { signal } = new AbortController()
const bytes = Uint8Array.from({ length: 4096 }, (_, at) => (at * at) >> 3)

test('the functions on bytes refuse wrong types, and negative, huge and infinite numbers', async () => {
  const hash = await n.loadHash()
  const blake3 = await n.loadBlake3()
  const streams = await n.deltaMatch(bytes, bytes)
  const jsHash = await n.loadHash({ backend: 'js' })
  const jsBlake3 = await n.loadBlake3({ backend: 'js' })
  const { literalLengths, copyLengths, shifts } = streams
  const lengthBytes = 4096
  const pageBytes = 4096
  const maxBytes = 4096
  const samples = Array.from({ length: 100 }, (_, at) => Buffer.from(`{"name":"sample ${at}","size":${at * 7919},"kind":"ordinary"}`))
  const memory = new WebAssembly.Memory({ initial: 1 })
  const calls: Record<string, Call> = {
    allocateBytes: [n.allocateBytes, 1],
    applyPageDelta: [n.applyPageDelta, await n.encodePageDelta(bytes, bytes, { pageBytes }), bytes.slice(), { pageBytes, count: 1 }],
    cutChunks: [n.cutChunks, bytes, { leastBytes: 256, averageBytes: 1024, mostBytes: 4096, digest: 'blake3', isLast: true, signal }],
    deltaApply: [n.deltaApply, streams, bytes, { lengthBytes, position: 0, signal }],
    deltaMatch: [n.deltaMatch, bytes, bytes, { position: 0, effort: 'fast', signal }],
    deltaReference: [n.deltaReference, { literalLengths, copyLengths, shifts }, bytes, { lengthBytes, literalBytes: 0, position: 0 }],
    encodePageDelta: [n.encodePageDelta, bytes, bytes, { pageBytes, level: 1 }],
    loadBlake3: [n.loadBlake3, { backend: 'js' }],
    loadHash: [n.loadHash, { backend: 'js' }],
    lz4Compress: [n.lz4Compress, bytes, { prefix: bytes }],
    lz4Decompress: [n.lz4Decompress, await n.lz4Compress(bytes), { lengthBytes, prefix: bytes }],
    scanPages: [n.scanPages, bytes, bytes, pageBytes],
    streamSecrets: [n.streamSecrets, { shared: bytes.subarray(0, 32), serial: 1, isCaller: true }],
    tagPages: [n.tagPages, bytes, pageBytes],
    trackDirtyPages: [
      (...values) => Reflect.apply(n.trackDirtyPages, undefined, values).close(),
      () => memory.buffer,
      { pageBytes, backend: 'compare' },
    ],
  }
  for (const [kind, one, other] of [
    ['native', hash, blake3],
    ['js', jsHash, jsBlake3],
  ] as const) {
    calls[`${kind} xxh3_128`] = [(x) => one.xxh3_128(x), bytes]
    calls[`${kind} xxh3_128Async`] = [(x) => one.xxh3_128Async(x), bytes]
    calls[`${kind} hashPages`] = [(x, y) => one.hashPages(x, y), bytes, pageBytes]
    calls[`${kind} update`] = [(x) => one.stream().update(x), bytes]
    calls[`${kind} digest`] = [(x) => other.digest(x), bytes]
    calls[`${kind} update of BLAKE3`] = [(x, y) => other.stream().update(x, y), bytes, { signal }]
  }
  if (n.dictionaryBackend().canTrain) {
    const dictionary = await n.zstdTrain(samples, { dictionaryBytes: 1024 })
    Object.assign(calls, {
      zstdCompress: [n.zstdCompress, bytes, { level: 1, prefix: bytes, tableLogMax: 16, signal }],
      zstdCompressWith: [n.zstdCompressWith, bytes, dictionary, { level: 1 }],
      zstdDecompress: [n.zstdDecompress, await n.zstdCompress(bytes), { maxBytes, prefix: bytes }],
      zstdDecompressWith: [n.zstdDecompressWith, await n.zstdCompressWith(bytes, dictionary), dictionary, { maxBytes }],
      zstdTrain: [n.zstdTrain, samples, { dictionaryBytes: 1024 }],
    })
  }
  expect(await unclearOf(calls)).toEqual([])
})

test('the functions on sockets and files refuse them too', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'dwcp-arguments-'))
  const file = openSync(join(directory, 'file'), 'w')
  const sockets: Socket[] = []
  const server = createServer((accepted) => sockets.push(accepted.on('error', () => undefined).resume())).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const dial = async (): Promise<Socket> => {
    const socket = connect((server.address() as AddressInfo).port, '127.0.0.1').on('error', () => undefined)
    sockets.push(socket)
    await once(socket, 'connect')
    return socket
  }
  const socket = await dial()
  const writer = n.openSyncWriter()
  const options = { bodyBytesMax: new Map([[1, 4096]]), sendQueueBytes: 1 << 20, receiveQueueBytes: 1 << 20, rekeyBytes: 1 << 20 }
  const stream = await n.openFrameStream(await dial(), options)
  onTestFinished(() => {
    stream.destroy()
    for (const one of sockets) one.destroy()
    server.close()
    writer?.close()
    closeSync(file)
    rmSync(directory, { recursive: true })
  })
  const fd = n.descriptorOf(socket) ?? 0
  const secret = bytes.subarray(0, 32)
  const secrets = n.streamSecrets({ shared: secret, serial: 1, isCaller: true })
  const calls: Record<string, Call> = {
    descriptorOf: [n.descriptorOf, socket],
    getCongestionControl: [n.getCongestionControl, fd],
    setCongestionControl: [n.setCongestionControl, fd, 'reno'],
    setMaxPacingRate: [n.setMaxPacingRate, fd, 1e6],
    setNotSentLowWater: [n.setNotSentLowWater, fd, 4096],
    tcpInfo: [n.tcpInfo, fd],
    lockDirectory: [async (x, y) => (await n.lockDirectory(x, y))[Symbol.asyncDispose](), directory, 'ERR_LOCKED'],
    'openFrameStream socket': [async (x) => (await n.openFrameStream(x, options)).destroy(), await dial()],
    openFrameStream: [
      async (x) => (await n.openFrameStream(await dial(), x)).destroy(),
      { ...options, secrets: { ...secrets }, received: new Uint8Array(0), backend: 'js' },
    ],
    'write of a frame': [(x) => stream.write(x), { type: 1, id: 1, sequence: 1, ack: 1, body: bytes, digest: bytes.subarray(0, 16) }],
    ...(writer && { 'write of a file': [(x, y, z) => writer.write(x, y, z), file, bytes, 0] }),
  }
  expect(await unclearOf(calls)).toEqual([])
})

test.runIf(n.probeRdma().available)('RDMA refuses them too', async () => {
  const options = { provider: 'tcp;ofi_rxm', host: '127.0.0.1' }
  await using source = await n.openRdma(options)
  await using target = await n.openRdma(options)
  const region = source.allocate(4096)
  const { remote } = target.allocate(4096, { remote: 'read-write' })
  const peer = await source.connect(target.address)
  const wait = { signal, timeoutMs: 5000 }
  const calls: Record<string, Call> = {
    openRdma: [async (x) => (await n.openRdma(x)).close(), options],
    allocate: [(x, y) => source.allocate(x, y).close(), 1, { remote: 'none', pin: false }],
    connect: [async (x, y) => (await source.connect(x, y)).close(), target.address, wait],
    write: [(a, b, c, d, e) => peer.write(region, a, b, c, d, e), 0, remote, 0, 1, wait],
    read: [(a, b, c, d, e) => peer.read(region, a, b, c, d, e), 0, remote, 0, 1, wait],
    batch: [(x, y, z) => peer.batch(region, x, y, z), remote, [{ offset: 0, remoteOffset: 0, length: 1 }], { ...wait, direction: 'read' }],
    notify: [(x, y) => peer.notify(x, y), 1, wait],
    receive: [async (x) => (await peer.notify(1), target.receive(x)), wait],
  }
  expect(await unclearOf(calls)).toEqual([])
  expect(() => peer.write('text' as never, 0, remote, 0, 1)).toThrow(TypeError)
})

test.runIf(sharedMemoryBackend().kind === 'native')('images, lent memories and carriers refuse what the addon cannot take', async () => {
  const wrong = (value: unknown): never => value as never
  const images = loadPageImages(await n.loadHash())
  const region = { pageBytes: 4096, maxPages: 2, firstPage: 0 }
  const image = images.create([region])
  const memory = new WebAssembly.Memory({ initial: 1, maximum: 1 })
  const loan = lendMemory(() => memory.buffer, 65_536)
  onTestFinished(() => loan?.end())
  const lent = loan?.renew() ?? { lent: 0, lengthBytes: memory.buffer.byteLength }
  const none = new Uint32Array()
  const pages = Uint32Array.of(0)
  const empty = new Uint8Array()
  const take = (more: object) =>
    images
      .batch(image)
      .take({ region: 0, pageBytes: 4096, pages, bytes, ...more }, { zeros: true, duplicates: true, delta: true, changedPages: 9 })
  const frame = { region: 0, pageBytes: 4096, pages, outcomes: Uint8Array.of(0), references: none, sources: none, method: 0 }
  const read = (more: object) =>
    images.reader(undefined).read({ ...frame, payload: empty, head: empty, check: undefined, ...more }, bytes.slice())
  await Promise.all([take({}), read({})])
  const calls: readonly (readonly [string, () => unknown])[] = [
    ['pageBytes', () => images.create([{ ...region, pageBytes: 0 }])],
    ['maxPages', () => images.create([{ ...region, maxPages: -1 }])],
    ['regions', () => image.fork([])],
    ['pageBytes', () => image.countKnown(bytes, 0)],
    ['region', () => take({ region: 1 })],
    ['pages', () => take({ pages: Uint32Array.of(2) })],
    ['pages', () => take({ pageBytes: 64 })],
    ['bytes', () => take({ pages: Uint32Array.of(0, 1) })],
    ['spareBytes', () => images.batch(image).pack({ method: 0, level: 0, spareBytes: Infinity })],
    ['pages', () => read({ pages: Uint32Array.of(1000, 0), outcomes: Uint8Array.of(0, 0) })],
    ['outcomes', () => read({ outcomes: empty })],
    ['memory', () => lendMemory(() => wrong(bytes), 4096)],
    ['pageBytes', () => changedPages(lent, empty, { pageBytes: 0 })],
    ['pages', () => copyPages(lent, wrong([0]), bytes.slice(), { pageBytes: 4096, offsetBytes: 0 })],
    ['offsetBytes', () => copyPages(lent, pages, bytes.slice(), { pageBytes: 4096, offsetBytes: wrong('0') })],
    ['isCaller', () => prepareSharedMemory(wrong({}))],
    ['invitation', () => prepareSharedMemory({ isCaller: true }).open(wrong('text'), { bodyBytesMax: new Map() })],
  ]
  for (const [name, call] of calls) await expect(async () => call(), name).rejects.toThrow(`${name} must`)
})

test.runIf(pipes.pipeBackend().kind === 'native')('pipes and their ends refuse what the addon cannot take', async () => {
  const wrong = (value: unknown): never => value as never
  const socket = new Socket()
  const pages = Uint32Array.of(0)
  const lanes = (lane: object) => wrong({ each: [lane], isLocal: true })
  const layout = (block: object) => ({ sectionId: 1, blocks: [{ name: 'ram', pages: 1, ...block }] })
  const source = pipes.nbdSource([socket])
  // This descriptor is not open. No call gets as far as using it.
  using pipe = pipes.openPipe(lanes({ descriptor: 2 ** 31 - 1 }))
  const image = loadPageImages(await n.loadHash()).create([{ pageBytes: 8192, maxPages: 1, firstPage: 0 }])
  const calls: readonly (readonly [string, () => unknown])[] = [
    ['descriptor', () => pipes.openPipe(lanes({ descriptor: -1 }))],
    ['secret', () => pipes.openPipe(lanes({ descriptor: 0, secrets: { send: bytes, receive: bytes } }))],
    ['source', () => pipe.send({ end: 'source' })],
    ['pages', () => pipe.send(source, { pages: wrong([0]) })],
    ['baselinePages', () => pipe.send(source, { pages, baselinePages: -1 })],
    ['sink', () => pipe.receive(wrong(source))],
    ['image', () => pipe.receive(pipes.nbdSink([socket], 0), { image })],
    ['image', () => pipes.imageSink(image)],
    ['threads', () => pipes.copyRuns(source, undefined, { pages, threads: 0 }).next()],
    ['pages', () => pipes.copyRuns(source, undefined, { pages: wrong(undefined) }).next()],
    ['lent', () => pipes.memorySource({ lent: 0, lengthBytes: 0 })],
    ['lengthBytes', () => pipes.memorySink({ lent: 1, lengthBytes: NaN })],
    ['pid', () => pipes.processSource(0, 0)],
    ['address', () => pipes.processSource(process.pid, -1)],
    ['threads', () => pipes.holdThreads(process.pid, [0])],
    ['descriptor', () => pipes.borrowDescriptor(process.pid, -1)],
    ['offsetBytes', () => pipes.fileSource(0, Infinity)],
    ['descriptor', () => pipes.fileSink(wrong('1'), { offsetBytes: 0, lengthBytes: 0 })],
    ['entry', () => pipes.recordSink(0, { entry: 2 ** 16, keepsZeros: false })],
    ['algorithm', () => pipes.createFileHash(0, { algorithm: wrong('md5') })],
    ['endBytes', () => pipes.createFileHash(0, { algorithm: 'xxh3', offsetBytes: 2 }).readTo(1)],
    ['lengthBytes', () => pipes.nbdSink([socket], -1)],
    ['name', () => pipes.qemuSource(socket, layout({ name: 'n'.repeat(256) }))],
    ['pages', () => pipes.qemuSink(socket, layout({ pages: 2 ** 32 }))],
    ['bytes', () => pipes.qemuSource(socket, layout({})).enter(wrong('text'), false)],
  ]
  for (const [name, call] of calls) await expect(async () => call(), name).rejects.toThrow(`${name} must`)
})
