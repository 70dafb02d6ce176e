import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { seededRandom } from '@dwcp/base'
import { PAGE_BYTES, pageRange } from '@dwcp/base/moves'
import { expect, onTestFinished, test } from 'vitest'
import { BLOCK_BYTES } from '../module/program-memory.ts'
import { applyDiff, commonDiff, diffOf, imageOf, SCRATCH } from './heap-diff.ts'
import { LaterRules } from './later-rules.ts'
import { PagedMemory } from './paged-memory.ts'
import { keyOf, ShardStore, textIn } from './shard-store.ts'

const bytesOf = (memory: PagedMemory): Buffer =>
  Buffer.from(memory.read(pageRange(0, memory.lengthBytes / PAGE_BYTES), new ArrayBuffer(memory.lengthBytes)))

test('a store equals a map through random changes, whatever its cache holds, and its tracked pages bring an image up to date', () => {
  const directory = mkdtempSync(join(tmpdir(), 'dwcp-tree-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const random = seededRandom(1)
  const upTo = (limit: number): number => Math.floor(random() * limit)
  const model = new Map<string, Buffer>()
  const whole = new PagedMemory(64 << 20)
  const change = (stores: readonly ShardStore[], times: number): void => {
    for (let left = times; left > 0; left--) {
      const number = upTo(400)
      const name = `${number % 20 === 0 ? '€'.repeat(900) : ''}${number}.`
      const value = Buffer.alloc(upTo(3) === 0 ? 0 : upTo(upTo(8) === 0 ? 9000 : 600), left)
      model.set(name, value)
      for (const store of stores) store.setBlob(keyOf(9, [], name), value)
    }
  }
  const wholeStore = new ShardStore(whole, new LaterRules())
  change([wholeStore], 600)
  const path = join(directory, 'image')
  const image = Buffer.concat([bytesOf(whole)], 8 << 20)
  writeFileSync(path, Buffer.concat([Buffer.alloc(100), bytesOf(whole)]))
  const paged = new PagedMemory(64 << 20, {
    directory,
    cacheBytes: 3 * BLOCK_BYTES,
    image: { path, startBytes: 100, memoryBytes: whole.lengthBytes },
  })
  const store = new ShardStore(paged, new LaterRules())
  const tracker = paged.track()
  change([wholeStore, store], 1500)
  for (const [name, value] of model) expect(value.equals(store.getBlob(keyOf(9, [], name)) ?? Buffer.alloc(0)), name).toBe(true)
  const names = store.keys(keyOf(9, []), Infinity).map((key) => textIn(key.subarray(0, -4)))
  expect([...new Set(names)]).toEqual([...model].flatMap(([name, { length }]) => (length > 0 ? [name] : [])).toSorted())
  for (const page of tracker.collect()) image.set(paged.read(Uint32Array.of(page), new ArrayBuffer(PAGE_BYTES)), page * PAGE_BYTES)
  expect([bytesOf(paged).equals(bytesOf(whole)), image.subarray(0, paged.lengthBytes).equals(bytesOf(whole))]).toEqual([true, true])
  for (const name of model.keys()) store.setBlob(keyOf(9, [], name))
  expect([store.tree.usedBytes, readdirSync(directory)]).toEqual([2 * BLOCK_BYTES, ['image']])
})

test('a difference makes one heap of another and takes that back, and leaves out the stack', () => {
  const random = seededRandom(2)
  const scribbled = (image: ArrayBuffer): ArrayBuffer => {
    const bytes = new Uint8Array(image)
    for (let left = 2000; left > 0; left--) bytes[SCRATCH[1] + Math.floor(random() ** 4 * (bytes.length - SCRATCH[1]))] = random() * 256
    return image
  }
  const base = scribbled(new ArrayBuffer(18 << 16))
  const heap = new Uint8Array(20 << 16)
  heap.set(new Uint8Array(base))
  heap[7] = 1
  const diff = diffOf(scribbled(heap.buffer), 20, base)
  const image = imageOf([diffOf(base, 18, new ArrayBuffer(0)), diff])
  expect(Buffer.from(image).equals(heap)).toBe(true)
  applyDiff(image, diff)
  expect(Buffer.from(image).equals(Buffer.concat([Buffer.from(base)], heap.length))).toBe(true)
  expect(diffOf(heap.fill(9, ...SCRATCH).buffer, 20, base)).toEqual(diff)
  expect([commonDiff(diff, diff), commonDiff(diff, Uint8Array.of(20))]).toEqual([diff, Uint8Array.of(20)])
})
