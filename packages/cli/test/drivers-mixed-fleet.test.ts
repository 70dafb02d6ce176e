// As the leader of the loop, a member of 3.0.0 would ignore a spec with `driver`. `npm run test:released` runs this.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { twoBuilds } from './two-builds.ts'

const RELEASED = process.env['DWCP_THIRD_RELEASE'] ?? ''
const { directoryOf, dwcp, groupOf } = twoBuilds(RELEASED)
const on = (...words: readonly string[]): Promise<string> => dwcp('today', ...words, '--dir', directoryOf('new'))

test.skipIf(RELEASED === '')('a spec with a driver is refused while a member is of 3.0.0', { timeout: 180_000 }, async () => {
  const group = groupOf(['new', 'old'])
  await group.enter('today', 'new')
  await group.enter('released', 'old')
  await expect.poll(() => on('fleet'), { timeout: 60_000 }).toMatch(/^old +\S+ +alive.*\d/m)
  const file = join(directoryOf('new'), 'specs.json')
  writeFileSync(file, JSON.stringify({ kind: 'workload', name: 'w', driver: 'memory' }))
  await expect(on('apply', file)).rejects.toThrow('upgrade old first')
})
