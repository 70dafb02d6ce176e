import { randomBytes } from 'node:crypto'
import { expect, test } from 'vitest'
import { BoundedShadow } from '../source/bounded-shadow.ts'
import { presentPages } from './present-pages.ts'
import { SearchBudget } from './search-budget.ts'
import { hintsMessage, WantedPages } from './wanted-pages.ts'

const MIB_PAGES = 256
const hinted = (pages: number[], hints: Uint8Array[], after: number) => hintsMessage(Uint32Array.from(pages), Buffer.concat(hints), after)

test('each wanted page is found once, at the first place that has its hint and lies in the file', () => {
  const one = randomBytes(6)
  const two = randomBytes(6)
  const three = randomBytes(6)
  const wanted = new WantedPages([hinted([4, 9], [one, two], 0), hinted([70_000, 70_001], [one, three], 9)])
  const found: number[][] = []
  wanted.match(
    Buffer.concat([two, randomBytes(6), one, two, one]),
    (index) => (index === 0 ? undefined : index * 4096),
    (index, offset) => found.push([wanted.pages[index] as number, offset]),
  )
  expect(found).toEqual([
    [70_000, 8192],
    [4, 8192],
    [9, 12_288],
  ])
  expect(() => new WantedPages([hinted([4, 4], [one, two], 0)])).toThrow('out of order')
})

test('pages that were only read are not looked at, and shared ones only where they may have content', () => {
  const flags = { untouched: 0, own: 0x81, swapped: 0x40, zerosOrMerged: 0x80, hugeZerosOrOfFile: 0xa0, ownOfFile: 0xa1 }
  const entries = Uint8Array.from(Object.values(flags).flatMap((last) => [0, 0, 0, 0, 0, 0, 0, last]))
  const present = (sharing: 'none' | 'merged' | 'file') => [...presentPages(entries, 0, sharing)].map((page) => Object.keys(flags)[page])
  expect(present('none')).toEqual(['own', 'swapped', 'ownOfFile'])
  expect(present('merged')).toEqual(['own', 'swapped', 'zerosOrMerged', 'ownOfFile'])
  expect(present('file')).toEqual(Object.keys(flags).slice(1))
})

test('looking ends when the link would have been quicker, but not before it has seen enough to know', () => {
  const searchAt = (linkMibPerSecond: number, diskMibPerSecond: number): number => {
    const budget = new SearchBudget(linkMibPerSecond * 2 ** 20)
    let mib = 0
    for (; mib < 4096 && budget.isLeft; mib++) {
      budget.spend(MIB_PAGES, 1000 / diskMibPerSecond)
      budget.save(MIB_PAGES)
    }
    return mib
  }
  expect([searchAt(100, 200), searchAt(1000, 200)]).toEqual([4096, 128])
})

test("the encoder's image takes a small guest whole, of a large one only small rounds, and never more than 384 MiB", () => {
  const keptMib = (shadow: BoundedShadow, firstMib: number, roundMib: number): number => {
    if (firstMib > 0) shadow.expect(roundMib * 2 ** 20)
    const chunks = Array.from({ length: roundMib }, (_, mib) =>
      new Uint32Array(MIB_PAGES).map((__, page) => (firstMib + mib) * MIB_PAGES + page),
    )
    return chunks.filter((pages) => shadow.admit(pages) === 'kept').length
  }
  const small = new BoundedShadow(1 << 20, 600 * 2 ** 20)
  const large = new BoundedShadow(1 << 20, 2 ** 31)
  expect([keptMib(small, 0, 300), keptMib(small, 1, 200), small.isWhole]).toEqual([300, 200, true])
  expect([keptMib(small, 300, 100), keptMib(small, 400, 60), keptMib(small, 500, 60), small.isWhole]).toEqual([20, 60, 4, false])
  expect([keptMib(large, 0, 2000), keptMib(large, 1, 500), keptMib(large, 600, 60), large.isWhole]).toEqual([0, 0, 60, false])
})
