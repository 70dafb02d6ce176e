// What commit abbbe3a3 was the first to store must open without loss. released/make-abbbe3a3.mjs has written the data with that build.
import { execFileSync } from 'node:child_process'
import { hash } from 'node:crypto'
import { copyFileSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { startNode } from '@dwcp/core'
import { inspectHost, machineDirectory } from '@dwcp/core/internal/machines'
import { describe, expect, test } from 'vitest'
import { run } from './command-line.ts'
import { LONG, WAIT } from './durable-nodes.ts'
import { openArchive } from './released/open-archive.ts'

const { pathOf, start } = openArchive('abbbe3a3')
const { problem } = await inspectHost()
const noted = (name: string) => JSON.parse(readFileSync(pathOf(name), 'utf8'))
const refusalOf = async (id: string, directory: string, ...more: readonly string[]): Promise<string> =>
  (await run('node', '--plaintext', '--node-id', id, '--dir', pathOf(directory), '--listen', '127.0.0.1:0', ...more)).stderr

describe('classes', () => {
  test('an object that two upgrades have left behind skips neither, and settings that were rolled back stay so', LONG, async () => {
    const { output, prints } = await start('lab', '--group', 'lab')
    await prints('leads the group')
    const stepsOf = async (name: string): Promise<unknown> => (await output('call', 'steps', 'list', '--object', name)).match(/[a-z]+/g)
    await expect.poll(() => stepsOf('free'), WAIT).toEqual(['two', 'three'])
    expect(await output('objects', 'steps', '--not-upgraded')).toContain('it is stuck')
    await output('call', 'steps', 'stick', 'false', '--object', 'stuck')
    writeFileSync(pathOf('steps.ts'), readFileSync(pathOf('steps.ts'), 'utf8').replace('three', 'four'))
    await output('upgrade', 'steps', pathOf('steps.ts'))
    for (const name of ['free', 'stuck']) await expect.poll(() => stepsOf(name), WAIT).toEqual(['two', 'three', 'four'])

    expect(await output('specs')).toMatch(/shop .*halted.*was rolled back/s)
    expect(await output('call', 'shop', 'describe')).toContain('north tea')
    await output('rollback', 'shop', '--wait')
    expect(await output('call', 'shop', 'describe')).toContain('north tea')
  })

  test('a full shard replays its log, has every file, and is still full', LONG, async () => {
    await using node = await startNode({ id: 'full', dataDirectory: pathOf('full'), plaintext: true, wasm: { maxMemoryBytes: 6 << 20 } })
    const filesOf = (number: number) => node.program<{ put(seed: number): void; list(): Uint8Array[] }>('files', `user-${number}`)
    const { count } = noted('files.json')
    expect(count).toBeGreaterThan(40)
    for (let number = 0; number < count; number++) {
      let state = 1 + (number % 4)
      const written = new Uint8Array(20_000).map(() => (state = (state * 48_271) % 2_147_483_647) >> 8)
      expect((await filesOf(number).list()).map((file) => hash('sha256', file))).toEqual([hash('sha256', written)])
    }
    await expect(filesOf(count).put(1 + (count % 4))).rejects.toThrow('is full')
  })
})

describe('groups', () => {
  const GROUP = ['--group', 'east,west,north']

  test('a member that was given up refuses to start, and a survivor tells one that has not heard of it', LONG, async () => {
    expect(await refusalOf('west', 'west', ...GROUP)).toContain('was given up as lost')
    const east = await start('east', ...GROUP, '--plaintext')
    await east.prints('leads the group')
    expect(await east.output('kv', 'get', 'colour')).toBe('blue\n')
    expect(await refusalOf('north', 'north', ...GROUP, '--join', east.address)).toContain('was given up as lost')
  })

  test('a workload that has lost its state waits, names its backup, and resumes from that', LONG, async () => {
    const { output, prints } = await start('east', ...GROUP, '--labels', 'place=north')
    await prints('leads the group')
    const backup = String(readdirSync(pathOf('backups'))).replace(/T(..)-(..)-/, 'T$1:$2:')
    await expect.poll(() => output('explain', 'store'), WAIT).toContain(backup)
    expect(await output('ps')).not.toMatch(/store +running/)
    await output('backup', 'restore', '--from', pathOf('backups'), '--workload', 'store', '--in-place', '--at', backup, '--yes')
    expect(await output('call', 'store', 'describe')).toMatch(/far coffee\W*$/)
  })

  test('a directory knows the name of its node', LONG, async () => {
    expect(await refusalOf('other', 'lab', '--group', 'other')).toContain('belongs to the node lab')
  })
})

describe.runIf(problem === undefined)('machines', () => {
  const diskOf = (id: string, machine: string, index: number): string =>
    join(machineDirectory(pathOf(`${id}/machines`), machine), `disk-${index}.qcow2`)
  const startHost = (id: string, group: string, ...more: readonly string[]) =>
    start(id, '--group', group, '--machines', pathOf('definitions'), ...more)

  // The guest of db prints at its boot what was typed into it before, which it has kept on its disk.
  test.each([
    ['both copies of a machine that is off count, and its owner boots it', false, /off.*healthy/, 'a'],
    ['the stored checksums find a disk that has changed since, and the equal copy boots', true, /off.*bad/, 'b'],
  ] as const)('%s', LONG, async (_name, isChanged, state, booter) => {
    if (isChanged) execFileSync('qemu-io', ['-c', 'write -P 120 512 1', diskOf('a', 'db', 0)])
    const a = await startHost('a', 'a,b,c')
    const b = await startHost('b', 'a,b,c', '--join', a.address)
    const verified = async (): Promise<string> => (await a.dwcp('copies', 'db', '--verify')).stdout
    await expect.poll(verified, WAIT).toMatch(/ b +equal.*healthy/)
    expect(await verified()).toMatch(state)
    await expect.poll(() => a.output('start', '--machine', 'db'), WAIT).toContain(`runs on ${booter}`)
    // Only the owner has the console's history of the first boot.
    const history = 'one\ntwo\n'.repeat(isChanged ? 1 : 2)
    await expect.poll(() => ({ a, b })[booter].output('console', 'db', '--history'), WAIT).toBe(history)
  })

  // Debian's kernel has written these disks. The guest that boots in its place leaves the volume alone.
  test('a declared image has its versions, restarts and volume, and a new member gets them and its files', LONG, async () => {
    copyFileSync(diskOf('box', 'app', 2), pathOf('volume.qcow2'))
    const box = await startHost('box', 'box')
    const statusOn = async ({ output }: typeof box) => JSON.parse(await output('ps', '--json')).nodes[0].workloads[0]
    const status = { id: 'app', image: noted('app.json'), restarts: 1 }
    expect(status.image).toMatchObject({ formerId: expect.any(String), volumes: [{ name: 'data', path: '/data', sizeBytes: 32 << 20 }] })
    await expect.poll(() => statusOn(box), WAIT).toMatchObject(status)
    await expect.poll(() => box.output('specs'), WAIT).toMatch(/app +running/)
    expect(await box.output('history', 'app')).toMatch(/^1 .*\n2 \(current\) .*image/m)

    const other = await startHost('other', '-', '--join', box.address)
    await expect.poll(() => box.output('cluster', 'add', 'other'), WAIT).toBeDefined()
    const imagesOn = (id: string): readonly string[] =>
      readdirSync(pathOf(`${id}/kept-images`)).map((name) => hash('sha256', readFileSync(pathOf(`${id}/kept-images/${name}`))))
    expect(imagesOn('box')).toHaveLength(2)
    await expect.poll(() => imagesOn('other'), WAIT).toEqual(imagesOn('box'))
    await box.output('control', 'pause')
    await box.output('migrate', 'app', '--to', 'other', '--exceed-downtime')
    await expect.poll(() => statusOn(other), WAIT).toMatchObject(status)
    execFileSync('qemu-img', ['compare', '-U', pathOf('volume.qcow2'), diskOf('other', 'app', 2)])
    expect(readFileSync(pathOf('volume.qcow2')).includes(`run of one in west\n${'run of two in west\n'.repeat(2)}\0`)).toBe(true)
  })
})
