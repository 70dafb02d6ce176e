// A node of 3.0.0 would ignore `dryRun`, and carry the order out. `npm run test:released` runs this.
import { expect, test } from 'vitest'
import { twoBuilds } from './two-builds.ts'

const RELEASED = process.env['DWCP_THIRD_RELEASE'] ?? ''
const { directoryOf, dwcp, start } = twoBuilds(RELEASED)
const on = (id: string, ...words: readonly string[]): Promise<string> => dwcp('today', ...words, '--dir', directoryOf(id))

test.skipIf(RELEASED === '')('a dry run never reaches a released node, directly or forwarded', { timeout: 180_000 }, async () => {
  const { address } = await start('today', 'new', ['node'])
  await start('released', 'old', ['node', '--join', address])
  await on('old', 'start', 'kv')
  await expect.poll(() => on('new', 'fleet'), { timeout: 60_000 }).toMatch(/^kv +old/m)
  for (const id of ['old', 'new']) await expect(on(id, 'end', 'kv', '--dry-run')).rejects.toThrow('ERR_CORE_OLDER_NODE')
  expect(await on('old', 'end', 'kv')).toBe('kv has ended\n')
})
