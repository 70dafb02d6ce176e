import { expect, test } from 'vitest'
import { encodePrepareAnswer, parsePrepareAnswer } from './migration-messages.ts'

test('the answer to prepare is the one list of digests that 3.4.0 reads', () => {
  const answer = { baselines: ['sha-256:11111111'], keptState: 'xxh3-128:22222222', extensions: ['pipe', 'notes'] } as const
  const have = ['sha-256:11111111', 'former-xxh3-128:22222222', 'former-with-pipe:00000000', 'former-with-notes:00000000']
  expect(encodePrepareAnswer(answer)).toEqual({ have })
  expect(parsePrepareAnswer({ have })).toEqual(answer)
  expect(parsePrepareAnswer({ have: have.slice(2) })).toEqual({ ...answer, baselines: [], keptState: undefined })
  expect(parsePrepareAnswer({})).toBeUndefined()
})

test('the oldest baselines are left out where the list would have more than 64 entries', () => {
  const baselines = Array.from({ length: 64 }, (_, index) => `sha-256:${10_000_000 + index}` as const)
  const parsed = parsePrepareAnswer(encodePrepareAnswer({ baselines, keptState: undefined, extensions: ['pipe'] }))
  expect(parsed).toEqual({ baselines: baselines.slice(0, 63), keptState: undefined, extensions: ['pipe'] })
})
