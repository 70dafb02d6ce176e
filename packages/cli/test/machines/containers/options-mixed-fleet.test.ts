// 3.2.0 knows neither the calls of an image nor deleted volumes. `npm run test:released` runs this.
import { mkdirSync } from 'node:fs'
import { reservePort } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { run } from '../../command-line.ts'
import { WAIT } from '../../durable-nodes.ts'
import { processesIn } from '../../qemu-processes.ts'
import { twoBuilds } from '../../two-builds.ts'
import { canBoot, writeScriptImage } from '../script-image.ts'

const RELEASED = process.env['DWCP_FIFTH_RELEASE'] ?? ''
const { directoryOf, start } = twoBuilds(RELEASED)

async function on(id: string, ...words: readonly string[]): Promise<string> {
  const { stderr, stdout } = await run(...words, '--dir', directoryOf(id))
  return stderr + stdout
}

test.runIf(RELEASED !== '' && canBoot)(
  'a node of the release gets no such machine, but publishes its ports',
  { timeout: 600_000 },
  async () => {
    mkdirSync(directoryOf('definitions'))
    const node = ['node', '--machines', directoryOf('definitions'), '--allow-fetch', 'example.test']
    const port = await reservePort()
    const words = ['start', '--image', writeScriptImage(directoryOf('app'), 'sleep 600'), '--port', `${port}:80`, '--disk', '256MiB']
    const allow = ['--allow', 'example.test:443']
    const deletion = ['--volume', 'data:delete']
    try {
      const { address } = await start('today', 'a', node)
      await start('released', 'old', [...node, '--join', address])
      await expect.poll(() => on('a', 'fleet'), WAIT).toContain('2 of 2 alive')
      expect(await on('old', ...words, ...allow)).toContain('has no argument "allow"')
      expect(await on('old', ...words, ...deletion)).toContain('"data:delete" is none')
      for (const more of [allow, deletion]) expect(await on('a', ...words, ...more, '--on', 'old')).toContain('too old')
      for (const more of [[...allow, '--volume', 'data:/data:32MiB'], deletion]) {
        expect(await on('a', ...words, ...more)).toContain('app runs on a')
        expect(await on('a', 'migrate', 'app', '--to', 'old')).toContain('too old')
        await expect.poll(() => on('old', 'ps'), WAIT).toContain(`${port}`)
        await on('a', 'end', 'app')
      }
    } finally {
      for (const pid of processesIn(directoryOf(''))) process.kill(pid, 'SIGKILL')
    }
  },
)
