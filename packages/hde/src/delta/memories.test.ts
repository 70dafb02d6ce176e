import { IS_WHOLE } from '@dwcp/sim'
import { beforeAll, expect, test } from 'vitest'
import { bytesBase, createDeltaDecoder, createDeltaEncoder, type DeltaBase, inspectDelta } from '../index.js'
import { WINDOW_BYTES } from './bounds.js'

const PAGE_BYTES = 4096
const VERSION_AT = 10

/**
 * Makes a memory in which every other page has records of 64 bytes that start with an address, and the others are zeros. In an eighth of
 * the pages with records, all addresses may have moved.
 */
function memoryOf(pages: number, isMoved: boolean): Buffer {
  const words = new Uint32Array((pages * PAGE_BYTES) / 4)
  const content = seeded(7)
  const moves = seeded(99)
  for (let page = 0; page < pages; page += 2) {
    for (let at = (page * PAGE_BYTES) / 4; at < ((page + 1) * PAGE_BYTES) / 4; at += 16) {
      const address = content()
      const moved = moves()
      words.set([isMoved && page % 16 === 0 ? (moved % 4096) * 64 : address, 0x7f00, address & 0xffff, 0, at], at)
    }
  }
  return Buffer.from(words.buffer)
}

/** Returns a generator of random numbers (Xorshift). */
function seeded(seed: number): () => number {
  let state = seed
  return () => {
    state ^= state << 13
    state ^= state >>> 17
    state ^= state << 5
    return state >>> 0
  }
}

async function joined(parts: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const all: Uint8Array[] = []
  for await (const part of parts) all.push(part)
  return Buffer.concat(all)
}

const pages = 4_500
const older = memoryOf(pages, false)
/** A newer memory that is longer and does not end with a whole page. */
const newer = Buffer.concat([memoryOf(pages, true), Buffer.from('the end of a longer one '.repeat(200))])
let delta: Buffer

beforeAll(async () => {
  delta = await joined(createDeltaEncoder({ memories: true }).encode(newer, { base: bytesBase(older) }))
})

test('an image of a memory is described by its pages, in fewer bytes, and comes back', async () => {
  const encoder = createDeltaEncoder()
  const blocks = await joined(encoder.encode(newer, { base: bytesBase(older) }))
  expect([delta[VERSION_AT], blocks[VERSION_AT]]).toEqual([2, 1])
  expect(encoder.stats().memoryBytes).toBe(0)
  expect(delta.length).toBeLessThan(blocks.length)
  expect((await joined(createDeltaDecoder().decode(delta, { base: bytesBase(older) }))).equals(newer)).toBe(true)
  const tail = newer.length % PAGE_BYTES
  expect(await inspectDelta(delta)).toMatchObject({ targetBytes: newer.length, blocks: 1, pages: { rawBytes: newer.length - tail } })
})

test('content that has moved is no image of a memory', async () => {
  const moved = Buffer.concat([Buffer.from('x'), older])
  const encoded = await joined(createDeltaEncoder({ memories: true }).encode(moved, { base: bytesBase(older) }))
  expect(encoded[VERSION_AT]).toBe(1)
})

test('a damaged one is refused wherever it is cut or changed', async () => {
  const decode = (bytes: Uint8Array): Promise<Buffer> => joined(createDeltaDecoder().decode(bytes, { base: bytesBase(older) }))
  const steps = IS_WHOLE ? 12 : 6
  for (let step = 0; step < steps; step += 1) {
    const at = Math.floor((step * (delta.length - 1)) / (steps - 1))
    const changed = Buffer.from(delta)
    changed[at] = (changed[at] ?? 0) ^ 0x10
    await expect(decode(changed), `changed at ${at}`).rejects.toMatchObject({ code: expect.stringMatching(/^ERR_HDE_/) })
    await expect(decode(delta.subarray(0, at)), `cut at ${at}`).rejects.toMatchObject({ code: 'ERR_HDE_CORRUPT' })
  }
  await expect(joined(createDeltaDecoder().decode(delta, { base: bytesBase(newer) }))).rejects.toMatchObject({
    code: 'ERR_HDE_BASELINE_MISSING',
  })
})

test('longer ones than a segment are read a stretch at a time', { timeout: 30_000 }, async () => {
  let mostBytes = 0
  const long = (memory: Buffer): DeltaBase => ({
    lengthBytes: WINDOW_BYTES + memory.length,
    async read(offset, lengthBytes) {
      mostBytes = Math.max(mostBytes, lengthBytes)
      const bytes = Buffer.alloc(lengthBytes)
      for (const start of [0, WINDOW_BYTES]) {
        if (offset < start + memory.length && start < offset + lengthBytes)
          memory.copy(bytes, Math.max(0, start - offset), Math.max(0, offset - start), offset + lengthBytes - start)
      }
      return bytes
    },
    [Symbol.asyncDispose]: async () => undefined,
  })
  const before = long(older)
  const after = long(memoryOf(pages, true))
  const encoder = createDeltaEncoder({ memories: true })
  const encoded = await joined(encoder.encode(after, { base: before }))
  expect(encoder.stats().memoryBytes).toBe(after.lengthBytes)
  let offset = 0
  for await (const part of createDeltaDecoder().decode(encoded, { base: before })) {
    expect(Buffer.compare(await after.read(offset, part.length), part)).toBe(0)
    offset += part.length
  }
  expect(offset).toBe(after.lengthBytes)
  expect(mostBytes).toBeLessThanOrEqual(64 << 20)
})

test('a signal ends both directions with its reason', async () => {
  const stop = AbortSignal.abort(new Error('enough'))
  await expect(joined(createDeltaEncoder({ memories: true }).encode(newer, { base: bytesBase(older), signal: stop }))).rejects.toBe(
    stop.reason,
  )
  await expect(joined(createDeltaDecoder().decode(delta, { base: bytesBase(older), signal: stop }))).rejects.toBe(stop.reason)
})
