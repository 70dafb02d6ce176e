// 3.1.0 knows neither restarts nor images in specs. `npm run test:released` runs this.
import { mkdirSync, writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { WAIT } from '../durable-nodes.ts'
import { processesIn } from '../qemu-processes.ts'
import { twoBuilds } from '../two-builds.ts'
import { canBoot, writeScriptImage } from './script-image.ts'

const RELEASED = process.env['DWCP_FOURTH_RELEASE'] ?? ''
const { directoryOf, dwcp, start } = twoBuilds(RELEASED)
const on = (id: string, ...words: readonly string[]): Promise<string> => dwcp('today', ...words, '--dir', directoryOf(id))

test.runIf(RELEASED !== '' && canBoot)(
  'a node of the release and its machine refuse what they cannot do',
  { timeout: 600_000 },
  async () => {
    const machines = directoryOf('definitions')
    mkdirSync(machines)
    const image = writeScriptImage(directoryOf('app'), 'sleep 600')
    const node = ['node', '--machines', machines, '--group', 'a,old']
    try {
      const { address } = await start('today', 'a', node)
      await start('released', 'old', [...node, '--join', address])
      await expect.poll(() => on('a', 'fleet', '--check'), WAIT).toContain('2 of 2 alive')
      await expect(on('old', 'start', '--image', image, '--restart', 'always')).rejects.toThrow('has no argument "restart"')
      await expect(on('a', 'start', '--image', image, '--restart', 'always', '--on', 'old')).rejects.toThrow('too old for the options')
      writeFileSync(directoryOf('app.yaml'), 'kind: workload\nname: app\nimage: ./app')
      await expect(on('a', 'apply', directoryOf('app.yaml'))).rejects.toThrow('upgrade old first')

      await on('old', 'start', '--image', image)
      await on('old', 'end', 'app')
      await on('old', 'migrate', 'app', '--to', 'a')
      await expect(on('a', 'start', '--image', image, '--restart', 'always')).rejects.toThrow('cannot start its command again')
      expect(await on('a', 'start', '--image', image)).toContain('app runs on a')
    } finally {
      for (const id of ['a', 'old']) for (const pid of processesIn(directoryOf(id))) process.kill(pid, 'SIGKILL')
    }
  },
)
