import { expect, test } from 'vitest'
import { type ArrivalFacts, chooseArrival } from './choose-arrival.ts'

const KNOWN = 'xxh3-128:known'
const ROOM: Record<string, number> = { whole: 100, [KNOWN]: 7 }
const EMPTY: ArrivalFacts = {
  hasCurrentReplica: false,
  oldCopy: undefined,
  spaceFor: (state) => ROOM[state],
  availableBytes: 1000,
  disks: [{}],
  hasBaseline: false,
  hasAddon: true,
}
const copy = (state?: `xxh3-128:${string}`, isOfSameDisks = true) => ({ oldCopy: { state, fileBytes: 80, isOfSameDisks } })

test.each<[string, Partial<ArrivalFacts>, string, number, string?]>([
  ['nothing', {}, 'source', 100],
  ['a current replica', { hasCurrentReplica: true }, 'replica', 0],
  ['a current replica, and no room', { hasCurrentReplica: true, availableBytes: 0 }, 'replica', 0],
  ['a current replica beside an old copy', { hasCurrentReplica: true, ...copy(KNOWN) }, 'replica', -80],
  ['a copy in a state that the source knows', copy(KNOWN), 'known state', 7, KNOWN],
  ['such a copy, since which nothing was written', { ...copy(KNOWN), spaceFor: () => 0 }, 'known state', 0, KNOWN],
  ['a copy in a state that the source has forgotten', copy('xxh3-128:forgotten'), 'old copy', 100],
  ['a copy in no state', copy(), 'old copy', 100],
  ['such a copy, and just the room for both', { ...copy(), availableBytes: 100 }, 'old copy', 100],
  ['such a copy, and a byte less', { ...copy(), availableBytes: 99 }, 'source', 20],
  ['the copy of another machine with that name', copy(undefined, false), 'source', 20],
  ['nothing, and a source that names no room', { spaceFor: () => undefined }, 'source', 0],
])('the disks of a target that has %s', (_, facts, disksFrom, spaceBytes, state) => {
  expect(chooseArrival({ ...EMPTY, ...facts })).toEqual({ disksFrom, spaceBytes, state, pagesFrom: expect.any(String) })
})

test.each<[string, Partial<ArrivalFacts>, string]>([
  ['disks', {}, 'files'],
  ['only a baseline', { disks: [], hasBaseline: true }, 'files'],
  ['neither', { disks: [] }, 'nowhere'],
  ['both, and no addon', { hasBaseline: true, hasAddon: false }, 'nowhere'],
  ['a current replica', { hasCurrentReplica: true }, 'equal disks'],
  ['a current replica and a baseline', { hasCurrentReplica: true, hasBaseline: true }, 'files'],
  ['a current replica over a base', { hasCurrentReplica: true, disks: [{}, { base: 'debian.qcow2' }] }, 'files'],
])('the pages of a target that has %s', (_, facts, pagesFrom) => {
  expect(chooseArrival({ ...EMPTY, ...facts }).pagesFrom).toBe(pagesFrom)
})
