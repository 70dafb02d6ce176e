import { explore, shareOf } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { simulateWith } from '../raft/mutant.ts'
import { ATTACKS, type simulate as unbundled } from './simulation.ts'

const MINUTES = Number(process.env['DWCP_PBFT_MINUTES'] ?? 0)
const SEEDS = MINUTES > 0 ? Number.POSITIVE_INFINITY : Number(process.env['DWCP_PBFT_SEEDS'] ?? 2)
// A run for some minutes begins at the current time, so that it does not repeat the seeds of the last one.
const FROM = Number(process.env['DWCP_SEED'] ?? (MINUTES > 0 ? Date.now() : 1))
const LONG = { timeout: 3_600_000 + MINUTES * 60_000 }

const simulate = await simulateWith<typeof unbundled>(undefined, 'test/pbft/simulation.ts')

test('whatever f members do, the others execute the same commands once and in order, and answer again', LONG, () => {
  const endMs = performance.now() + MINUTES * 60_000
  let entries = 0
  const run = (seed: number): void => {
    const course = simulate(seed)
    entries += course.entries
    expect(course.attack === 'none' || course.lies > 0, `seed ${seed}: "${course.attack}" has not happened`).toBe(true)
  }
  const { failure, runs } = explore({ run, seeds: SEEDS, from: FROM, goOn: () => MINUTES === 0 || performance.now() < endMs })
  console.log(`${runs} seeds of PBFT from ${FROM} on, ${entries} entries`)
  if (failure) throw failure.error
  // Otherwise nothing was tested.
  expect(entries / runs).toBeGreaterThan(5)
})

test.each(shareOf('attacks', ATTACKS, 2))('the group withstands $name', LONG, ({ name, needsFaults = false }) => {
  expect(simulate(FROM, { attack: name, isFair: !needsFaults }).lies).toBeGreaterThan(0)
})

test('with f + 1 liars the checker finds that honest members execute different things', LONG, () => {
  const { failure } = explore({
    run: (seed) => simulate(seed, { attack: 'twins under one key', members: 4, hasTooManyLiars: true, isFair: true }),
    seeds: 10,
  })
  expect(failure?.error.message).toMatch(/decides another batch|applies another entry/)
})

test('timeouts double when views fail, and come down again', LONG, () => {
  expect(simulate(2, { attack: 'none', isFair: true, probesTimeouts: true }).views).toBeGreaterThanOrEqual(5)
})
