// 3.3.0 gives each machine without a file 8 KiB more memory than it names. `npm run test:released` runs this.
import { once } from 'node:events'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { inspectHost, machineDirectory } from '@dwcp/core/machines'
import { expect, test } from 'vitest'
import { WAIT } from '../durable-nodes.ts'
import { processesIn } from '../qemu-processes.ts'
import { twoBuilds } from '../two-builds.ts'

const RELEASED = process.env['DWCP_RELEASED'] ?? ''
const { directoryOf, dwcp, start } = twoBuilds(RELEASED)
const on = (id: string, ...words: readonly string[]): Promise<string> => dwcp('today', ...words, '--dir', directoryOf(id))
const { problem, version = '' } = await inspectHost()

function memoryOn(id: string): string | undefined {
  const pid = readFileSync(join(machineDirectory(join(directoryOf(id), 'machines'), 'db'), 'pid'), 'utf8').trim()
  const words = readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0')
  return words[words.indexOf('-m') + 1]
}

test.runIf(RELEASED !== '' && problem === undefined && Number.parseInt(version, 10) >= 9)(
  'a machine without the padding reaches a node of the release only while it is off, and one with it moves both ways',
  { timeout: 600_000 },
  async () => {
    const node = ['node', '--machines', directoryOf('definitions')]
    mkdirSync(directoryOf('definitions'))
    writeFileSync(directoryOf('db.raw'), Buffer.alloc(4096, 1))
    const move = (from: string, to: string): Promise<string> => on(from, 'migrate', 'db', '--to', to, '--exceed-downtime')
    const stop = (id: string): Promise<string> => on(id, 'stop', 'db', '--timeout', '0s')
    const allAlive = () => expect.poll(() => on('a', 'fleet', '--check'), WAIT).toContain('2 of 2 alive')
    try {
      const { address } = await start('today', 'a', node)
      await on('a', 'start', '--disk-image', directoryOf('db.raw'), '--memory', '32MiB', '--disk', '1MiB')
      expect(memoryOn('a')).toBe('32768K')
      const old = await start('released', 'old', [...node, '--join', address])
      await allAlive()
      await expect(move('a', 'old')).rejects.toThrow('move it while it is off')
      await stop('a')
      await move('a', 'old')
      await on('old', 'start', 'db')
      await move('old', 'a')
      expect(memoryOn('a')).toBe('32776K')
      await stop('a')
      await on('a', 'start', 'db')
      await move('a', 'old')
      expect(memoryOn('old')).toBe('32776K')

      old.child.kill()
      await once(old.child, 'exit')
      await start('today', 'old', [...node, '--join', address])
      await allAlive()
      await move('old', 'a')
      await stop('a')
      await on('a', 'start', 'db')
      expect(memoryOn('a')).toBe('32768K')
    } finally {
      for (const id of ['a', 'old']) for (const pid of processesIn(directoryOf(id))) process.kill(pid, 'SIGKILL')
    }
  },
)
