// A member of 3.0.0 knows neither revisions nor restores in place. `npm run test:released` runs this.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { twoBuilds } from './two-builds.ts'

const RELEASED = process.env['DWCP_THIRD_RELEASE'] ?? ''
const { directoryOf, dwcp, groupOf } = twoBuilds(RELEASED)
const on = (id: string, ...words: readonly string[]): Promise<string> =>
  dwcp(id === 'old' ? 'released' : 'today', ...words, '--dir', directoryOf(id))

test.skipIf(RELEASED === '')('a released member reads specs with a history, and is given no restore', { timeout: 300_000 }, async () => {
  const group = groupOf(['old', 'new'])
  await group.enter('released', 'old')
  await group.enter('today', 'new')
  const file = join(directoryOf('new'), 'cart.yaml')
  const apply = (id: string, pause: string): Promise<string> => {
    writeFileSync(file, `kind: workload\nname: cart\nprogram: kv\nupgradePause: ${pause}\n`)
    return on(id, 'apply', file, '--wait')
  }
  await expect.poll(() => apply('old', '1s'), { timeout: 120_000 }).toContain('cart runs')
  await apply('new', '2s')
  expect(await on('new', 'history', 'cart')).toMatch(/^1 +unknown .*\n2 \(current\) .*1s → 2s/m)
  await on('new', 'rollback', 'cart', '--wait')
  expect(await on('old', 'get', '--json')).toMatch(/"upgradePause":"1s".*"state":"running"/)

  await on('old', 'start', 'kv', '--id', 'ledger', '--durable')
  await on('new', 'backup', 'run', '--to', join(directoryOf('new'), 'place'))
  await expect(on('new', 'backup', 'restore', '--workload', 'ledger', '--in-place', '--yes')).rejects.toThrow('old has an older version')
})
