// A node of 3.0.0 knows neither `env` nor logs. `npm run test:released` runs this.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { twoBuilds } from './two-builds.ts'

const RELEASED = process.env['DWCP_THIRD_RELEASE'] ?? ''
const { directoryOf, dwcp, start } = twoBuilds(RELEASED)
const on = (id: string, ...words: readonly string[]): Promise<string> => dwcp('today', ...words, '--dir', directoryOf(id))

test.skipIf(RELEASED === '')('a released node is never given an env that it would ignore', { timeout: 180_000 }, async () => {
  const { address } = await start('today', 'new', ['node'])
  await start('released', 'old', ['node', '--join', address])
  const file = join(directoryOf('new'), 'room.ts')
  writeFileSync(file, "import { env } from '@dwcp/core/program'\nexport default class { read() { console.log('read'); return env.A } }")
  await expect.poll(() => on('new', 'fleet'), { timeout: 60_000 }).toMatch(/^old +\S+ +alive/m)
  await expect(on('old', 'start', file, '--env', 'A=1')).rejects.toThrow('ERR_CORE_OLDER_NODE')
  await expect(on('new', 'start', file, '--env', 'A=1', '--on', 'old')).rejects.toThrow('ERR_CORE_OLDER_NODE')
  await on('new', 'start', file, '--env', 'A=1')
  expect(await on('new', 'call', 'room', 'read')).toBe('"1"\n')
  await on('new', 'migrate', 'room', '--to', 'old')
  expect(await on('new', 'call', 'room', 'read')).toBe('"1"\n')
  await expect(on('new', 'env', 'set', 'room', 'A=2')).rejects.toThrow('ERR_CORE_OLDER_NODE')
  expect(await on('new', 'logs', 'room')).toMatch(/^\S+ info {2}- read\n$/)
})
