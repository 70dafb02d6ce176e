import { execFileSync } from 'node:child_process'
import { createCipheriv, randomBytes, randomFillSync } from 'node:crypto'
import { once } from 'node:events'
import {
  closeSync,
  fsyncSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statfsSync,
  truncateSync,
  writeFileSync,
  writeSync,
} from 'node:fs'
import { type AddressInfo, connect, createServer, Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { LentMemory, PageSink, PageSource } from '@dwcp/interface'
import { describe, expect, onTestFinished, test } from 'vitest'
import { loadHash } from '../src/hash.ts'
import { loadPageImages } from '../src/internal-codec.ts'
import {
  copyRuns,
  fileSink,
  fileSource,
  imageSink,
  memorySink,
  memorySource,
  nbdSource,
  openDiskIndex,
  openPipe,
  openReferredPages,
  type Pipe,
  pipeBackend,
} from '../src/internal-pipe.ts'
import { setMaxPacingRate, takeDescriptor } from '../src/internal-socket.ts'
import { lendMemory } from '../src/memory.ts'

const PAGE_BYTES = 4096
const PAGES = 1024
const range = (count: number): Uint32Array => Uint32Array.from({ length: count }, (_, page) => page)
const ALL = range(PAGES)

interface Link {
  readonly lanes?: number
  readonly isSealed?: boolean
  /** The rate of each lane. A link that has one counts as leading to another host. */
  readonly bytesPerSecond?: number
  /** What befalls the first lane after so many bytes. */
  readonly fault?: readonly [kind: 'flip' | 'cut', atBytes: number]
}

async function socketPair(): Promise<readonly [Socket, Socket]> {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const near = connect((server.address() as AddressInfo).port, '127.0.0.1')
  const [[far]] = await Promise.all([once(server, 'connection'), once(near, 'connect')])
  server.close()
  return [near, far]
}

async function faultyPair([kind, atBytes]: NonNullable<Link['fault']>): Promise<readonly [Socket, Socket]> {
  const [near, from] = await socketPair()
  const [to, far] = await socketPair()
  let left = atBytes
  from.on('data', (piece: Buffer) => {
    const isDue = left >= 0 && left < piece.length
    if (isDue && kind === 'flip') piece.writeUInt8(piece.readUInt8(left) ^ 1, left)
    if (isDue && kind === 'cut') to.end(piece.subarray(0, left))
    else if (to.writable) to.write(piece)
    left -= piece.length
  })
  for (const socket of [from, to]) {
    socket.on('error', () => undefined)
    onTestFinished(() => void socket.destroy())
  }
  return [near, far]
}

async function pipes({ bytesPerSecond, fault, isSealed = false, lanes = 1 }: Link = {}): Promise<readonly [sender: Pipe, receiver: Pipe]> {
  const sending: Lane[] = []
  const receiving: Lane[] = []
  for (let lane = 0; lane < lanes; lane++) {
    const [near, far] = await (fault && lane === 0 ? faultyPair(fault) : socketPair())
    const there = randomBytes(32)
    const back = randomBytes(32)
    const descriptor = takeDescriptor(near)
    if (bytesPerSecond !== undefined) setMaxPacingRate(descriptor, bytesPerSecond)
    sending.push({ descriptor, ...(isSealed && { secrets: { send: there, receive: back } }) })
    receiving.push({ descriptor: takeDescriptor(far), ...(isSealed && { secrets: { send: back, receive: there } }) })
  }
  const open = (each: readonly Lane[]): Pipe => {
    const pipe = openPipe({ each, isLocal: bytesPerSecond === undefined, [Symbol.dispose]() {} })
    for (const { descriptor } of each) closeSync(descriptor)
    onTestFinished(() => pipe[Symbol.dispose]())
    return pipe
  }
  return [open(sending), open(receiving)]
}
type Lane = Parameters<typeof openPipe>[0]['each'][number]

function emptyMemory(pages = PAGES): LentMemory & { readonly bytes: Buffer; end(): void } {
  const memory = new WebAssembly.Memory({ initial: pages / 16, maximum: pages / 16 })
  const loan = lendMemory(() => memory.buffer, pages * PAGE_BYTES)
  if (loan === undefined) throw new Error('the memory cannot be lent')
  onTestFinished(() => loan.end())
  return { ...loan.renew(), bytes: Buffer.from(memory.buffer), end: () => loan.end() }
}

/** Pages 100 to 199 have only zeros. */
function randomMemory(): ReturnType<typeof emptyMemory> {
  const memory = emptyMemory()
  randomFillSync(memory.bytes).fill(0, 100 * PAGE_BYTES, 200 * PAGE_BYTES)
  return memory
}

function fileWith(bytes: Uint8Array, flags: string): { readonly path: string; readonly descriptor: number } {
  const folder = mkdtempSync(join(tmpdir(), 'dwcp-pipe-'))
  const path = join(folder, 'pages')
  writeFileSync(path, bytes)
  const descriptor = openSync(path, flags)
  onTestFinished(() => {
    closeSync(descriptor)
    rmSync(folder, { recursive: true })
  })
  return { path, descriptor }
}

/** Carries the pages in as many runs as that takes, and returns what the sender has counted. */
async function carry(
  [sender, receiver]: readonly [Pipe, Pipe],
  source: PageSource,
  sink: PageSink,
  { pages = ALL, baseline }: { readonly pages?: Uint32Array; readonly baseline?: Parameters<Pipe['receive']>[1] } = {},
) {
  const sums = { zero: 0, unchanged: 0, full: 0, packedBytes: 0, wireBytes: 0, hashes: Buffer.alloc(0) }
  for (let left = pages; left.length > 0;) {
    const sending = sender.send(source, { pages: left, baselinePages: baseline ? PAGES : 0 })
    const [sent, received] = await Promise.all([sending, receiver.receive(sink, baseline)])
    expect([sent.pages.join(), received.pages.join()]).toEqual([0, 1].map(() => left.subarray(0, sent.pages.length).join()))
    expect(Buffer.compare(received.hashes, sent.hashes)).toBe(0)
    expect(received.wireBytes).toBe(sent.wireBytes)
    for (const outcome of ['zero', 'unchanged', 'full'] as const) sums[outcome] += sent.outcomes[outcome]
    sums.packedBytes += sent.payloadBytes.lz4 + sent.payloadBytes.zstd
    sums.wireBytes += sent.wireBytes
    sums.hashes = Buffer.concat([sums.hashes, sent.hashes])
    left = left.subarray(sent.pages.length)
  }
  return sums
}

const pageOf = (bytes: Buffer, page: number): Buffer => bytes.subarray(page * PAGE_BYTES, (page + 1) * PAGE_BYTES)

describe.runIf(pipeBackend().kind === 'native')('a pipe', () => {
  test.each<Link>([{ lanes: 1 }, { lanes: 4 }, { lanes: 1, isSealed: true }, { lanes: 4, isSealed: true }])(
    'carries a memory over another one, and gives the hash of each page: %o',
    async (link) => {
      const from = randomMemory()
      const to = emptyMemory()
      const hash = await loadHash()
      to.bytes.fill(9)
      const sums = await carry(await pipes(link), memorySource(from), memorySink(to))
      expect(to.bytes.equals(from.bytes)).toBe(true)
      expect(sums).toMatchObject({ zero: 100, unchanged: 0, full: PAGES - 100, packedBytes: 0 })
      expect(sums.hashes.equals(Buffer.concat(Array.from(ALL, (page) => hash.xxh3_128(pageOf(from.bytes, page)))))).toBe(true)
    },
  )

  test('carries chosen pages from an offset of one file to that of another', async () => {
    const content = randomMemory().bytes
    const pages = ALL.filter((page) => page % 7 !== 3)
    const expected = Buffer.alloc(5 + content.length, 9)
    const from = fileWith(Buffer.concat([Buffer.alloc(3), content]), 'r')
    const to = fileWith(expected, 'r+')
    const sink = fileSink(to.descriptor, { offsetBytes: 5, lengthBytes: content.length })
    await carry(await pipes({ lanes: 2 }), fileSource(from.descriptor, 3), sink, { pages })
    for (const page of pages) expected.set(pageOf(content, page), 5 + page * PAGE_BYTES)
    expect(readFileSync(to.path).equals(expected)).toBe(true)
  })

  test.runIf(process.platform === 'linux').each([false, true])('packs while a slow link has a backlog (sealed: %s)', async (isSealed) => {
    const from = emptyMemory()
    const to = emptyMemory()
    for (const page of ALL) pageOf(from.bytes, page).fill(randomBytes(256))
    const sums = await carry(await pipes({ bytesPerSecond: 2e6, isSealed }), memorySource(from), memorySink(to))
    expect(to.bytes.equals(from.bytes)).toBe(true)
    expect(sums.packedBytes).toBeGreaterThan(0)
    expect(sums.wireBytes).toBeLessThan(from.bytes.length * 0.9)
  })

  test.each([false, true])("leaves out the pages that the receiver's baseline has (sealed: %s)", async (isSealed) => {
    const from = randomMemory()
    const to = emptyMemory()
    const image = loadPageImages(await loadHash()).create([{ pageBytes: PAGE_BYTES, maxPages: PAGES, firstPage: 0 }])
    onTestFinished(() => image.close())
    for await (const _ of copyRuns(memorySource(from), imageSink(image), { pages: ALL }));
    for (const page of [0, 150, PAGES - 1]) pageOf(from.bytes, page).fill(1)
    pageOf(from.bytes, 7).fill(0)
    const ends = await pipes({ lanes: 2, isSealed })
    // The offer has 20 bytes for a page. The first transfer uses the baseline up.
    for (const [unchanged, mostBytes] of [
      [PAGES - 103, 40_000],
      [0, PAGES * PAGE_BYTES],
    ] as const) {
      const sums = await carry(ends, memorySource(from), memorySink(to), { baseline: { image } })
      expect(to.bytes.equals(from.bytes)).toBe(true)
      expect(sums).toMatchObject({ zero: 100, unchanged, full: PAGES - 100 - unchanged })
      expect(sums.wireBytes).toBeLessThan(mostBytes)
      expect(image.lengthBytes).toBeLessThan((PAGES * PAGE_BYTES) / 10)
      to.bytes.fill(9)
    }
    const sums = await carry(await pipes({ isSealed }), memorySource(from), memorySink(to), { baseline: { image: undefined } })
    expect(sums).toMatchObject({ unchanged: 0, full: PAGES - 100 })
  })

  // The places are the length in the head, the list, a page of the first frame, and a page of the second.
  const faults = [10, 60, 5000, 300_000].flatMap((at) => [false, true].map((isSealed) => [at, isSealed] as const))
  describe.each([
    ['flip', 'ERR_NATIVE_CORRUPT'],
    ['cut', 'ERR_NATIVE_PEER_LOST'],
  ] as const)('with a %s in its lane', (kind, code) => {
    test.each(faults)('at byte %i (sealed: %s) writes only the frames before it, and serves no further run', async (at, isSealed) => {
      const from = randomMemory()
      const to = emptyMemory()
      const [sender, receiver] = await pipes({ fault: [kind, at], isSealed })
      const sending = sender.send(memorySource(from), { pages: range(200) }).catch(() => undefined)
      await expect(receiver.receive(memorySink(to))).rejects.toMatchObject({ code })
      const wholeBytes = at < 300_000 ? 0 : 64 * PAGE_BYTES
      expect(to.bytes.equals(Buffer.from(from.bytes).fill(0, wholeBytes))).toBe(true)
      await expect(receiver.receive(memorySink(to))).rejects.toMatchObject({ code: 'ERR_NATIVE_CLOSED' })
      await sending
    })
  })

  test.each([
    ['past the end of the sink', [16]],
    ['that descend', [2, 1]],
    ['that come twice', [1, 1]],
  ])('refuses pages %s', async (_, wrong) => {
    const ends = await pipes()
    const source = memorySource(randomMemory())
    const to = emptyMemory()
    const sink = memorySink({ ...to, lengthBytes: 16 * PAGE_BYTES })
    await carry(ends, source, sink, { pages: Uint32Array.of(15) })
    const before = Buffer.from(to.bytes)
    await expect(carry(ends, source, sink, { pages: Uint32Array.from(wrong) })).rejects.toMatchObject({ code: 'ERR_NATIVE_CORRUPT' })
    expect(to.bytes.equals(before)).toBe(true)
  })

  test('takes at most 65,536 pages in a run, one run at a time, and 1 to 64 lanes', async () => {
    const [sender, receiver] = await pipes({ lanes: 2 })
    const memory = emptyMemory(65_552)
    const receiving = receiver.receive(memorySink(memory))
    await expect(receiver.receive(memorySink(memory))).rejects.toThrow('one run at a time')
    const [sent] = await Promise.all([sender.send(memorySource(memory), { pages: range(65_537) }), receiving])
    expect(sent.pages.length).toBeLessThanOrEqual(65_536)
    await carry(await pipes({ lanes: 64 }), memorySource(memory), memorySink(memory))
    for (const length of [0, 65])
      expect(() => openPipe({ each: Array.from({ length }, () => ({ descriptor: 0 })), isLocal: true, [Symbol.dispose]() {} })).toThrow(
        RangeError,
      )
  })

  test('ends a run early when it is asked to, and goes on with the next', async () => {
    const ends = await pipes({ bytesPerSecond: 1e9 })
    const from = emptyMemory(16_384)
    const to = emptyMemory(16_384)
    from.bytes.fill(randomBytes(1 << 20))
    const source = memorySource(from)
    const sink = memorySink(to)
    const sending = ends[0].send(source, { pages: range(16_384), until: AbortSignal.abort() })
    const [{ pages }] = await Promise.all([sending, ends[1].receive(sink)])
    expect(pages.length).toBeGreaterThan(0)
    expect(pages.length).toBeLessThan(4096)
    await carry(ends, source, sink)
  })

  test('gives the errors of its ends', async () => {
    const refusal = (reason: string): Error => new Error(`refused: ${reason}`)
    const memory = randomMemory()
    const { descriptor } = fileWith(Buffer.alloc(PAGE_BYTES + 1), 'r')
    const pages = range(2)
    await expect((await pipes())[0].send(fileSource(descriptor, 0, refusal), { pages })).rejects.toThrow(/^refused: .*ends early/)
    const sink = fileSink(descriptor, { offsetBytes: 0, lengthBytes: 1 << 20 }, refusal)
    await expect(carry(await pipes(), memorySource(memory), sink, { pages })).rejects.toThrow(/^refused: .*could not be written/)
    memory.end()
    await expect((await pipes())[0].send(memorySource(memory), { pages })).rejects.toThrow('taken it back')
    const closed = nbdSource([new Socket()])
    await expect((await pipes())[0].send(closed, { pages })).rejects.toThrow('the connection to the disk ended early')
  })

  test('fails a waiting run when it is disposed of, and then its peer loses the lanes', async () => {
    const [sender, receiver] = await pipes({ lanes: 4 })
    const memory = emptyMemory()
    // This waits for an offer that never comes.
    const sending = sender.send(memorySource(memory), { pages: ALL, baselinePages: PAGES })
    const receiving = receiver.receive(memorySink(memory)).catch((error: unknown) => error)
    sender[Symbol.dispose]()
    await expect(sending).rejects.toMatchObject({ code: 'ERR_NATIVE_CLOSED' })
    expect(await receiving).toMatchObject({ code: 'ERR_NATIVE_PEER_LOST' })
    await expect(sender.send(memorySource(memory))).rejects.toMatchObject({ code: 'ERR_NATIVE_CLOSED' })
  })

  test("ends a copy with the signal's reason", async () => {
    const memory = randomMemory()
    const abort = new AbortController()
    const copying = copyRuns(memorySource(memory), undefined, { pages: ALL, signal: abort.signal }).next()
    abort.abort(new Error('cancelled'))
    await expect(copying).rejects.toThrow('cancelled')
    const late = copyRuns(memorySource(memory), undefined, { pages: ALL, signal: abort.signal })
    await expect(late.next()).rejects.toThrow('cancelled')
  })

  test.runIf(process.platform === 'linux')('leaves no descriptor open, whether its runs succeed, fail or are under way', async () => {
    const { descriptor } = fileWith(randomMemory().bytes, 'r+')
    const source = fileSource(descriptor, 0)
    const sink = fileSink(descriptor, { offsetBytes: 0, lengthBytes: PAGES * PAGE_BYTES })
    const use = async (): Promise<number> => {
      const good = await pipes({ lanes: 3, isSealed: true })
      const bad = await pipes()
      await carry(good, source, sink)
      await expect(bad[0].send(source, { pages: Uint32Array.of(PAGES) })).rejects.toThrow('ends early')
      for await (const _ of copyRuns(source, sink, { pages: ALL }));
      const waiting = good[1].receive(sink).catch(() => undefined)
      for (const pipe of [...good, ...bad]) pipe[Symbol.dispose]()
      await waiting
      return readdirSync('/proc/self/fd').length
    }
    const first = await use()
    expect(await use()).toBeLessThanOrEqual(first)
  })
})

describe.runIf(pipeBackend().kind === 'native')('references to disks', () => {
  const CLUSTER_BYTES = 16 * PAGE_BYTES
  const DISK_PAGES = 256
  const TMPFS = 0x0102_1994
  const PATIENT = { pageWaitMs: 1, longestWaitMs: 60_000 }
  /** Pages 200 to 711 of the memory lie on two disks, in the reverse order of their clusters and behind an unused one. */
  const ON_DISKS = ALL.subarray(200, 200 + 2 * DISK_PAGES)
  const offsets = Float64Array.from({ length: DISK_PAGES / 16 }, (_, cluster) => (DISK_PAGES / 16 - cluster) * CLUSTER_BYTES)
  const offsetOf = (place: number): number => (offsets[place >> 4] as number) + (place % 16) * PAGE_BYTES

  async function setUp({ endPage = PAGES, waits = PATIENT } = {}) {
    const from = randomMemory()
    const to = emptyMemory()
    const hash = await loadHash()
    const key = randomBytes(32)
    const hints = Buffer.concat(Array.from(ON_DISKS, (page) => hash.xxh3_128(pageOf(from.bytes, page)).subarray(0, 6)))
    const index = await openDiskIndex(hints, { key, firstPage: 0, endPage })
    const referred = openReferredPages(PAGES, { key, ...waits })
    onTestFinished(() => void [index[Symbol.dispose](), referred[Symbol.dispose]()])
    const diskOf = (first: number) => {
      const bytes = Buffer.alloc(CLUSTER_BYTES + DISK_PAGES * PAGE_BYTES)
      for (let place = 0; place < DISK_PAGES; place++) pageOf(from.bytes, first + place).copy(bytes, offsetOf(place))
      const disk = fileWith(bytes, 'r+')
      referred.add(disk.descriptor, offsets)
      return disk
    }
    const disks = [diskOf(200), diskOf(200 + DISK_PAGES)] as const
    const plain = memorySource(from)
    return { from, to, key, hints, disks, referred, plain, source: index.referring(plain), sink: referred.resolving(memorySink(to)) }
  }

  test('take the place of the pages that lie there, in several pipes at once', async () => {
    const move = async (link: Link): Promise<void> => {
      const { from, referred, sink, source, to } = await setUp()
      const sums = await carry(await pipes(link), source, sink)
      expect(to.bytes.equals(from.bytes)).toBe(true)
      expect(sums).toMatchObject({ zero: 100, full: PAGES - 100 - ON_DISKS.length })
      expect(sums.wireBytes).toBeLessThan(sums.full * PAGE_BYTES + 25 * PAGES)
      expect([referred.foundPages, referred.end().length]).toEqual([ON_DISKS.length, 0])
    }
    await Promise.all([{ lanes: 1 }, { lanes: 4 }, { lanes: 4, isSealed: true }].map(move))
  })

  test("have the GMAC that Node's OpenSSL gives, with the frame and the index as its nonce, and stay within their range", async () => {
    const { from, key, referred, sink, source } = await setUp({ endPage: 300 })
    const { hashes } = await carry(await pipes(), source, sink)
    const nonce = Buffer.from(Uint32Array.of(Math.floor(299 / 64), 299 % 64, 0).buffer)
    const cipher = createCipheriv('aes-256-gcm', key, nonce).setAAD(pageOf(from.bytes, 299))
    cipher.final()
    expect(hashes.subarray(299 * 16, 300 * 16)).toEqual(cipher.getAuthTag())
    expect(referred.foundPages).toBe(100)
  })

  test('miss each page whose place has rotted or is gone, write none of it, and count it until a later frame brings it', async () => {
    const { disks, from, plain, referred, sink, source, to } = await setUp()
    for (const place of [0, 77])
      writeSync(
        disks[0].descriptor,
        Uint8Array.of(~(from.bytes[(201 + place) * PAGE_BYTES - 1] as number)),
        0,
        1,
        offsetOf(place) + PAGE_BYTES - 1,
      )
    truncateSync(disks[1].path, offsetOf(14) + 1)
    const ends = await pipes({ lanes: 2 })
    await carry(ends, source, sink)
    const missed = [200, 277, 200 + DISK_PAGES + 14, 200 + DISK_PAGES + 15]
    expect(ALL.filter((page) => !pageOf(to.bytes, page).equals(pageOf(from.bytes, page))).join()).toBe(missed.join())
    expect(missed.filter((page) => pageOf(to.bytes, page).some(Boolean))).toEqual([])
    pageOf(from.bytes, 277).fill(0)
    await carry(ends, source, sink, { pages: Uint32Array.of(277) })
    const left = referred.end()
    expect([...left]).toEqual(missed.filter((page) => page !== 277))
    expect([referred.foundPages, referred.missingPages]).toEqual([ON_DISKS.length - 4, 3])
    await carry(ends, plain, sink, { pages: left })
    expect([referred.missingPages, to.bytes.equals(from.bytes)]).toEqual([0, true])
    await expect(carry(ends, source, sink, { pages: ON_DISKS.subarray(0, 1) })).rejects.toThrow('after the missing pages have been listed')
  })

  test('miss a page that only has the hash of another one, a place that is not there, and all pages under another key', async () => {
    const { from, hints, key, plain, referred, sink, to } = await setUp()
    const hintOf = async (page: number) => (await loadHash()).xxh3_128(pageOf(from.bytes, page)).subarray(0, 6)
    const forged = Buffer.concat([await hintOf(5), hints.subarray(6), await hintOf(6)])
    using index = await openDiskIndex(forged, { key, firstPage: 0, endPage: PAGES })
    await carry(await pipes(), index.referring(plain), sink)
    expect([referred.missingPages, pageOf(to.bytes, 5).some(Boolean)]).toEqual([2, false])
    using other = await openDiskIndex(hints, { key: randomBytes(32), firstPage: 0, endPage: PAGES })
    await carry(await pipes(), other.referring(plain), sink)
    expect(referred.end()).toEqual(ON_DISKS)
  })

  test.runIf(process.platform === 'linux' && statfsSync(tmpdir()).type !== TMPFS).each([
    ['read a cold disk', PATIENT, 0],
    ['give a disk up that takes longer than it may', { pageWaitMs: 0, longestWaitMs: 0 }, DISK_PAGES],
  ])('%s', async (_, waits, leastMissed) => {
    const { disks, from, plain, referred, sink, source, to } = await setUp({ waits })
    fsyncSync(disks[0].descriptor)
    execFileSync('dd', [`if=${disks[0].path}`, 'iflag=nocache', 'count=0', 'status=none'])
    const ends = await pipes()
    await carry(ends, source, sink)
    const missed = referred.end()
    expect(missed.length).toSatisfy((count) => (leastMissed === 0 ? count === 0 : count >= leastMissed))
    await carry(ends, plain, sink, { pages: missed })
    expect(to.bytes.equals(from.bytes)).toBe(true)
  })

  // The frame has a head, 64 numbers, 64 outcomes, and then a place and a name for each page.
  test.each([
    ['a number', 32],
    ['an outcome', 32 + 256],
    ['a place', 32 + 320],
    ['a name', 32 + 324],
  ])('are refused with their frame after a flip in %s', async (_, at) => {
    const { referred, sink, source, to } = await setUp()
    await expect(carry(await pipes({ fault: ['flip', at] }), source, sink, { pages: ON_DISKS })).rejects.toMatchObject({
      code: 'ERR_NATIVE_CORRUPT',
    })
    expect([referred.foundPages, to.bytes.some(Boolean)]).toEqual([0, false])
  })

  test('are refused by a sink that takes none, for a page past the memory, and after their end is closed', async () => {
    const { key, referred, sink, source, to } = await setUp()
    await expect(carry(await pipes(), source, memorySink(to))).rejects.toThrow('which this run may not')
    using small = openReferredPages(200, { key, ...PATIENT })
    await expect(carry(await pipes(), source, small.resolving(memorySink(to)))).rejects.toThrow('outside of the memory')
    referred[Symbol.dispose]()
    await expect((await pipes())[1].receive(sink)).rejects.toMatchObject({ code: 'ERR_NATIVE_CLOSED' })
    await expect(openDiskIndex(new Uint8Array(7), { key, firstPage: 0, endPage: 1 })).rejects.toThrow(RangeError)
  })
})
