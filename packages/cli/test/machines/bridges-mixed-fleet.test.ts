// 3.4.0 would ignore the bridge of a start. `npm run test:released` runs this.
import { mkdirSync, writeFileSync } from 'node:fs'
import { inspectHost } from '@dwcp/core/machines'
import { expect, test } from 'vitest'
import { WAIT } from '../durable-nodes.ts'
import { twoBuilds } from '../two-builds.ts'

const RELEASED = process.env['DWCP_RELEASED'] ?? ''
const { problem } = await inspectHost()
const { directoryOf, dwcp, start } = twoBuilds(RELEASED)

test.skipIf(RELEASED === '' || problem !== undefined)(
  'a node of the release gets no machine with a bridge',
  { timeout: 120_000 },
  async () => {
    const machines = directoryOf('definitions')
    const image = directoryOf('empty.raw')
    mkdirSync(machines)
    writeFileSync(image, Buffer.alloc(1 << 20))
    const { address } = await start('today', 'a', ['node', '--machines', machines])
    await start('released', 'old', ['node', '--machines', machines, '--join', address])
    const on = (id: string, ...words: readonly string[]): Promise<string> => dwcp('today', ...words, '--dir', directoryOf(id))
    await expect.poll(() => on('a', 'fleet'), WAIT).toContain('2 of 2 alive')
    const words = ['start', '--machine', 'db', '--disk-image', image, '--bridge', 'br0']
    for (const place of ['old', 'auto'])
      await expect(on('a', ...words, '--on', place)).rejects.toThrow('old: it was started without --allow-bridge br0')
    await expect(on('old', ...words)).rejects.toThrow(/bridge|older/)
  },
)
