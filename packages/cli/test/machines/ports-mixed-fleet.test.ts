// A node of 3.0.0 knows no "ports". `npm run test:released` runs this.
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { inspectHost } from '@dwcp/core/machines'
import { expect, test } from 'vitest'
import { WAIT } from '../durable-nodes.ts'
import { processesIn } from '../qemu-processes.ts'
import { type Build, twoBuilds } from '../two-builds.ts'
import { echoFirmware } from './echo-firmware.ts'

const RELEASED = process.env['DWCP_THIRD_RELEASE'] ?? ''
const { problem } = await inspectHost()
const { directoryOf, dwcp, start } = twoBuilds(RELEASED)
const on = (build: Build, id: string, ...words: readonly string[]): Promise<string> => dwcp(build, ...words, '--dir', directoryOf(id))

test.skipIf(RELEASED === '' || problem !== undefined)(
  'a node of the release lists a machine with ports, and refuses it before it stops',
  { timeout: 300_000 },
  async () => {
    const root = directoryOf('definitions')
    const define = (folder: string, keys: object): string => {
      const args = ['-nodefaults', '-bios', 'rom', '-name', root]
      mkdirSync(join(root, folder), { recursive: true })
      writeFileSync(join(root, folder, 'rom'), echoFirmware())
      writeFileSync(join(root, folder, 'db.json'), JSON.stringify({ memory: '16392KiB', accelerator: 'tcg', cpu: 'qemu64', args, ...keys }))
      return join(root, folder)
    }
    try {
      const { address } = await start('today', 'a', ['node', '--machines', define('a', { ports: ['0:80'] })])
      await start('released', 'old', ['node', '--machines', define('old', { ports: ['0:80'] }), '--join', address])
      await on('today', 'a', 'start', '--machine', 'db')
      await expect.poll(() => on('released', 'old', 'fleet'), WAIT).toMatch(/\bdb\b/)
      const qemus = processesIn(root)

      await expect(on('today', 'a', 'migrate', 'db', '--to', 'old')).rejects.toThrow(/too old to run machines with .?"ports/)
      await expect.poll(() => processesIn(root), WAIT).toEqual(qemus)
      expect(await on('today', 'a', 'ps')).toMatch(/db +127\.0\.0\.1:\d+ → 80/)
    } finally {
      for (const pid of processesIn(root)) process.kill(pid, 'SIGKILL')
    }
  },
)
