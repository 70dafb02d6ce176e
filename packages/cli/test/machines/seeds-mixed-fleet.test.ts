// 3.3.0 lets QEMU make cloud-init's drive, and gives none to a machine without data. `npm run test:released` runs this.
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { inspectHost, machineDirectory } from '@dwcp/core/machines'
import { afterEach, describe, expect, test } from 'vitest'
import { WAIT } from '../durable-nodes.ts'
import { processesIn } from '../qemu-processes.ts'
import { twoBuilds } from '../two-builds.ts'

const RELEASED = process.env['DWCP_RELEASED'] ?? ''
const { directoryOf, dwcp, start } = twoBuilds(RELEASED)
const on = (id: string, ...words: readonly string[]): Promise<string> => dwcp('today', ...words, '--dir', directoryOf(id))
const canRun = RELEASED !== '' && (await inspectHost()).problem === undefined && existsSync('/usr/bin/mtype')
const node = (): string[] => ['node', '--machines', directoryOf('definitions')]
const move = (name: string, from: string, to: string): Promise<string> => on(from, 'migrate', name, '--to', to, '--exceed-downtime')
const stop = (id: string, name: string): Promise<string> => on(id, 'stop', name, '--timeout', '0s')
const driveOf = (id: string, name: string): string => join(machineDirectory(join(directoryOf(id), 'machines'), name), 'cloud-init.qcow2')

function data(word: string): string[] {
  writeFileSync(directoryOf('user-data'), word)
  return ['--cloud-init', directoryOf('user-data')]
}

function create(id: string, name: string, ...words: readonly string[]): Promise<string> {
  writeFileSync(directoryOf('os.raw'), Buffer.alloc(4096, 1))
  return on(id, 'start', '--machine', name, '--disk-image', directoryOf('os.raw'), '--memory', '32MiB', '--disk', '1MiB', ...words)
}

/** What cloud-init would find. */
function seedOf(id: string, name: string): Record<string, string> {
  execFileSync('qemu-img', ['convert', '-U', driveOf(id, name), directoryOf('raw')])
  const read = (file: string): string => String(execFileSync('mtype', ['-i', directoryOf('raw'), `::${file}`]))
  return { ...JSON.parse(read('meta-data')), userData: read('user-data') }
}

async function joinReleased(address: string): Promise<Awaited<ReturnType<typeof start>>> {
  const old = await start('released', 'old', [...node(), '--join', address])
  await expect.poll(() => on('a', 'fleet', '--check'), WAIT).toContain('2 of 2 alive')
  return old
}

async function startToday(): Promise<string> {
  mkdirSync(directoryOf('definitions'))
  return (await start('today', 'a', node())).address
}

describe.runIf(canRun)("cloud-init's drive", { timeout: 600_000 }, () => {
  afterEach(() => {
    for (const id of ['a', 'old']) for (const pid of processesIn(directoryOf(id))) process.kill(pid, 'SIGKILL')
  })

  test('stays as the release has made it, or absent, and takes data that waits once that node is upgraded', async () => {
    const address = await startToday()
    const old = await joinReleased(address)
    await create('old', 'db', ...data('one'))
    await create('old', 'bare')
    const seed = seedOf('old', 'db')
    for (const name of ['db', 'bare']) {
      await move(name, 'old', 'a')
      await stop('a', name)
      await create('a', name, ...(name === 'db' ? data('one') : []))
      await move(name, 'a', 'old')
    }
    expect(seedOf('old', 'db')).toEqual(seed)
    expect(existsSync(driveOf('old', 'bare'))).toBe(false)

    old.child.kill()
    await once(old.child, 'exit')
    await start('today', 'old', [...node(), '--join', address])
    await expect.poll(() => on('old', 'start', '--machine', 'db', ...data('two')), WAIT).toContain('new data for cloud-init')
    expect(seedOf('old', 'db')).toEqual(seed)
    await stop('old', 'db')
    await on('old', 'start', 'db')
    expect(seedOf('old', 'db')).toMatchObject({ userData: 'two' })
  })

  test('of today is kept, cloned and changed by the release, which also finds the data that it is given meanwhile', async () => {
    await joinReleased(await startToday())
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

  test('keeps its data if the release, which has joined later, starts the machine, until the data that waited is given again', async () => {
    const address = await startToday()
    await create('a', 'db', ...data('one'))
    const seed = seedOf('a', 'db')
    await on('a', 'start', '--machine', 'db', ...data('two'))
    await stop('a', 'db')
    await joinReleased(address)
    await move('db', 'a', 'old')
    await on('old', 'start', 'db')
    expect(seedOf('old', 'db')).toEqual(seed)
    await on('old', 'start', '--machine', 'db', ...data('two'))
    expect(seedOf('old', 'db')).toMatchObject({ userData: 'two' })
  })
})
