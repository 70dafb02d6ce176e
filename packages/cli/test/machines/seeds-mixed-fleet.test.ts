// The last release and today keep and change each other's drives for cloud-init. `npm run test:released` runs this.
import { mkdirSync, writeFileSync } from 'node:fs'
import { inspectHost } from '@dwcp/core/machines'
import { afterEach, describe, expect, test } from 'vitest'
import { WAIT } from '../durable-nodes.ts'
import { processesIn } from '../qemu-processes.ts'
import { twoBuilds } from '../two-builds.ts'
import { canReadSeeds, readSeed } from './read-seed.ts'

const RELEASED = process.env['DWCP_RELEASED'] ?? ''
const { directoryOf, dwcp, start } = twoBuilds(RELEASED)
const on = (id: string, ...words: readonly string[]): Promise<string> => dwcp('today', ...words, '--dir', directoryOf(id))
const canRun = RELEASED !== '' && (await inspectHost()).problem === undefined && canReadSeeds
const node = (): string[] => ['node', '--machines', directoryOf('definitions')]
const move = (name: string, from: string, to: string): Promise<string> => on(from, 'migrate', name, '--to', to, '--exceed-downtime')
const stop = (id: string, name: string): Promise<string> => on(id, 'stop', name, '--timeout', '0s')
const seedOf = (id: string, name: string): Record<string, string> => readSeed(directoryOf(id), name)

function data(word: string): string[] {
  writeFileSync(directoryOf('user-data'), word)
  return ['--cloud-init', directoryOf('user-data')]
}

function create(id: string, name: string, ...words: readonly string[]): Promise<string> {
  writeFileSync(directoryOf('os.raw'), Buffer.alloc(4096, 1))
  return on(id, 'start', '--machine', name, '--disk-image', directoryOf('os.raw'), '--memory', '32MiB', '--disk', '1MiB', ...words)
}

describe.runIf(canRun)("cloud-init's drive", { timeout: 600_000 }, () => {
  afterEach(() => {
    for (const id of ['a', 'old']) for (const pid of processesIn(directoryOf(id))) process.kill(pid, 'SIGKILL')
  })

  test('of today is kept, cloned and changed by the release, which also finds the data that it is given meanwhile', async () => {
    mkdirSync(directoryOf('definitions'))
    const { address } = await start('today', 'a', node())
    await start('released', 'old', [...node(), '--join', address])
    await expect.poll(() => on('a', 'fleet', '--check'), WAIT).toContain('2 of 2 alive')
    await create('a', 'db')
    const seed = seedOf('a', 'db')
    expect(seed).toMatchObject({ userData: '', 'local-hostname': 'db' })
    await move('db', 'a', 'old')
    await stop('old', 'db')
    await create('old', 'db')
    expect(seedOf('old', 'db')).toEqual(seed)
    await on('old', 'snapshot', 'clone', 'db', 'twin')
    expect(seedOf('old', 'twin')).toMatchObject({
      'local-hostname': 'twin',
      'instance-id': expect.not.stringContaining(`${seed['instance-id']}`),
    })

    await move('db', 'old', 'a')
    await on('a', 'start', '--machine', 'db', ...data('one'))
    await move('db', 'a', 'old')
    await stop('old', 'db')
    await on('old', 'start', 'db')
    const second = seedOf('old', 'db')
    expect(second).toMatchObject({ userData: 'one' })
    expect(await on('old', 'start', '--machine', 'db', ...data('one'))).not.toContain('new data')
    expect(seedOf('old', 'db')).toEqual(second)

    await on('old', 'start', '--machine', 'db', ...data('two'))
    await move('db', 'old', 'a')
    await stop('a', 'db')
    await on('a', 'start', 'db')
    expect(seedOf('a', 'db')).toMatchObject({ userData: 'two' })
  })
})
