import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { PassThrough, Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { setImmediate as turn } from 'node:timers/promises'
import type { PagePipe } from '@dwcp/interface'
import { loadBlake3 } from '@dwcp/native-rdma/hash'
import { openPipe, openPlacedPages, type Pipe, pipeBackend } from '@dwcp/native-rdma/internal/pipe'
import * as fc from 'fast-check'
import { describe, expect, onTestFinished, test } from 'vitest'
import { reusedBuffers } from './socket-reader.ts'
import { PAGE_BYTES, regionOf } from './stream-format.ts'
import { StreamReader } from './stream-reader.ts'
import { StreamWriter } from './stream-writer.ts'

const BLOCKS = { 'pc.ram': 600, 'pc.bios': 4 }
const region = regionOf(604 * PAGE_BYTES)
const hex = (text: string) => Buffer.from(text.replaceAll(' ', ''), 'hex')
const u64 = (value: number) => hex(value.toString(16).padStart(16, '0'))
const named = (name: string) => Buffer.concat([Buffer.of(name.length), Buffer.from(name)])
const END = hex('0000000000000010 7e00000002')

/** The stream of a QEMU that makes these passes. Each write is a page and the byte that fills it. */
function streamOf(passes: readonly (readonly (readonly [number, number])[])[]): Buffer {
  const blocks = Object.entries(BLOCKS).flatMap(([name, pages]) => [named(name), u64(pages * PAGE_BYTES)])
  const head = [hex('5145564d00000003 0700000002 7063 0800010000 0100000002'), named('ram'), hex('00000000 00000004')]
  const sections = passes.flatMap((writes, index) => [
    hex(index === passes.length - 1 ? '08000b0000 0300000002' : '0200000002'),
    ...writes.flatMap(([page, fill]) => [
      u64((page % 600) * PAGE_BYTES + (fill === 0 ? 2 : 8)),
      named(page < 600 ? 'pc.ram' : 'pc.bios'),
      Buffer.alloc(fill === 0 ? 1 : PAGE_BYTES, fill),
    ]),
    END,
  ])
  return Buffer.concat([...head, u64(region.lengthBytes + 4), ...blocks, END, ...sections, Buffer.from('devices')])
}

const piecesOf = (stream: Buffer, pieceBytes: number): Buffer[] =>
  Array.from({ length: Math.ceil(stream.length / pieceBytes) }, (_, at) => stream.subarray(at * pieceBytes, (at + 1) * pieceBytes))

/** Reads a stream that comes in pieces of this length, and writes it again. */
async function bySections(stream: Buffer, pieceBytes: number) {
  const reader = await StreamReader.open(Readable.from(piecesOf(stream, pieceBytes)) as Socket, region)
  const out = new PassThrough({ transform: (bytes, _, done) => done(null, Buffer.from(bytes)) })
  const written = buffer(out)
  const writer = await StreamWriter.open(out as unknown as Socket, reader.head.bytes, { region, isNew: true })
  const fills = new Uint8Array(604)
  async function* chunks() {
    while (!reader.isAtDevices) yield* reader.section()
    yield* reader.flush()
  }
  for await (const { pages, bytes } of chunks()) {
    expect([...pages]).toEqual([...new Set(pages)].sort((one, other) => one - other))
    for (const [index, page] of pages.entries()) fills[page] = bytes[(index + 1) * PAGE_BYTES - 1] ?? 0
    await writer.pages(pages, bytes)
  }
  await writer.end(await reader.devices())
  return { fills, written: await written }
}

/** Does the same through a pipe with two lanes. */
async function byRuns(stream: Buffer, pieceBytes: number): ReturnType<typeof bySections> {
  const server = createServer({ pauseOnConnect: true, noDelay: true })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const sockets: Socket[] = []
  const pair = async (): Promise<readonly [Socket, Socket]> => {
    const near: Socket = connect({ port: (server.address() as AddressInfo).port, host: '127.0.0.1', onread: reusedBuffers(() => near) })
    const [[far]] = await Promise.all([once(server, 'connection'), once(near, 'connect')])
    for (const socket of [near.pause(), far]) sockets.push(socket.on('error', () => undefined))
    return [near, far]
  }
  const [input, source] = await pair()
  const [output, target] = await pair()
  const lanes = [await pair(), await pair()]
  const open = (end: 0 | 1): Pipe => {
    const each = lanes.map((lane) => ({ descriptor: Reflect.get(lane[end], '_handle').fd }))
    return openPipe({ each, isLocal: true, [Symbol.dispose]() {} })
  }
  using sender = open(0)
  using receiver = open(1)
  const feeding = (async () => {
    for (const piece of piecesOf(stream, pieceBytes)) await turn(source.write(piece))
    source.end()
  })()
  const written = buffer(target).catch(() => Buffer.alloc(0))
  try {
    const reader = await StreamReader.open(input, region)
    const writer = await StreamWriter.open(output, reader.head.bytes, { region, isNew: true })
    const send: PagePipe['send'] = async (_, from, options) => {
      const sink = await writer.sink()
      const [{ hashes, pages }] = await Promise.all([sender.send(from, options), receiver.receive(sink)])
      return { kind: 'pages', region: 0, pages, bytes: new Uint8Array(), placed: hashes }
    }
    // Each second run is told to end at once, so that runs also end in the middle of a record.
    for (let runs = 0; !reader.isAtDevices; runs++)
      await reader.run({ threads: 2, send }, { until: runs % 2 === 0 ? AbortSignal.abort() : new AbortController().signal })
    await writer.end(await reader.devices())
    const { fills } = await bySections(await written, 1 << 20)
    expect([...reader.pagesWithContent()]).toEqual([...fills.keys()].filter((page) => fills[page] !== 0))
    return { fills, written: await written }
  } finally {
    await feeding
    for (const socket of sockets) socket.destroy()
    server.close()
  }
}

for (const [path, pass] of [
  ['section', bySections],
  ['run', byRuns],
] as const)
  describe.runIf(path === 'section' || pipeBackend().kind === 'native')(`with ${path}`, () => {
    test('gives the last content of each page, and writes a stream that means the same', async () => {
      const write = fc.tuple(fc.nat(603), fc.nat(3))
      const passes = fc.array(fc.array(write, { maxLength: 500, size: 'max' }), { minLength: 1, maxLength: 3 })
      await fc.assert(
        fc.property(passes, fc.integer({ min: 1000, max: 70_000 }), async (all, pieceBytes) => {
          const expected = new Uint8Array(604)
          for (const [page, fill] of all.flat()) expected[page] = fill
          const first = await pass(streamOf(all), pieceBytes)
          expect(first.fills).toEqual(expected)
          expect(first.written.subarray(-7).toString()).toBe('devices')
          expect((await pass(first.written, pieceBytes)).fills).toEqual(expected)
        }),
        { numRuns: 10 },
      )
    })

    test('refuses a stream that is cut anywhere before its devices', async () => {
      const stream = streamOf([[[1, 0]], [[601, 0]]])
      for (let length = 0; length < stream.length - 'devices'.length; length++)
        await expect(pass(stream.subarray(0, length), 3)).rejects.toThrow('ended early')
    })

    test.each([
      ['5145564d00000003', '5145564d00000004', 'a beginning'],
      ['0200000002', '0400000002', 'a section of type 4'],
      ['0000000000001002', '0000000000001040', 'a page with the flags 64'],
      ['0000000000001002', '0000000100001002', 'a page outside of its blocks'],
      ['2e72616d00', '2e72616d01', 'a page that is filled with another byte'],
      ['2e72616d00', '2e72616e00', 'a page outside of its blocks'],
      ['7e0000000208', '7f0000000208', 'a section without its footer'],
      ['000000000025c004', '000000000025d004', 'more memory than'],
    ])('refuses a stream in which %s is %s', async (right, wrong, what) => {
      const stream = streamOf([[[1, 0]], []])
      stream.set(hex(wrong), stream.lastIndexOf(hex(right)))
      await expect(pass(stream, 64)).rejects.toMatchObject({ code: 'ERR_MIGRATION_UNSUPPORTED', message: expect.stringContaining(what) })
    })
  })

describe.runIf(pipeBackend().kind === 'native')('with pages that the target has placed', () => {
  const key = Buffer.alloc(16, 7)

  /**
   * The target lacks the pages without a fill, and never gets to those from `givesUpAt` on. After each run it deals with `step` more. The
   * pages from `heldFrom` on wait for its end.
   */
  async function gather(
    passes: readonly (readonly (readonly [page: number, fill: number])[])[],
    fillOf: (page: number) => number | undefined,
    { step = 604, heldFrom = 0, givesUpAt = 600, targetKey = key, stream = streamOf(passes) } = {},
  ) {
    const blake3 = await loadBlake3()
    const nameOf = (fill: number) =>
      blake3.digest(Buffer.concat([targetKey, blake3.digest(Buffer.alloc(PAGE_BYTES, fill))])).subarray(0, 16)
    const server = createServer((socket) => socket.on('error', () => undefined).end(stream))
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const input: Socket = connect({ port: (server.address() as AddressInfo).port, host: '127.0.0.1', onread: reusedBuffers(() => input) })
    onTestFinished(() => void [input.destroy(), server.close()])
    const reader = await StreamReader.open(input, region)
    using placed = openPlacedPages(600, key)
    reader.placed = placed
    const fills = new Uint8Array(604)
    const sent = new Set<number>()
    const owed = new Set<number>()
    const pay = (isLast: boolean) => {
      for (const page of placed.takeOwed(isLast)) {
        expect(owed.has(page)).toBe(false)
        owed.add(page)
        fills[page] = passes[0]?.[page]?.[1] ?? 0
      }
    }
    const all = Uint32Array.from({ length: 600 }, (_, page) => page)
    // Each third page has had no content when the hints were made.
    placed.expect(all.filter((page) => page % 3 > 0 || fillOf(page) !== undefined))
    placed.holdFrom(heldFrom)
    for (let runs = 0, done = 0; !reader.isAtDevices; runs++) {
      if (runs === 2) placed.withdraw(all.filter((page) => fillOf(page) === undefined))
      if (runs >= 2 && done < 600) {
        for (const page of all.subarray(done, Math.min(givesUpAt, (done += step)))) {
          const fill = fillOf(page)
          if (fill !== undefined) expect(placed.add(Uint32Array.of(page), nameOf((fills[page] = fill)), page % 2)).toBe(true)
        }
        pay(done >= 600)
      }
      for await (const { pages, bytes } of reader.gather(runs % 3 === 0 ? AbortSignal.abort() : new AbortController().signal)) {
        expect([...pages]).toEqual([...new Set(pages)].sort((one, other) => one - other))
        for (const [index, page] of pages.entries()) fills[page] = bytes[(index + 1) * PAGE_BYTES - 1] ?? 0
        for (const page of pages) sent.add(page)
        expect(runs).toBeGreaterThanOrEqual(2)
      }
    }
    expect((await reader.devices()).subarray(-7).toString()).toBe('devices')
    return { fills, sent, owed, counts: [...placed.counts()] }
  }

  test('sends or owes the pages that the target does not have, and leaves it with the last content of each', async () => {
    const memory = fc.array(fc.nat(2), { minLength: 604, maxLength: 604 })
    const later = fc.array(fc.array(fc.tuple(fc.nat(603), fc.nat(2)), { maxLength: 500, size: 'max' }), { minLength: 1, maxLength: 3 })
    const target = fc.record({ step: fc.integer({ min: 20, max: 700 }), heldFrom: fc.nat(600), givesUpAt: fc.constantFrom(600, 600, 250) })
    await fc.assert(
      fc.property(memory, memory, later, target, async (first, disk, passes, options) => {
        const all = [[...first.entries()], ...passes]
        disk.fill(0, 600)
        const expected = new Uint8Array(604)
        for (const [page, fill] of all.flat()) expected[page] = fill
        const { counts, fills, owed, sent } = await gather(all, (page) => disk[page] || undefined, options)
        expect(fills).toEqual(expected)
        const found = [...first.keys()].filter((page) => page < options.givesUpAt && first[page] !== 0 && first[page] === disk[page])
        const changed = new Set(passes.flat().flatMap(([page, fill]) => (fill === disk[page] ? [] : [page])))
        expect(found.filter((page) => owed.has(page) || sent.has(page))).toEqual(found.filter((page) => changed.has(page)))
        expect(counts).toEqual([0, 1].map((origin) => found.filter((page) => page % 2 === origin).length))
        expect([...owed].filter((page) => page >= options.heldFrom)).toEqual([])
      }),
      { numRuns: 12 },
    )
  })

  test.each([0, 600])('gives the target a page whose name has another key, with the pages from %i on held', async (heldFrom) => {
    const pass = [[0, 5] as const, [602, 1] as const]
    const { owed, sent } = await gather([pass], (page) => (page === 0 ? 5 : undefined), { heldFrom, targetKey: Buffer.alloc(16) })
    expect([[...owed], [...sent]]).toEqual(heldFrom === 0 ? [[], [0, 602]] : [[0], [602]])
  })

  test('refuses a stream that is cut among its pages', async () => {
    await expect(gather([], () => 5, { stream: streamOf([[[1, 5]]]).subarray(0, 2000) })).rejects.toThrow('ended early')
  })
})
