// A durable machine in a group of which one member is of 3.0.0, which had none. `npm run test:released` runs this.
import { once } from 'node:events'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { inspectHost } from '@dwcp/core/machines'
import { reservePort } from '@dwcp/sim'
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
  'a node of the release neither keeps nor gets a durable machine, and its vote lets a keeper take that over',
  { timeout: 300_000 },
  async () => {
    const machines = directoryOf('definitions')
    mkdirSync(machines)
    writeFileSync(join(machines, 'rom'), echoFirmware())
    const args = ['-nodefaults', '-bios', 'rom', '-name', machines]
    writeFileSync(
      join(machines, 'db.json'),
      JSON.stringify({ memory: '16392KiB', accelerator: 'tcg', cpu: 'qemu64', disks: [{ size: '1MiB' }], args }),
    )
    const node = ['node', '--group', 'a,b,old', '--machines', machines]
    const durableOn = async (id: string): Promise<unknown> =>
      JSON.parse(await on('today', id, 'ps', '--json')).nodes[0].workloads[0]?.durable
    try {
      const { address } = await start('released', 'old', node)
      const port = await reservePort()
      const joining = [...node, '--join', address]
      const [a] = await Promise.all([start('today', 'a', joining), start('today', 'b', [...joining, '--api', `${port}`])])
      await expect.poll(() => on('today', 'a', 'fleet'), WAIT).toContain('3 of 3 alive')
      await expect(on('today', 'a', 'start', '--machine', 'db', '--durable', '--on', 'old')).rejects.toThrow(
        'its version has no durable machines',
      )
      await on('today', 'a', 'start', '--machine', 'db', '--durable')
      await expect.poll(() => durableOn('a'), WAIT).toMatchObject({ condition: 'running', keepers: ['a', 'b'] })
      const before = processesIn(machines)
      await expect(on('today', 'a', 'migrate', 'db', '--to', 'old')).rejects.toThrow('its version has no durable machines')
      expect(processesIn(machines)).toEqual(before)
      expect(await on('released', 'old', 'fleet')).toContain('db')

      const exit = once(a.child, 'exit')
      a.child.kill('SIGKILL')
      for (const pid of before) process.kill(pid, 'SIGKILL')
      await exit
      await expect.poll(() => durableOn('b'), WAIT).toMatchObject({ condition: 'short of copies', keepers: ['b'], wanted: 2 })
      await expect(on('today', 'b', 'fleet', '--check')).rejects.toMatchObject({
        stdout: expect.stringContaining('is short of copies: it has 1 of 2'),
      })
      const metrics = await fetch(`http://127.0.0.1:${port}/metrics`)
      expect(await metrics.text()).toMatch(/^dwcp_durable_workloads\{.*condition="short of copies".*\} 1$/m)

      // Its disks are ordinary ones again, which the release takes.
      await on('today', 'b', 'end', 'db')
      await on('today', 'b', 'start', '--machine', 'db', '--no-durable')
      await on('today', 'b', 'migrate', 'db', '--to', 'old', '--exceed-downtime')
    } finally {
      for (const pid of processesIn(machines)) process.kill(pid, 'SIGKILL')
    }
  },
)
