import { loadHash } from '@dwcp/native-rdma/hash'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { BLOCKS_AHEAD } from '../protocol/frame-bodies.ts'
import { ReceivedBlocks } from './received-blocks.ts'

const hash = await loadHash()
const digestOf = (block: number): Uint8Array => hash.xxh3_128(Uint8Array.of(block, block >> 8))

test('an object is complete when every block is here, in any order, and its digest covers the blocks’ digests', async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 0, max: 300 }), fc.iterator(fc.nat(), { minLength: Infinity }), (count, draws) => {
      const map = new ReceivedBlocks(count)
      const left = Array.from({ length: count }, (_, block) => block)
      for (const draw of draws) {
        if (left.length === 0) break
        expect(map.isWhole).toBe(false)
        const [block = 0] = left.splice(draw % left.length, 1)
        map.addReceived(block, digestOf(block))
        map.addReceived(block, digestOf(block))
      }
      expect(map.isWhole).toBe(true)
      const all = Buffer.concat(Array.from({ length: count }, (_, block) => digestOf(block)))
      expect(Buffer.from(map.digest(hash))).toEqual(Buffer.from(hash.xxh3_128(all)))
    }),
  )
})

test('claimed blocks are reported in ascending ranges of at most 1024, until they are refused', () => {
  const map = new ReceivedBlocks(5000)
  for (let block = 0; block < 3000; block += 1) if (block % 1500 !== 7) map.addFromJournal(block, digestOf(block))
  const ranges = map.claims(hash, 100)
  expect(ranges.map(({ first, count }) => [first, count])).toEqual([
    [0, 7],
    [8, 1024],
    [1032, 475],
    [1508, 1024],
    [2532, 468],
  ])
  const [{ digest } = { digest: undefined }] = ranges
  expect(digest).toEqual(hash.xxh3_128(Buffer.concat([0, 1, 2, 3, 4, 5, 6].map(digestOf))))
  map.refuse(4)
  expect([map.isClaimed(3), map.isClaimed(4), map.isClaimed(5)]).toEqual([true, false, true])
})

test('a claimed block counts when both ends have checked it, and is not counted again when it arrives', () => {
  const claimed = (): ReceivedBlocks => {
    const map = new ReceivedBlocks(3)
    for (const block of [0, 1, 2]) map.addFromJournal(block, digestOf(block))
    return map
  }
  const looks = [
    (map: ReceivedBlocks) => [0, 1, 2].forEach((block) => map.confirm(block)),
    (map: ReceivedBlocks) => map.applyComparison(0, 3, true),
  ]
  for (const order of [looks, looks.toReversed()]) {
    const map = claimed()
    for (const look of order) {
      expect(map.isWhole).toBe(false)
      look(map)
      look(map)
    }
    expect(map.isWhole).toBe(true)
    map.addReceived(1, digestOf(7))
    expect([map.isWhole, map.hasArrived(1), map.isClaimed(1)]).toEqual([true, true, false])
    map.applyComparison(1, 2, false)
    expect([map.isWhole, map.hasArrived(1), map.isClaimed(2)]).toEqual([false, true, false])
    map.addReceived(2, digestOf(2))
    expect(map.isWhole).toBe(true)
  }
})

test('claims that do not fit into the ranges are dropped', () => {
  const map = new ReceivedBlocks(100)
  for (const block of [1, 3, 5]) map.addFromJournal(block, digestOf(block))
  expect(map.claims(hash, 2).map(({ first }) => first)).toEqual([1, 3])
  expect(map.isClaimed(5)).toBe(false)
})

test('a block may be ahead of the first missing one by a limit, which moves on with that one', () => {
  const map = new ReceivedBlocks(2 * BLOCKS_AHEAD)
  expect([map.mayArrive(BLOCKS_AHEAD), map.mayArrive(BLOCKS_AHEAD + 1), map.mayArrive(2 * BLOCKS_AHEAD)]).toEqual([true, false, false])
  map.addReceived(BLOCKS_AHEAD, digestOf(1))
  map.addFromJournal(0, digestOf(0))
  expect(map.mayArrive(BLOCKS_AHEAD + 1)).toBe(true)
  // Blocks that were sent before the claim was refused may still arrive.
  map.refuse(0)
  expect(map.mayArrive(BLOCKS_AHEAD + 1)).toBe(true)
})
