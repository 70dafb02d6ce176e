// 3.4.0 leaves QEMU's default card open. `npm run test:released` runs this.
import { once } from 'node:events'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { inspectHost } from '@dwcp/core/machines'
import { expect, test } from 'vitest'
import { WAIT } from '../durable-nodes.ts'
import { processesIn } from '../qemu-processes.ts'
import { type Build, twoBuilds } from '../two-builds.ts'
import { echoFirmware } from './echo-firmware.ts'

const RELEASED = process.env['DWCP_RELEASED'] ?? ''
const { problem } = await inspectHost()
const { directoryOf, dwcp, start } = twoBuilds(RELEASED)
const on = (build: Build, id: string, ...words: readonly string[]): Promise<string> => dwcp(build, ...words, '--dir', directoryOf(id))

test.skipIf(RELEASED === '' || problem !== undefined)(
  'a machine with the default card of the release moves there and back, and the card is closed on the nodes of today',
  { timeout: 300_000 },
  async () => {
    const machines = directoryOf('definitions')
    mkdirSync(machines)
    writeFileSync(join(machines, 'rom'), echoFirmware())
    const args = ['-bios', 'rom', '-name', machines]
    writeFileSync(join(machines, 'db.json'), JSON.stringify({ memory: '16392KiB', accelerator: 'tcg', disks: [{ size: '1MiB' }], args }))
    const areClosed = () => processesIn(machines).map((pid) => readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes('user,restrict=on'))
    try {
      const former = await start('released', 'a', ['node', '--machines', machines])
      await on('released', 'a', 'start', '--machine', 'db')
      former.child.kill()
      await once(former.child, 'exit')
      const { address } = await start('today', 'a', ['node', '--machines', machines])
      await start('released', 'old', ['node', '--machines', machines, '--join', address])
      await expect.poll(() => on('today', 'a', 'fleet'), WAIT).toContain('2 of 2 alive')

      for (let round = 0; round < 2; round++) {
        await on('today', 'a', 'migrate', 'db', '--to', 'old', '--exceed-downtime')
        await on('released', 'old', 'migrate', 'db', '--to', 'a', '--exceed-downtime')
        await expect.poll(areClosed, WAIT).toEqual([true])
      }
    } finally {
      for (const pid of processesIn(machines)) process.kill(pid, 'SIGKILL')
    }
  },
)
