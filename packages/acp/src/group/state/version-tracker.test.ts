import { expect, test } from 'vitest'
import { configurationFrom, NO_MEMBERS, stateOf } from '../../raft/configuration.ts'
import { type MachineVersions, VersionTracker } from './version-tracker.ts'

const able = (min: number, max: number): MachineVersions => new Map([['kv', [min, max]]])
const joint = configurationFrom({ ...stateOf(NO_MEMBERS), incoming: ['a', 'b'], outgoing: ['a', 'c'], learners: ['d'] })

test('all members count, those that leave and those that only learn as well', () => {
  const census = new VersionTracker(1000)
  for (const member of ['a', 'b', 'c']) census.report(member, able(1, 3), 0)
  expect(census.commonVersion('kv', joint, 0)).toBeUndefined()
  census.report('d', able(1, 2), 0)
  expect(census.commonVersion('kv', joint, 0)).toBe(2)
  expect(census.commonVersion('other', joint, 0)).toBeUndefined()
})

test('where one knows only what another has given up, there is no version for all', () => {
  const census = new VersionTracker(1000)
  for (const member of ['a', 'b', 'c']) census.report(member, able(3, 4), 0)
  census.report('d', able(1, 2), 0)
  expect(census.commonVersion('kv', joint, 0)).toBeUndefined()
})

test('who has fallen silent may come back with older software', () => {
  const census = new VersionTracker(1000)
  for (const member of ['a', 'b', 'c', 'd']) census.report(member, able(1, 2), 0)
  for (const member of ['a', 'b', 'c']) census.report(member, able(1, 2), 900)
  expect(census.commonVersion('kv', joint, 999)).toBe(2)
  expect(census.commonVersion('kv', joint, 1000)).toBeUndefined()
})

test('a silent learner counts with what every learner can apply, and with no more; a silent voter does not', () => {
  const census = new VersionTracker(1000, able(1, 2))
  for (const member of ['a', 'b']) census.report(member, new Map([...able(1, 3), ['other', [1, 2]]]), 0)
  expect(census.commonVersion('kv', joint, 0)).toBeUndefined()
  census.report('c', new Map([...able(1, 3), ['other', [1, 2]]]), 0)
  expect([census.commonVersion('kv', joint, 0), census.commonVersion('other', joint, 0)]).toEqual([2, undefined])
})

test('what a learner reports outweighs what is assumed of it', () => {
  const census = new VersionTracker(1000, able(1, 2))
  for (const member of ['a', 'b', 'c']) census.report(member, able(1, 3), 0)
  const agreed = [able(1, 1), able(1, 3), new Map()].map((versions) => {
    census.report('d', versions, 0)
    return census.commonVersion('kv', joint, 0)
  })
  expect(agreed).toEqual([1, 3, undefined])
})
