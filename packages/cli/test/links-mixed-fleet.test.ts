// A node of 3.0.0 passes on what today's nodes publish about their links, and ignores it. `npm run test:released` runs this.
import { reservePort } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { twoBuilds } from './two-builds.ts'

const RELEASED = process.env['DWCP_THIRD_RELEASE'] ?? ''
const { directoryOf, dwcp, start } = twoBuilds(RELEASED)

test.skipIf(RELEASED === '')('a pair that cannot connect shows beyond a released node, which works on', { timeout: 180_000 }, async () => {
  const { address } = await start('released', 'old', ['node'])
  for (const id of ['a', 'b']) await start('today', id, ['node', '--join', address, '--advertise', `127.0.0.1:${await reservePort()}`])
  // Only the released node can have brought the report of a to b.
  await expect.poll(() => dwcp('today', 'fleet', '--dir', directoryOf('b')), { timeout: 120_000 }).toContain('! a cannot reach b')
  for (const build of ['released', 'today'] as const)
    expect(await dwcp(build, 'fleet', '--dir', directoryOf('old'))).toMatch(/as old sees it: \d of 3 alive/)
  expect(await dwcp('released', 'fleet', '--dir', directoryOf('a'))).toMatch(/as a sees it: \d of 3 alive/)
})
