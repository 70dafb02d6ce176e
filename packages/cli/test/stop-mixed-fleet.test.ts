// A node of 3.0.0 would run a stopped program, so it must never be able to read one. `npm run test:released` runs this.
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { twoBuilds } from './two-builds.ts'

const RELEASED = process.env['DWCP_THIRD_RELEASE'] ?? ''
const LONG = { timeout: 300_000, skip: RELEASED === '' }
const WAIT = { timeout: 90_000, interval: 300 }
const { ask, directoryOf, dwcp, groupOf, start } = twoBuilds(RELEASED)
const on = (id: string, ...words: readonly string[]): Promise<string> => dwcp('today', ...words, '--dir', directoryOf(id))

test('a released node neither runs nor deletes a stopped program on its own disk', LONG, async () => {
  let node = await start('today', 'a', ['run', 'kv', '--id', 'store', '--durable'])
  const replace = async (build: 'released' | 'today'): Promise<void> => {
    node.child.kill('SIGTERM')
    await once(node.child, 'exit')
    node = await start(build, 'a', ['node'])
  }
  await expect.poll(() => on('a', 'ps'), WAIT).toMatch(/store +running/)
  await ask('today', node.address, 'key', 'kept')
  await on('a', 'stop', 'store')
  await expect(ask('released', node.address, 'key')).rejects.toThrow('store is stopped')
  await replace('released')
  await expect.poll(() => on('a', 'ps'), WAIT).toMatch(/store +failed/)
  await replace('today')
  await expect.poll(() => on('a', 'ps'), WAIT).toMatch(/store +stopped/)
  await on('a', 'start', 'store')
  await replace('released')
  expect(await ask('released', node.address, 'key')).toBe('kept')
})

test('a released member gets no stopped program, and no spec that it would not follow', LONG, async () => {
  const group = groupOf(['a', 'old'])
  await group.enter('today', 'a')
  await group.enter('released', 'old')
  await expect.poll(() => on('a', 'fleet'), WAIT).toMatch(/^old +\S+ +alive/m)
  await on('a', 'start', 'kv', '--id', 'kept', '--durable', '--replicas', '1')
  await expect(on('a', 'stop', 'kept')).rejects.toThrow('ERR_CORE_OLDER_NODE')
  await on('a', 'start', 'kv', '--id', 'store', '--durable')
  await on('a', 'stop', 'store')
  await expect(on('a', 'migrate', 'store', '--to', 'old')).rejects.toThrow('stopped')
  expect(await on('a', 'ps')).toMatch(/store +stopped/)

  const apply = (more: object): Promise<string> => {
    const file = join(directoryOf('a'), 'spec.json')
    writeFileSync(file, JSON.stringify({ kind: 'workload', name: 'kept', program: 'kv', replicas: 1, ...more }))
    return on('a', 'apply', file)
  }
  await apply({})
  for (const more of [{ stopped: true }, { replicas: 0 }]) await expect(apply(more)).rejects.toThrow('upgrade old first')
})
