import { expect, test } from 'vitest'
import { checkLinearizable, explore, IS_WHOLE, keyValueModel } from '../src/index.ts'
import { type Mistake, runRegister } from './quorum-register.ts'

function check(seed: number, mistake?: Mistake): void {
  const report = checkLinearizable(runRegister(seed, 3_000, mistake), keyValueModel)
  if (!report.isLinearizable) throw new Error(report.explanation)
}

test('a correct protocol is correct in any weather, and gets on when it is calm', () => {
  const seeds = IS_WHOLE ? 50 : 20
  expect(explore({ run: check, seeds })).toEqual({ runs: seeds })
})

test.each<Mistake>(['answers before its sync', 'reads without writing back', 'asks two of five'])(
  'finds a replica or client that %s',
  (mistake) => {
    expect(explore({ run: (seed) => check(seed, mistake), seeds: 300 })).toMatchObject({ failure: { isReproducible: true } })
  },
)
