// Backups in a group of which one member is of 3.0.0, which took no machines. `npm run test:released` runs this.
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { inspectHost } from '@dwcp/core/machines'
import { expect, test } from 'vitest'
import { WAIT } from '../durable-nodes.ts'
import { processesIn } from '../qemu-processes.ts'
import { type Build, twoBuilds } from '../two-builds.ts'

const RELEASED = process.env['DWCP_THIRD_RELEASE'] ?? ''
const { problem } = await inspectHost()
const { directoryOf, dwcp, start } = twoBuilds(RELEASED)
const on = (build: Build, id: string, ...words: readonly string[]): Promise<string> => dwcp(build, ...words, '--dir', directoryOf(id))

test.skipIf(RELEASED === '' || problem !== undefined)(
  'a backup of the release is restored today, and a machine on a node of the release is named as left out',
  { timeout: 300_000 },
  async () => {
    const machines = directoryOf('definitions')
    const to = directoryOf('backups')
    mkdirSync(machines)
    const definition = { memory: '16392KiB', accelerator: 'tcg', disks: [{ size: '1MiB' }], args: ['-nodefaults', '-name', machines] }
    writeFileSync(join(machines, 'db.json'), JSON.stringify(definition))
    try {
      const { address } = await start('released', 'old', ['node', '--group', 'old,new', '--machines', machines])
      await start('today', 'new', ['node', '--group', 'old,new', '--join', address])
      await expect.poll(() => on('released', 'old', 'start', 'kv', '--id', 'ledger', '--durable'), WAIT).toBeDefined()
      await on('released', 'old', 'start', '--machine', 'db')
      for (const _ of ['whole', 'delta']) await on('released', 'old', 'backup', 'run', '--to', to)

      expect(await on('today', 'new', 'backup', 'drill', '--from', to)).toContain('restores with the same digests')
      expect(await on('today', 'new', 'backup', 'restore', '--from', to, '--workload', 'ledger', '--as', 'copy', '--yes')).toContain(
        'restored copy',
      )
      expect(await on('today', 'new', 'backup', 'run', '--to', to)).toContain(
        'the machine db and its disks, since old has an older version',
      )
    } finally {
      for (const pid of processesIn(machines)) process.kill(pid, 'SIGKILL')
    }
  },
)
