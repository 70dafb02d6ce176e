import { expect, test } from 'vitest'
import { FEATURE_LEVEL, supports } from './features.ts'

test.each([
  { node: 'that has announced nothing', metadata: undefined, holds: false, levels: false },
  { node: 'of an alpha', metadata: {}, holds: false, levels: false },
  { node: 'of 3.0.0', metadata: { holds: true }, holds: true, levels: false },
  { node: 'of the first level', metadata: { holds: true, level: 7 }, holds: true, levels: true },
  { node: 'of a later version', metadata: { level: FEATURE_LEVEL + 5 }, holds: true, levels: true },
])('a node $node supports what its version knew', ({ metadata, holds, levels }) => {
  expect([supports(metadata, 'forwarded-orders'), supports(metadata, 'holds'), supports(metadata, 'levels')]).toEqual([
    holds,
    holds,
    levels,
  ])
})
