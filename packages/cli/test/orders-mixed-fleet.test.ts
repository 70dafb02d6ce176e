// Commands and nodes of 0cf2094 and of today give each other orders. `npm run test:long` runs this.
import { expect, test } from 'vitest'
import { type Build, twoBuilds } from './two-builds.ts'

const RELEASED = process.env['DWCP_SECOND_RELEASE'] ?? ''
const { directoryOf, dwcp, start } = twoBuilds(RELEASED)
const on = (build: Build, id: string, ...words: readonly string[]): Promise<string> => dwcp(build, ...words, '--dir', directoryOf(id))

test.skipIf(RELEASED === '')(
  'an order that a released node cannot take or pass on is refused with the cause',
  { timeout: 180_000 },
  async () => {
    const { address } = await start('today', 'new', ['node'])
    await start('released', 'old', ['node', '--join', address])
    await expect.poll(() => on('released', 'new', 'fleet'), { timeout: 60_000 }).toContain('2 of 2 alive')
    await on('released', 'new', 'start', 'kv', '--on', 'old')
    await expect(on('today', 'new', 'end', 'kv')).rejects.toThrow('ERR_CORE_OLDER_NODE: kv is on old')
    await on('today', 'new', 'migrate', 'kv', '--to', 'new')
    await expect.poll(() => on('today', 'old', 'fleet'), { timeout: 60_000 }).toMatch(/^kv +new/m)
    await expect(on('today', 'old', 'end', 'kv')).rejects.toThrow('old runs an older version that cannot pass "end" on')
    await expect(on('today', 'old', 'ps', '--check')).rejects.toThrow('cannot say whether it is healthy')
    await on('released', 'old', 'migrate', 'kv', '--to', 'old')
    expect(await on('today', 'old', 'end', 'kv')).toBe('kv has ended\n')
  },
)
