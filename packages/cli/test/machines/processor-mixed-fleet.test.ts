// The processor of an image in a fleet that still has a node of 3.1.0. `npm run test:released` runs this.

import { createHash } from 'node:crypto'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { findKernel, inspectHost, machineDirectory } from '@dwcp/core/machines'
import { expect, test } from 'vitest'
import { WAIT } from '../durable-nodes.ts'
import { processesIn } from '../qemu-processes.ts'
import { twoBuilds } from '../two-builds.ts'

const RELEASED = process.env['DWCP_FOURTH_RELEASE'] ?? ''
const { problem } = await inspectHost()
const { directoryOf, dwcp, start } = twoBuilds(RELEASED)
const on = (id: string, ...words: readonly string[]): Promise<string> => dwcp('today', ...words, '--dir', directoryOf(id))
const commandsOn = (id: string): string => String(processesIn(directoryOf(id)).map((pid) => readFileSync(`/proc/${pid}/cmdline`, 'utf8')))

test.skipIf(RELEASED === '' || problem !== undefined || !findKernel().isPresent)(
  'a new image can move to a node of the release, and one that exists keeps its processor',
  { timeout: 600_000 },
  async () => {
    const machines = directoryOf('definitions')
    const image = directoryOf('app')
    for (const folder of [machines, image]) mkdirSync(folder)
    const layer = Buffer.alloc(10_240)
    const rootfs = { diff_ids: [`sha256:${createHash('sha256').update(layer).digest('hex')}`] }
    writeFileSync(join(image, 'layer.tar'), layer)
    writeFileSync(
      join(image, 'config'),
      JSON.stringify({ os: 'linux', architecture: 'amd64', config: { Cmd: ['app'], Volumes: { '/data': {} } }, rootfs }),
    )
    writeFileSync(join(image, 'manifest.json'), JSON.stringify([{ Config: 'config', Layers: ['layer.tar'] }]))
    // Its guest would turn off by itself, since the image lacks its program.
    const hasAvx = async (id: string, ...flags: readonly string[]): Promise<boolean> => {
      await on('a', 'start', '--image', image, '--id', id, ...flags)
      await on('a', 'pause', id)
      expect(commandsOn('a')).toContain('qemu64')
      return commandsOn('a').includes('+avx2')
    }
    try {
      const { address } = await start('today', 'a', ['node', '--machines', machines, '--labels', 'age=new'])
      await start('released', 'old', ['node', '--machines', machines, '--join', address])
      await expect.poll(() => on('a', 'fleet'), WAIT).toContain('2 of 2 alive')
      expect(await on('a', 'doctor')).toMatch(/gets x86-64-v2, .*nothing is known of the processor of old/)
      await expect(on('old', 'start', '--image', image, '--cpu', 'x86-64-v3')).rejects.toThrow('has no argument "cpu"')
      await expect(on('a', 'start', '--image', image, '--cpu', 'x86-64-v3', '--on', 'old')).rejects.toThrow('ERR_CORE_NO_ROOM')

      expect(await hasAvx('app')).toBe(false)
      await on('a', 'migrate', 'app', '--to', 'old')
      // Today's first process must also run the script that the release writes when a setting changes.
      await on('old', 'end', 'app')
      await dwcp('released', 'start', '--image', image, '--env', 'ONE=1', '--dir', directoryOf('old'))
      const printed = (): string => readFileSync(join(machineDirectory(join(directoryOf('old'), 'machines'), 'app'), 'console.log'), 'utf8')
      await expect.poll(printed, { timeout: 240_000, interval: 500 }).toContain('the command has ended')
      expect(printed().match(/dwcp: .*|.*not found/g)).toEqual([
        'dwcp: unpacking the image',
        expect.stringContaining('has no program app'),
        'dwcp: the command has ended with the status 127',
      ])
      await expect.poll(() => on('old', 'migrate', 'app', '--to', 'a').catch(String), WAIT).not.toContain('Error')
      expect(await hasAvx('app', '--node-labels', 'age=new')).toBe(false)
      await on('a', 'end', 'app')

      expect(await hasAvx('fast', '--node-labels', 'age=new')).toBe(true)
      await on('a', 'end', 'fast')
      await expect(on('a', 'start', '--image', image, '--id', 'fast', '--cpu', 'x86-64-v2,+avx512er')).rejects.toThrow('lacks avx512er')
      expect(await hasAvx('fast')).toBe(true)
      await expect(on('a', 'migrate', 'fast', '--to', 'old')).rejects.toThrow('ERR_CORE_NO_ROOM')
      await on('a', 'end', 'fast')
      expect(await hasAvx('fast', '--cpu', 'x86-64-v2')).toBe(false)
    } finally {
      for (const id of ['a', 'old']) for (const pid of processesIn(directoryOf(id))) process.kill(pid, 'SIGKILL')
    }
  },
)
