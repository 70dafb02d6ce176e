// What commit 4089dbed was the first to store must open without loss. released/make-4089dbed.mjs has written the data with that build.
import { execFileSync } from 'node:child_process'
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type DwcpNode, startNode } from '@dwcp/core'
import { inspectHost, machineDirectory } from '@dwcp/core/internal/machines'
import { describe, expect, test } from 'vitest'
import { run } from './command-line.ts'
import { LONG, WAIT } from './durable-nodes.ts'
import { openArchive } from './released/open-archive.ts'

const { pathOf, start } = openArchive('4089dbed')
const { problem } = await inspectHost()

// Each migration of these classes adds its name to the steps of an object, which begin with the object's name.
describe('classes with migrations', () => {
  const open = (): Promise<DwcpNode> => startNode({ id: 'lab', dataDirectory: pathOf('lab'), plaintext: true })
  const noted = (): { names: string[]; replaces: string } => JSON.parse(readFileSync(pathOf('ledger.json'), 'utf8'))
  const stepsOf = (node: DwcpNode, id: string, name: string): Promise<string[]> => node.program<{ list(): string[] }>(id, name).list()

  async function expectSteps(node: DwcpNode, id: string, steps: readonly string[]): Promise<void> {
    const { names } = noted()
    expect(names).toHaveLength(150)
    expect(await Promise.all(names.map((name) => stepsOf(node, id, name)))).toEqual(names.map((name) => [name, ...steps]))
  }

  /** Builds the stored source with today's code. */
  async function build(change: (source: string) => string): Promise<Uint8Array> {
    writeFileSync(pathOf('changed.ts'), change(readFileSync(pathOf('ledger.ts'), 'utf8')))
    expect(await run('build', pathOf('changed.ts'), '--output', pathOf('changed.wasm'))).toMatchObject({ status: 0 })
    return readFileSync(pathOf('changed.wasm'))
  }

  test('sleepers run each migration and way down that they have missed once, and a shared module outlives one user', LONG, async () => {
    const modules = readdirSync(pathOf('lab'), { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.module'))
    expect(modules.some((name) => statSync(pathOf(`lab/${name}`)).nlink > 1)).toBe(true)
    {
      await using node = await open()
      await expectSteps(node, 'undone', ['up 2', 'up 3', 'down 3'])
      await expectSteps(node, 'ledger', ['up 2', 'up 3'])
      expect(await stepsOf(node, 'ledger', 'stuck')).toEqual(['stuck'])
      await node.upgrade('undone', await build((source) => source))
      await node.end('ledger')
    }
    await using node = await open()
    await expectSteps(node, 'undone', ['up 2', 'up 3', 'down 3', 'up 3'])
  })

  test('a new build gives the migrations the stored digests, so it refuses a change and takes a correction', LONG, async () => {
    const changed = await build((source) => source.replace('push(step)', 'unshift(step)'))
    const corrected = await build((source) =>
      source
        .replace("throw new Error('it is stuck')", "note(fields, 'freed')")
        .replace('2: {', `2: { ${noted().replaces},`)
        .replace('migrations = {', "migrations = { 4(fields) { note(fields, 'up 4') },"),
    )
    await using node = await open()
    await expect(node.upgrade('ledger', changed)).rejects.toMatchObject({ details: { reason: 'changed', migration: 1 } })
    expect((await node.upgrade('ledger', corrected)).upgrade?.migrated).toEqual({ from: 3, to: 4 })
    expect(await stepsOf(node, 'ledger', 'stuck')).toEqual(['stuck', 'freed', 'up 2', 'up 3', 'up 4'])
    await expectSteps(node, 'ledger', ['up 2', 'up 3', 'up 4'])
  })
})

// At each boot these guests print a prompt, and then what was typed into them before, which they have kept on their disks.
describe.runIf(problem === undefined)('machines', () => {
  type Host = Awaited<ReturnType<typeof start>>
  const startHost = (id: string, ...more: readonly string[]): Promise<Host> => start(id, '--machines', pathOf('definitions'), ...more)
  const folderOf = (id: string, machine: string): string => machineDirectory(pathOf(`${id}/machines`), machine)
  const bootsOf = async ({ output }: Host, machine: string): Promise<string[]> =>
    (await output('console', machine, '--history')).split('>').slice(1)
  const disksOf = (id: string, machine: string): string[] => readdirSync(folderOf(id, machine)).filter((name) => name.endsWith('.qcow2'))
  const definitionOf = (id: string, machine: string): string =>
    JSON.parse(readFileSync(join(folderOf(id, machine), 'lineage.json'), 'utf8')).machine
  const seedOf = (id: string, machine: string): string => {
    execFileSync('qemu-img', ['convert', '-U', join(folderOf(id, machine), 'cloud-init.qcow2'), pathOf('seed')])
    return readFileSync(pathOf('seed'), 'latin1')
  }

  test('those that ran start again, with the change that waited, and those that were stopped or stopping stay off', LONG, async () => {
    const host = await startHost('host')
    const db = ['one\ntwo\nthree\n', 'one\ntwo\nfour\nfive\n', 'one\ntwo\nfour\nfive\n']
    await expect.poll(() => bootsOf(host, 'db'), WAIT).toEqual(db)
    await expect.poll(() => bootsOf(host, 'twin'), WAIT).toEqual(['original\nclone\n', 'original\nclone\n'])
    expect(definitionOf('host', 'db')).toMatch(/memory=48MiB.*logs:2MiB.*more:3MiB/)
    expect(seedOf('host', 'db')).toContain('locale: made-up')
    await expect.poll(() => host.output('ps'), WAIT).toMatch(/(?=.*db +127\S+ → 22)(?=.*twin +127\S+ → 81)/s)
    for (const [machine, text] of Object.entries({ file: 'original\n', halfway: 'last\n' })) {
      expect(await host.output('ps')).toMatch(new RegExp(`${machine} +stopped`))
      await host.output('start', '--machine', machine)
      await expect.poll(() => bootsOf(host, machine), WAIT).toEqual([text, text])
    }
  })

  test('each snapshot is restored, also after the deletion of one that it builds on, and a new one builds on them', LONG, async () => {
    const host = await startHost('host')
    const { output } = host
    await expect.poll(() => output('ps'), WAIT).toMatch(/db +running/)
    expect(await output('snapshot', 'list')).toMatch(/\ndb +one .* after-one\ndb +three .* after-three\ndb +four [^\n]*\n$/)
    const restore = async (name: string, text: string): Promise<void> => {
      await output('snapshot', 'restore', 'db', name, '--yes')
      await expect.poll(async () => (await bootsOf(host, 'db')).at(-1), WAIT).toBe(text)
    }
    await restore('one', 'one\n')
    expect(definitionOf('host', 'db')).toContain('memory=32MiB')
    expect(disksOf('host', 'db').filter((name) => /logs|more/.test(name))).toEqual(['disk-logs.qcow2'])
    expect(seedOf('host', 'db')).toContain('locale: made-up')
    await restore('four', 'one\ntwo\nfour\n')
    await output('snapshot', 'take', 'db', 'new')
    for (const name of ['one', 'four']) await output('snapshot', 'delete', 'db', name)
    await restore('three', 'one\ntwo\nthree\n')
    await restore('new', 'one\ntwo\nfour\n')
  })

  test('the replica of a declared machine without a file takes over, and has the change that waits', LONG, async () => {
    const b = await startHost('b', '--group', 'a,b,c')
    await start('c', '--group', 'a,b,c', '--join', b.address)
    await expect.poll(() => b.output('ps'), WAIT).toContain('a newer copy may be on a')
    await b.output('cluster', 'bury', 'a', '--force')
    await expect.poll(() => bootsOf(b, 'store'), WAIT).toEqual(['kept\n'])
    expect(definitionOf('b', 'store')).toMatch(/memory=32MiB.*logs:2MiB/)
    expect(seedOf('b', 'store')).toContain('locale: made-up')
    expect(await b.output('ps')).toMatch(/48 ?MiB/)
    expect(await b.output('history', 'store')).toMatch(/^1 .*\n2 \(current\) .*memory/m)
    await b.output('stop', 'store', '--timeout', '0s')
    await b.output('start', '--machine', 'store')
    await expect.poll(() => bootsOf(b, 'store'), WAIT).toEqual(['kept\n', 'kept\n'])
    expect(definitionOf('b', 'store')).toMatch(/memory=48MiB.*logs:2MiB/)
  })
})
