// 3.2.0 knows no machines from disk images, and no names of disks. `npm run test:released` runs this.
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { inspectHost } from '@dwcp/core/machines'
import { expect, test } from 'vitest'
import { WAIT } from '../durable-nodes.ts'
import { processesIn } from '../qemu-processes.ts'
import { twoBuilds } from '../two-builds.ts'

const RELEASED = process.env['DWCP_FIFTH_RELEASE'] ?? ''
const { directoryOf, dwcp, start } = twoBuilds(RELEASED)
const on = (id: string, ...words: readonly string[]): Promise<string> => dwcp('today', ...words, '--dir', directoryOf(id))
const hasQemu = (await inspectHost()).problem === undefined

test.runIf(RELEASED !== '' && hasQemu)(
  'a node of the release gets no such machine, and its disks can get names',
  { timeout: 600_000 },
  async () => {
    const machines = directoryOf('definitions')
    mkdirSync(machines)
    writeFileSync(directoryOf('db.raw'), Buffer.alloc(4096, 1))
    const make = ['start', '--disk-image', directoryOf('db.raw'), '--memory', '32MiB', '--disk', '1MiB']
    const define = (...disks: readonly object[]): void =>
      writeFileSync(join(machines, 'vm.json'), JSON.stringify({ memory: '32776KiB', disks }))
    const node = ['node', '--machines', machines, '--group', 'a,old']
    try {
      const { address } = await start('today', 'a', node)
      await start('released', 'old', [...node, '--join', address])
      await expect.poll(() => on('a', 'fleet', '--check'), WAIT).toContain('2 of 2 alive')
      await expect(on('old', ...make)).rejects.toThrow(/has no argument|too old/)
      await expect(on('a', ...make, '--on', 'old')).rejects.toThrow('too old for machines that are made from a disk image')
      writeFileSync(directoryOf('db.yaml'), 'kind: workload\nname: db\ndiskImage: ./db.raw')
      await expect(on('a', 'apply', directoryOf('db.yaml'))).rejects.toThrow('upgrade old first')
      await on('a', ...make, '--on', 'a')
      await expect(on('a', 'migrate', 'db', '--to', 'old')).rejects.toThrow('too old for machines')

      define({ size: '1MiB' }, { size: '2MiB' }, { size: '3MiB' })
      await on('old', 'start', '--machine', 'vm')
      await on('old', 'end', 'vm')
      await on('old', 'migrate', 'vm', '--to', 'a')
      define({ size: '1MiB' }, { size: '3MiB' })
      await expect(on('a', 'start', '--machine', 'vm')).rejects.toThrow('could be any of them')
      define({ size: '1MiB' }, { name: '2', size: '3MiB' })
      expect(await on('a', 'start', '--machine', 'vm')).toContain('vm runs on a')
    } finally {
      for (const id of ['a', 'old']) for (const pid of processesIn(directoryOf(id))) process.kill(pid, 'SIGKILL')
    }
  },
)
