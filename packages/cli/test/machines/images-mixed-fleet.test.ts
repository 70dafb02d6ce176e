// A node of 3.0.0 neither starts nor takes the machine of an image. `npm run test:released` runs this.

import { createHash } from 'node:crypto'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { findKernel, inspectHost } from '@dwcp/core/machines'
import { expect, test } from 'vitest'
import { WAIT } from '../durable-nodes.ts'
import { processesIn } from '../qemu-processes.ts'
import { twoBuilds } from '../two-builds.ts'

const RELEASED = process.env['DWCP_THIRD_RELEASE'] ?? ''
const { problem } = await inspectHost()
const { directoryOf, dwcp, start } = twoBuilds(RELEASED)
const on = (id: string, ...words: readonly string[]): Promise<string> => dwcp('today', ...words, '--dir', directoryOf(id))

test.skipIf(RELEASED === '' || problem !== undefined || !findKernel().isPresent)(
  'a node of the release is refused an image, and its machine stays where it is',
  { timeout: 300_000 },
  async () => {
    const machines = directoryOf('definitions')
    const image = directoryOf('app')
    for (const folder of [machines, image]) mkdirSync(folder)
    const layer = Buffer.alloc(10_240)
    const rootfs = { diff_ids: [`sha256:${createHash('sha256').update(layer).digest('hex')}`] }
    writeFileSync(join(image, 'layer.tar'), layer)
    writeFileSync(join(image, 'config'), JSON.stringify({ os: 'linux', architecture: 'amd64', config: { Cmd: ['app'] }, rootfs }))
    writeFileSync(join(image, 'manifest.json'), JSON.stringify([{ Config: 'config', Layers: ['layer.tar'] }]))
    try {
      const { address } = await start('today', 'a', ['node', '--machines', machines])
      await start('released', 'old', ['node', '--machines', machines, '--join', address])
      await expect.poll(() => on('a', 'fleet'), WAIT).toContain('2 of 2 alive')
      await expect(on('old', 'start', '--image', image)).rejects.toThrow('too old for "--image"')
      await expect(on('a', 'start', '--image', image, '--on', 'old')).rejects.toThrow('too old to run images')

      await on('a', 'start', '--image', image)
      // Its guest would turn off by itself, since the image lacks its program.
      await on('a', 'pause', 'app')
      await expect(on('a', 'migrate', 'app', '--to', 'old')).rejects.toThrow('too old to run images')
      expect(await on('a', 'ps')).toContain('paused')
      await on('a', 'end', 'app')
      await expect(on('a', 'migrate', 'app', '--to', 'old')).rejects.toThrow('too old to run images')
    } finally {
      for (const pid of processesIn(directoryOf('a'))) process.kill(pid, 'SIGKILL')
    }
  },
)
