import type { NetworkMode, RateAdvisor } from '@dwcp/interface'
import { expect, test } from 'vitest'
import { linkEncoding } from './link-encoding.ts'

const GIB = 2 ** 30
const GIGABIT = 117e6

interface Link {
  readonly mode: NetworkMode
  readonly probed?: number
  readonly forecast?: number
  readonly isInMemory?: boolean
  readonly isForced?: boolean
  readonly imageBytes?: number
}

test.each<[string, Link, string, number | undefined]>([
  ['a gigabit LAN keeps a baseline', { mode: 'datacenter', probed: GIGABIT }, 'hybrid', GIGABIT],
  ['so does one that a busy host has misnamed', { mode: 'internet', probed: GIGABIT }, 'internet', GIGABIT],
  ['traffic counts more than a probe', { mode: 'hybrid', probed: GIGABIT, forecast: 12e6 }, 'hybrid', 12e6],
  ['no image is made on a LAN that could not be kept', { mode: 'hybrid', probed: GIGABIT, imageBytes: 4 * GIB + 1 }, 'datacenter', GIGABIT],
  ['one that just fits is', { mode: 'hybrid', probed: GIGABIT, imageBytes: 4 * GIB }, 'hybrid', GIGABIT],
  ['a slow link has one of any size', { mode: 'internet', forecast: 12e6, imageBytes: 64 * GIB }, 'internet', 12e6],
  ['a link that is faster than packing gets raw pages', { mode: 'datacenter', probed: 1.2e9 }, 'datacenter', undefined],
  ['a far one of that rate keeps no baseline either', { mode: 'hybrid', forecast: 1.2e9 }, 'datacenter', 1.2e9],
  ['shared memory has no rate', { mode: 'datacenter', isInMemory: true, forecast: 12e6 }, 'datacenter', undefined],
  ['the class decides without a rate', { mode: 'internet' }, 'internet', undefined],
  ['a class that is configured stays', { mode: 'datacenter', isForced: true, forecast: GIGABIT }, 'datacenter', GIGABIT],
])('%s', (_, { forecast = 0, imageBytes = GIB, isForced, isInMemory = false, mode, probed }, profile, bytesPerSecond) => {
  const encoding = linkEncoding({
    links: {
      isNear: () => true,
      fewStreamsReach: () => true,
      mode: () => mode,
      isForced: () => isForced === true,
      isInMemory: () => isInMemory,
      estimatedBytesPerSecond: () => probed,
    },
    advisor: { forecast: () => ({ shareBytesPerSecond: { p50: forecast } }) } as unknown as RateAdvisor,
    clock: { monotonicMs: () => 0 },
    keepableBytes: 4 * GIB,
  })
  expect([encoding.profile('b', imageBytes), encoding.shareBytesPerSecond('b')]).toEqual([profile, bytesPerSecond])
})

test.each<[string, number, boolean, boolean]>([
  ['a gigabit LAN that a busy host has measured', 40e6, true, true],
  ['a LAN of 100 Mbit/s', 12e6, true, false],
  ['a far gigabit', GIGABIT, false, false],
])('whether a pipe is used: %s', (_, probed, isNear, isPiped) => {
  const { outrunsDeltas } = linkEncoding({
    links: {
      isNear: () => isNear,
      fewStreamsReach: () => true,
      mode: () => 'internet',
      isForced: () => false,
      isInMemory: () => false,
      estimatedBytesPerSecond: () => probed,
    },
    advisor: { forecast: () => ({ shareBytesPerSecond: { p50: 0 } }) } as unknown as RateAdvisor,
    clock: { monotonicMs: () => 0 },
    keepableBytes: 4 * GIB,
  })
  expect(outrunsDeltas('b')).toBe(isPiped)
  expect(outrunsDeltas('b', true)).toBe(isNear)
})

test.each<[string, number, boolean, boolean]>([
  ['100 Mbit/s', 12e6, true, true],
  ['a link that only many streams fill', 12e6, false, false],
  ['a link that needs deltas', 5.9e6, true, false],
  ['a link whose rate is not known', 0, true, false],
])('whether a pipe leads to a far replica: %s', (_, probed, isReached, isPiped) => {
  const { outrunsDeltas } = linkEncoding({
    links: {
      isNear: () => false,
      fewStreamsReach: () => isReached,
      mode: () => 'internet',
      isForced: () => false,
      isInMemory: () => false,
      estimatedBytesPerSecond: () => probed,
    },
    advisor: { forecast: () => ({ shareBytesPerSecond: { p50: 0 } }) } as unknown as RateAdvisor,
    clock: { monotonicMs: () => 0 },
    keepableBytes: 4 * GIB,
  })
  expect([outrunsDeltas('b', false, true), outrunsDeltas('b')]).toEqual([isPiped, false])
})
