// The commands for snapshots, on a machine that was made from a disk image.
import { execFile } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { inspectHost, machineDirectory } from '@dwcp/core/internal/machines'
import { reservePort } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { processesIn } from '../qemu-processes.ts'
import { twoBuilds } from '../two-builds.ts'

const { problem } = await inspectHost()
const { directoryOf, dwcp, folders, start } = twoBuilds('')
const run = promisify(execFile)
const on = (id: string, words: string): Promise<string> => dwcp('today', ...words.split(' '), '--dir', directoryOf(id))

async function rawOf(node: string, machine: string, disk: string): Promise<string> {
  const file = join(machineDirectory(join(directoryOf(node), 'machines'), machine), `${disk}.qcow2`)
  await run('qemu-img', ['convert', '-U', file, directoryOf('raw')])
  return readFileSync(directoryOf('raw'), 'latin1')
}

test.skipIf(problem !== undefined)(
  'a machine without a file is cloned, and restored with the definition of then',
  { timeout: 180_000 },
  async () => {
    const machines = directoryOf('definitions')
    mkdirSync(machines)
    // Its boot sector halts.
    writeFileSync(
      directoryOf('image'),
      Buffer.alloc(1 << 20)
        .fill(Buffer.from('faf4', 'hex'), 0, 510)
        .fill(Buffer.from('55aa', 'hex'), 510, 512),
    )
    writeFileSync(directoryOf('user-data'), '#cloud-config\nlocale: made-up\n')
    try {
      const { address } = await start('today', 'a', ['node', '--machines', machines, '--group', 'a,b'])
      await start('today', 'b', ['node', '--machines', machines, '--group', 'a,b', '--join', address])
      await expect.poll(() => on('a', 'fleet'), { timeout: 30_000 }).toContain('2 of 2 alive')
      const made = `--disk-image ${directoryOf('image')} --cloud-init ${directoryOf('user-data')} --memory 32MiB --disk 8MiB`
      await on('a', `start ${made} --id db --port ${await reservePort()}:22`)
      expect(await on('b', 'snapshot take db one --description first')).toMatch(/^took the snapshot one of db: .* on a\n/)
      expect(await on('b', 'snapshot list')).toMatch(/\ndb +one +\d{4}-\S+Z .* a +first\n/)

      expect(await on('b', 'snapshot clone db twin --from one')).toMatch(/runs on a\n {2}the ports of twin are \d+:22\n/)
      const seeds = [await rawOf('a', 'db', 'cloud-init'), await rawOf('a', 'twin', 'cloud-init')]
      expect(new Set(seeds.map((seed) => /"instance-id":"(.*?)"/.exec(seed)?.[1])).size).toBe(2)
      expect(seeds[1]).toMatch(/(?=[^]*"local-hostname":"twin")(?=[^]*locale: made-up)/)

      await on('a', 'stop db --timeout 0s')
      await on('a', 'start --machine db --data-disk logs:4MiB')
      const main = join(folders.today, 'packages', 'cli', 'dist', 'main.js')
      const drained = await run(process.execPath, [main, 'drain', '--dir', directoryOf('a')])
      expect(drained.stderr).not.toContain('snapshots')
      expect(await on('a', 'snapshot list')).toMatch(/\ndb +one .* b +first\n$/)
      await expect(on('b', 'snapshot restore db one')).rejects.toThrow('will be lost. Confirm it with --yes')
      expect(await rawOf('b', 'db', 'disk-logs')).toHaveLength(4 << 20)
      expect(await on('b', 'snapshot restore db one --yes')).toMatch(/^db has the disks of one, and runs on b\n.*saved as .*disk-logs/)
      await expect(rawOf('b', 'db', 'disk-logs')).rejects.toThrow('No such file')
      expect(await rawOf('b', 'db', 'cloud-init')).toBe(seeds[0])

      expect(await on('b', 'snapshot take db two')).toMatch(/ on b\n/)
      expect(await on('b', 'snapshot delete db one')).toBe('deleted the snapshot one of db on b\n')

      await on('b', 'stop db --timeout 0s')
      await on('b', 'delete-disks db --on b --yes')
      const left = await run(process.execPath, [main, 'drain', '--dir', directoryOf('b')]).catch((error: { stderr: string }) => error)
      expect(left.stderr).toContain('the snapshots of db stay on this node')
      await on('b', 'stop twin --timeout 0s')
      await on('b', 'delete-disks twin --yes')
      const removed = await run(process.execPath, [main, 'cluster', 'remove', 'b', '--dir', directoryOf('a')])
      expect(removed.stderr).toContain('without b, db loses the snapshots that only b has: two')
    } finally {
      for (const pid of processesIn(directoryOf(''))) process.kill(pid, 'SIGKILL')
    }
  },
)
