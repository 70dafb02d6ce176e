// 3.2.0 knows no exec. `npm run test:released` runs this.
import { mkdirSync } from 'node:fs'
import { expect, test } from 'vitest'
import { processesIn } from '../../qemu-processes.ts'
import { twoBuilds } from '../../two-builds.ts'
import { canBoot, writeScriptImage } from '../script-image.ts'

const RELEASED = process.env['DWCP_FIFTH_RELEASE'] ?? ''
const WAIT = { timeout: 120_000, interval: 500 }
const { directoryOf, dwcp, start } = twoBuilds(RELEASED)
const on = (id: string, command: string, ...words: readonly string[]): Promise<string> =>
  dwcp('today', command, '--dir', directoryOf(id), ...words)

test.runIf(RELEASED !== '' && canBoot)(
  'a machine of the release takes commands after a new start, and one of them outlasts moves to and from it',
  { timeout: 600_000 },
  async () => {
    const machines = directoryOf('definitions')
    mkdirSync(machines)
    const image = writeScriptImage(directoryOf('app'), 'trap exit TERM; echo ready; sleep 9999 & wait', { Env: ['OWN=value'] })
    try {
      const { address } = await start('today', 'a', ['node', '--machines', machines])
      await start('released', 'old', ['node', '--machines', machines, '--join', address])
      await expect.poll(() => on('a', 'fleet', '--check'), WAIT).toContain('2 of 2 alive')
      await on('old', 'start', '--image', image)
      await expect.poll(() => on('old', 'logs', 'app'), WAIT).toContain('ready')
      await expect(on('old', 'exec', 'app', 'sh')).rejects.toThrow('too old for "exec"')
      await expect(on('a', 'exec', 'app', 'sh')).rejects.toThrow('older version')
      await on('old', 'migrate', 'app', '--to', 'a', '--exceed-downtime')
      await expect(on('a', 'exec', 'app', 'sh')).rejects.toThrow('needs a new start')

      await on('a', 'stop', 'app')
      await on('a', 'start', '--machine', 'app')
      const waiting = on('a', 'exec', 'app', 'sh', '-c', 'echo waiting >/dev/console; until [ -e /go ]; do sleep 1; done; echo $OWN')
      await expect.poll(() => on('a', 'logs', 'app'), WAIT).toContain('waiting')
      await on('a', 'migrate', 'app', '--to', 'old', '--exceed-downtime')
      await on('old', 'migrate', 'app', '--to', 'a', '--exceed-downtime')
      await on('a', 'exec', 'app', 'sh', '-c', ': >/go')
      expect(await waiting).toBe('value\n')
    } finally {
      for (const id of ['a', 'old']) for (const pid of processesIn(directoryOf(id))) process.kill(pid, 'SIGKILL')
    }
  },
)
