import { expect, test } from 'vitest'
import { FEATURE_LEVEL, supports } from './features.ts'

test.each([
  { node: 'that has announced nothing', metadata: undefined, first: false, second: false },
  { node: 'of 3.4.0', metadata: { level: 49 }, first: false, second: false },
  { node: 'of the next level', metadata: { level: 50 }, first: true, second: false },
  { node: 'of a later version', metadata: { level: FEATURE_LEVEL + 5 }, first: true, second: true },
])('a node $node supports what its version knew', ({ metadata, first, second }) => {
  expect([supports(metadata, 'prepared-drains'), supports(metadata, 'uids')]).toEqual([first, second])
})
