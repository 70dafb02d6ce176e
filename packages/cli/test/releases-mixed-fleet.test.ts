// A member of 3.0.0 counts no calls, and cannot read `health`. `npm run test:released` runs this.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Explanation } from '@dwcp/control'
import { expect, test } from 'vitest'
import { twoBuilds } from './two-builds.ts'

const RELEASED = process.env['DWCP_THIRD_RELEASE'] ?? ''
const { directoryOf, dwcp, groupOf } = twoBuilds(RELEASED)
const on = (...words: readonly string[]): Promise<string> => dwcp('today', ...words, '--dir', directoryOf('new'))

test.skipIf(RELEASED === '')('a rollout goes on beside a released member, which gets no health check', { timeout: 240_000 }, async () => {
  const group = groupOf(['new', 'old'])
  await group.enter('today', 'new')
  await group.enter('released', 'old')
  const apply = (program: string, keys = {}): Promise<string> => {
    const file = join(directoryOf('new'), 'spec.json')
    writeFileSync(join(directoryOf('new'), 'cart.ts'), `export default class { version() { return ${program} } }`)
    writeFileSync(file, JSON.stringify({ kind: 'workload', name: 'cart', program: 'cart.ts', count: 2, upgradePause: '100ms', ...keys }))
    return on('apply', file, '--wait')
  }
  await expect.poll(() => on('fleet'), { timeout: 60_000 }).toMatch(/^old +\S+ +alive/m)
  await apply('1')
  await expect(apply('1', { health: { method: 'version' } })).rejects.toThrow('upgrade old first')
  await apply('2')
  expect([await on('call', 'cart-0', 'version'), await on('call', 'cart-1', 'version')]).toEqual(['2\n', '2\n'])
  // An older leader notes no release, and a newer one says whose calls are missing.
  const { health = '', records }: Explanation = JSON.parse(await on('explain', 'cart', '--json'))
  const isNoted = records.some(({ details, node, what }) => what === 'upgrade' && node === 'new' && details?.['node'] === 'old')
  expect(health.includes('the older version of old counts no calls')).toBe(isNoted)
})
