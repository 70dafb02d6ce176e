import { once } from 'node:events'
import { existsSync, readFileSync } from 'node:fs'
import { Worker } from 'node:worker_threads'
import { expect, onTestFinished, test } from 'vitest'
import { say, seeded } from '../../test/implementations.ts'
import { loadAddon } from '../addon/addon.ts'
import { loadHash } from '../hash.ts'
import { copyRuns, memorySink, memorySource } from '../internal-pipe.ts'
import { trackDirtyPages } from '../memory.ts'
import { changedPages, copyPages, lendMemory } from './lent-memory.ts'

const PAGE_BYTES = 4096
const WASM_PAGE = 65_536
const hash = await loadHash()
const found = loadAddon()
const isNative = 'addon' in found
if (!isNative) say(`LENT MEMORIES NOT TESTED: ${found.problem}`)

/** Every third page holds only zeros. */
function filled(pages: number): WebAssembly.Memory {
  const next = seeded(pages)
  const memory = new WebAssembly.Memory({ initial: pages, maximum: 64 })
  const words = new Uint32Array(memory.buffer)
  for (let at = 0; at < words.length; at += 1) if (Math.floor((at * 4) / PAGE_BYTES) % 3 !== 0) words[at] = next()
  return memory
}

test.runIf(isNative)('pages are copied with their hashes, and those of zeros are left out', async () => {
  const memory = filled(2)
  const loan = lendMemory(() => memory.buffer, 64 * WASM_PAGE)
  if (loan === undefined) throw new Error('a WebAssembly memory is not lent')
  const bytes = new Uint8Array(memory.buffer)
  const pages = Uint32Array.of(1, 2, 3, 31)
  const into = new Uint8Array(100 + pages.length * PAGE_BYTES)
  const { count, hashes, held } = await copyPages(loan.renew(), pages, into, { pageBytes: PAGE_BYTES, offsetBytes: 100 })
  const pageOf = (page: number): Uint8Array => bytes.subarray(page * PAGE_BYTES, (page + 1) * PAGE_BYTES)
  expect([count, ...held]).toEqual([3, 1, 1, 0, 1])
  expect(Buffer.compare(into.subarray(100, 100 + 3 * PAGE_BYTES), Buffer.concat([pageOf(1), pageOf(2), pageOf(31)]))).toBe(0)
  expect(Buffer.compare(hashes, Buffer.concat([...pages].map((page) => hash.xxh3_128(pageOf(page)))))).toBe(0)
  loan.end()
})

test.runIf(isNative)('what has changed is found by hashes, also in what the memory has grown by', async () => {
  const memory = filled(2)
  const known = hash.hashPages(new Uint8Array(memory.buffer), PAGE_BYTES)
  const loan = lendMemory(() => memory.buffer, 64 * WASM_PAGE)
  if (loan === undefined) throw new Error('a WebAssembly memory is not lent')
  expect([...(await changedPages(loan.renew(), known, { pageBytes: PAGE_BYTES }))]).toEqual([])
  new Uint8Array(memory.buffer).fill(9, 5 * PAGE_BYTES, 5 * PAGE_BYTES + 8)
  memory.grow(1)
  new Uint8Array(memory.buffer)[40 * PAGE_BYTES] = 1
  const grown = Array.from({ length: 16 }, (_, page) => 32 + page)
  expect([...(await changedPages(loan.renew(), known, { pageBytes: PAGE_BYTES }))]).toEqual([5, ...grown])
  expect([...(await changedPages(loan.renew(), known, { pageBytes: PAGE_BYTES, first: 6, count: 27 }))]).toEqual([32])
  loan.end()
})

test.runIf(isNative)('no job gets at a memory behind its end, or after it was taken back', async () => {
  const memory = filled(1)
  const loan = lendMemory(() => memory.buffer, WASM_PAGE)
  if (loan === undefined) throw new Error('a WebAssembly memory is not lent')
  const lent = loan.renew()
  const copy = (page: number): Promise<unknown> =>
    copyPages(lent, Uint32Array.of(page), new Uint8Array(PAGE_BYTES), { pageBytes: PAGE_BYTES, offsetBytes: 0 })
  await copy(15)
  await expect(copy(16)).rejects.toMatchObject({ code: 'ERR_NATIVE_UNAVAILABLE' })
  await expect(
    copyPages(lent, Uint32Array.of(1, 2), new Uint8Array(2 * PAGE_BYTES), { pageBytes: PAGE_BYTES, offsetBytes: 1 }),
  ).rejects.toThrow(RangeError)
  loan.end()
  loan.end()
  await expect(copy(1)).rejects.toMatchObject({ code: 'ERR_NATIVE_UNAVAILABLE' })
  expect(() => loan.renew()).toThrow(expect.objectContaining({ code: 'ERR_NATIVE_UNAVAILABLE' }))
})

test.runIf(isNative)('a memory that would have to move in order to grow is not lent', () => {
  expect(lendMemory(() => new ArrayBuffer(WASM_PAGE), 2 ** 46)).toBeUndefined()
})

/** A worker that lends its memory and writes to it until it is stopped. */
const OWNER = `
const { parentPort, workerData } = require('node:worker_threads')
const addon = { exports: {} }
process.dlopen(addon, workerData.file)
const memory = new WebAssembly.Memory({ initial: 512, maximum: 512 })
new Uint8Array(memory.buffer).fill(1)
globalThis.loan = addon.exports.memoryLend(memory.buffer, memory.buffer.byteLength)
parentPort.postMessage({ lent: addon.exports.memoryNumber(globalThis.loan), lengthBytes: memory.buffer.byteLength })
for (const words = new Uint32Array(memory.buffer); ; ) words[Math.floor(Math.random() * words.length)] += 1
`

test.runIf(isNative)('a thread that ends while jobs read its memory waits for them', async () => {
  const { createRequire } = await import('node:module')
  const file = createRequire(import.meta.url)('node-gyp-build').path(new URL('../..', import.meta.url).pathname)
  const pages = Uint32Array.from({ length: 8192 }, (_, page) => page)
  for (let round = 0; round < 5; round += 1) {
    const owner = new Worker(OWNER, { eval: true, workerData: { file } })
    const [lent] = await once(owner, 'message')
    const buffers = Array.from({ length: 4 }, () => new Uint8Array(pages.length * PAGE_BYTES))
    const copies = buffers.map((into) => copyPages(lent, pages, into, { pageBytes: PAGE_BYTES, offsetBytes: 0 }))
    const settled = Promise.allSettled(copies)
    await owner.terminate()
    for (const copy of await settled) {
      if (copy.status === 'fulfilled') expect(copy.value.count).toBe(pages.length)
      else expect(copy.reason).toMatchObject({ code: 'ERR_NATIVE_UNAVAILABLE' })
    }
  }
})

const MIB = 2 ** 20

/** Returns how many MiB of this process may get huge pages. */
function advisedMiB(): number {
  const mappings = readFileSync('/proc/self/smaps', 'utf8').matchAll(/^Size: +(\d+) kB$.*?^VmFlags:(.*?)$/gms)
  return [...mappings].reduce((sum, [, kib, flags]) => sum + (flags?.includes(' hg') ? Number(kib) / 1024 : 0), 0)
}

test.runIf(isNative && existsSync('/sys/kernel/mm/transparent_hugepage'))(
  'a sink takes huge pages only behind a long stretch without gaps, and their writes are still tracked page by page',
  async () => {
    const lengthBytes = 48 * MIB
    const pages = Uint32Array.from({ length: lengthBytes / PAGE_BYTES }, (_, page) => page)
    const kept: WebAssembly.Memory[] = []
    const lend = () => {
      const memory = new WebAssembly.Memory({ initial: lengthBytes / WASM_PAGE, maximum: lengthBytes / WASM_PAGE })
      const loan = lendMemory(() => memory.buffer, lengthBytes)
      if (loan === undefined) throw new Error('a WebAssembly memory is not lent')
      kept.push(memory)
      onTestFinished(() => loan.end())
      return { bytes: Buffer.from(memory.buffer), lent: loan.renew() }
    }
    const from = lend()
    const copy = async () => {
      const to = lend()
      const beforeMiB = advisedMiB()
      for await (const _run of copyRuns(memorySource(from.lent), memorySink(to.lent), { pages, isUrgent: true }));
      expect(to.bytes.equals(from.bytes)).toBe(true)
      return { ...to, hugeMiB: advisedMiB() - beforeMiB }
    }
    for (let at = 0; at < lengthBytes; at += 8 * MIB) from.bytes.fill(1, at, at + 7 * MIB)
    expect((await copy()).hugeMiB).toBe(0)

    from.bytes.fill(2, 0, 40 * MIB).fill(0, 40 * MIB)
    let dense = await copy()
    // Each run begins a new stretch, and on a busy host it may end before that is long enough.
    for (let attempt = 0; attempt < 20 && dense.hugeMiB === 0; attempt++) dense = await copy()
    expect(dense.hugeMiB).toBeGreaterThan(0)
    expect(dense.hugeMiB).toBeLessThanOrEqual(32)
    const tracker = trackDirtyPages(() => dense.bytes.buffer)
    onTestFinished(() => tracker.close())
    const written = pages.filter((page) => page % 500 === 7)
    for (const page of written) dense.bytes[page * PAGE_BYTES] = 3
    expect(tracker.collect()).toEqual(written)
  },
)
