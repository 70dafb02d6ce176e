import { afterEach, expect, test, vi } from 'vitest'
import { shareOf } from './share.ts'

const VALUES = ['a', 'b', 'c', 'd', 'e']
afterEach(() => void vi.unstubAllEnvs())

function shareWith(seed: number, name = 'letters'): readonly string[] {
  vi.stubEnv('DWCP_WHOLE', undefined)
  vi.stubEnv('DWCP_SEED', String(seed))
  return shareOf(name, VALUES, 2)
}

test('a share keeps the order of its values, and is the same whatever the seed', () => {
  const share = shareWith(1)
  expect(share).toHaveLength(2)
  expect(share).toEqual(share.toSorted())
  for (let seed = 2; seed < 20; seed += 1) expect(shareWith(seed)).toEqual(share)
  expect(new Set(VALUES.map((name) => shareWith(1, name).join())).size).toBeGreaterThan(1)
})

test('a whole run gets everything', () => {
  vi.stubEnv('DWCP_WHOLE', '1')
  expect(shareOf('letters', VALUES, 2)).toEqual(VALUES)
})
