import { explore } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { simulate } from './simulation.ts'

const MINUTES = Number(process.env['DWCP_RAFT_MINUTES'] ?? 0)
const SEEDS = MINUTES > 0 ? Number.POSITIVE_INFINITY : Number(process.env['DWCP_RAFT_SEEDS'] ?? 20)
// A run for some minutes begins at the current time, so that it does not repeat the seeds of the last one.
const FROM = Number(process.env['DWCP_SEED'] ?? (MINUTES > 0 ? Date.now() : 1))
const REPORT_MS = 60_000
/** In one of so many simulations, the fan-out is 1. Two learners then have a feeder, and further ones form a chain. */
const FED = 2

test('whatever happens to a group, what was answered stays so, and it answers again', { timeout: 600_000 + MINUTES * 60_000 }, () => {
  const beganMs = performance.now()
  let reportedMs = beganMs
  let answered = 0
  let leaders = 0
  let done = 0
  const report = (): void => {
    reportedMs = performance.now()
    console.log(`${done} seeds from ${FROM} on, ${Math.round((done * 3_600_000) / (reportedMs - beganMs))} an hour`)
  }
  const run = (seed: number): void => {
    const course = simulate(seed, undefined, seed % FED === 1 ? 1 : undefined)
    answered += course.answered
    leaders += course.leaders
    done += 1
  }
  const goOn = (): boolean => {
    if (performance.now() > reportedMs + REPORT_MS) report()
    return MINUTES === 0 || performance.now() < beganMs + MINUTES * 60_000
  }
  const { failure } = explore({ run, seeds: SEEDS, from: FROM, goOn })
  report()
  if (failure) throw failure.error
  // Otherwise nothing was tested.
  expect(answered / done).toBeGreaterThan(20)
  expect(leaders / done).toBeGreaterThan(2)
})
