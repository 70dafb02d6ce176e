import { IS_WHOLE } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { liveFed } from './fed-life.ts'

const SEEDS = Number(process.env['DWCP_LIFE_SEEDS'] ?? (IS_WHOLE ? 10 : 2))
const FROM = Number(process.env['DWCP_SEED'] ?? 1)

test('learners write and read while their feeders die, hang, lag and are cut off', { timeout: 600_000 }, async () => {
  const courses = []
  for (let seed = FROM; seed < FROM + SEEDS; seed += 1) courses.push(await liveFed(seed))
  console.log(`After one fault, the longest write took ${Math.max(...courses.map((one) => one.longestTimeouts))} election timeouts`)
  // Otherwise nothing was tested.
  expect(Math.min(...courses.map(({ answered }) => answered))).toBeGreaterThan(50)
  expect(new Set(courses.flatMap(({ faults }) => faults)).size).toBeGreaterThan(3)
})

test('learners are admitted although the entries that admit them cause snapshots', { timeout: 60_000 }, async () => {
  await expect(liveFed(8, { rounds: 0, snapshotEntries: 12 })).resolves.toMatchObject({ faults: [] })
})
