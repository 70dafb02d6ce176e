// A machine that 3.0.0 has started keeps its processor, and gets a console. `npm run test:released` runs this.

import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { inspectHost } from '@dwcp/core/machines'
import { expect, test } from 'vitest'
import { WAIT } from '../durable-nodes.ts'
import { processesIn } from '../qemu-processes.ts'
import { type Build, twoBuilds } from '../two-builds.ts'
import { echoFirmware } from './echo-firmware.ts'

const RELEASED = process.env['DWCP_THIRD_RELEASE'] ?? ''
const { problem } = await inspectHost()
const { directoryOf, dwcp, folders, start } = twoBuilds(RELEASED)
const on = (build: Build, id: string, ...words: readonly string[]): Promise<string> => dwcp(build, ...words, '--dir', directoryOf(id))

test.skipIf(RELEASED === '' || problem !== undefined)(
  'a machine of the release is operated, moved and booted by the nodes of today',
  { timeout: 300_000 },
  async () => {
    const machines = directoryOf('definitions')
    mkdirSync(machines)
    writeFileSync(join(machines, 'rom'), echoFirmware())
    const args = ['-nodefaults', '-bios', 'rom', '-name', machines]
    writeFileSync(join(machines, 'db.json'), JSON.stringify({ memory: '16392KiB', accelerator: 'tcg', disks: [{ size: '1MiB' }], args }))
    const processors = () => processesIn(machines).map((pid) => /-cpu\0([^\0]+)/.exec(readFileSync(`/proc/${pid}/cmdline`, 'utf8'))?.[1])
    try {
      const former = await start('released', 'a', ['node', '--machines', machines])
      await on('released', 'a', 'start', '--machine', 'db')
      former.child.kill()
      await once(former.child, 'exit')
      const { address } = await start('today', 'a', ['node', '--machines', machines])
      await start('released', 'old', ['node', '--machines', machines, '--join', address])
      await expect.poll(() => on('today', 'a', 'fleet'), WAIT).toContain('2 of 2 alive')
      const main = join(folders.today, 'packages', 'cli', 'dist', 'main.js')
      execFileSync(process.execPath, [main, 'console', 'db', '--dir', directoryOf('a')], { input: 'typed' })
      await expect.poll(() => on('today', 'a', 'console', 'db', '--history'), WAIT).toBe('typed')

      await on('today', 'a', 'migrate', 'db', '--to', 'old', '--exceed-downtime')
      await expect(on('today', 'a', 'pause', 'db')).rejects.toThrow('ERR_CORE_OLDER_NODE')
      await on('released', 'old', 'migrate', 'db', '--to', 'a', '--exceed-downtime')
      await expect.poll(processors, WAIT).toEqual(['qemu64'])
      await on('today', 'a', 'end', 'db')
      await on('today', 'a', 'start', '--machine', 'db')
      expect(processors()).toEqual(['qemu64'])
    } finally {
      for (const pid of processesIn(machines)) process.kill(pid, 'SIGKILL')
    }
  },
)
