// A durable image that a release has made, with its own first process, runs under today's node. `npm run test:released` runs this.
import { mkdirSync } from 'node:fs'
import { expect, test } from 'vitest'
import { processesIn } from '../qemu-processes.ts'
import { type Build, twoBuilds } from '../two-builds.ts'
import { canBoot, writeScriptImage } from './script-image.ts'

const RELEASED = process.env['DWCP_RELEASED'] ?? ''
const WAIT = { timeout: 240_000, interval: 500 }

const { directoryOf, dwcp, start } = twoBuilds(RELEASED)
const on = (build: Build, ...words: readonly string[]): Promise<string> => dwcp(build, ...words, '--dir', directoryOf(build))

/** Each boot adds its version to a file in the volume, and prints that. */
const image = (version: string): string =>
  writeScriptImage(
    directoryOf(version),
    `trap 'exit 0' TERM; echo ${version} >>/data/boots; sync; echo has $(cat /data/boots); while :; do sleep 0.2; done`,
  )

test.runIf(RELEASED !== '' && canBoot)(
  'a volume stays whole through a move to a replica of today, a new version there, and the way back',
  { timeout: 900_000 },
  async () => {
    const machines = directoryOf('definitions')
    mkdirSync(machines)
    const group = ['node', '--group', 'released,today,third']
    const expectWhole = async (owner: Build, boots: string): Promise<void> => {
      await expect.poll(() => on(owner, 'logs', 'app'), WAIT).toContain(`has ${boots}\n`)
      await expect.poll(() => on(owner, 'ps'), WAIT).toMatch(/app +running.*2\/2/)
    }
    try {
      const { address } = await start('released', 'released', [...group, '--machines', machines])
      await start('today', 'today', [...group, '--machines', machines, '--join', address])
      await start('released', 'third', [...group, '--join', address])
      await expect.poll(() => on('released', 'fleet', '--check'), WAIT).toContain('3 of 3 alive')
      const options = ['--memory', '160MiB', '--disk', '256MiB', '--volume', 'data:/data:32MiB', '--durable', '--failover-after', '30s']
      await on('released', 'start', '--image', image('one'), '--id', 'app', ...options)
      await expectWhole('released', 'one')

      await on('released', 'migrate', 'app', '--to', 'today', '--exceed-downtime')
      await expect.poll(() => on('today', 'ps'), WAIT).toMatch(/app +running.*2\/2/)
      await on('today', 'upgrade', 'app', '--image', image('two'), '--healthy-for', '1s')
      await expectWhole('today', 'one two')
      await on('today', 'copies', 'app', '--verify')

      await on('today', 'migrate', 'app', '--to', 'released', '--exceed-downtime')
      await expect.poll(() => on('released', 'ps'), WAIT).toMatch(/app +running.*2\/2/)
      await on('released', 'discard-upgrade', 'app', '--yes')
      await expectWhole('released', 'one two one')
      await on('released', 'copies', 'app', '--verify')
    } finally {
      for (const id of ['released', 'today']) for (const pid of processesIn(directoryOf(id))) process.kill(pid, 'SIGKILL')
    }
  },
)
