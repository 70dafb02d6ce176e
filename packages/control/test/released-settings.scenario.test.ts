// On real nodes, the settings of a spec are released, judged and rolled back together with its program.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { buildProgram } from '@dwcp/program'
import { expect, onTestFinished, test } from 'vitest'
import type { Spec } from '../src/index.ts'
import { Members, stateOf, type TestMember } from './members.ts'

const LONG = { timeout: 300_000 }
const CHECKED = { upgradePause: '0s', health: { method: 'isWell', grace: '0s', timeout: '1min' } }

/** Only version 3 has `upgraded`, since no rollback passes that method. */
function build({ home }: Members, version: number): Promise<Uint8Array> {
  const source = `import { env } from '@dwcp/program'
    export default class {
      ${version === 3 ? "upgraded() { if (env.DB !== 'db3') throw new Error('these settings are for another version') }" : ''}
      read() { return '${version} ' + env.DB }
      query() { if (env.DB === 'bad') throw new Error('no database') }
      isWell() { return env.DB !== 'bad' }
    }`
  writeFileSync(join(home, 'app.ts'), source)
  return buildProgram(join(home, 'app.ts'))
}

const specOf = (program: Uint8Array, DB: string, keys: object): Spec[] => [{ kind: 'workload', name: 'app', program, env: { DB }, ...keys }]
const call = ({ node }: TestMember, workload: string, method: string, object = ''): Promise<unknown> =>
  node.programs.call({ workload, object }, method, [])

test('bad settings go back with or without a new program, in all shards, and a rollback finds the last good revision', LONG, async () => {
  const members = new Members('a')
  const a = await members.start('a')
  const one = await build(members, 1)
  const two = await build(members, 2)
  const three = await build(members, 3)
  const apply = (program: Uint8Array, DB: string) => a.control.apply(specOf(program, DB, { ...CHECKED, shards: 2 }), { wait: true })
  const read = async (): Promise<unknown[]> => [
    ...new Set(await Promise.all(' a b c d e f'.split(' ').map((key) => call(a, 'app', 'read', key)))),
  ]
  await apply(one, 'db1')
  await read()
  await expect(apply(two, 'bad')).rejects.toThrow('the release was rolled back')
  expect(await read()).toEqual(['1 db1'])
  await apply(three, 'db3')
  await expect(apply(three, 'bad')).rejects.toThrow('the release was rolled back')
  expect(await read()).toEqual(['3 db3'])
  expect((await a.control.history('app')).revisions.map(({ halt }) => halt !== undefined)).toEqual([false, true, false, true])
  expect(await a.control.rollback('app', { wait: true })).toMatchObject({ to: 3 })
  await apply(three, 'other')
  expect(await read()).toEqual(['3 other'])
})

test('settings with which calls fail reach one workload, and stay rolled back through a move', LONG, async () => {
  const members = new Members('a', 'b')
  const a = await members.start('a')
  await members.start('b')
  const program = await build(members, 1)
  const keys = { count: 2, upgradePause: '1h' }
  await eventually(() => a.control.apply(specOf(program, 'db1', keys), { wait: true }))
  const query = (): Promise<unknown> => Promise.allSettled(Array.from({ length: 20 }, () => call(a, 'app-0', 'query')))
  await query()
  let isOver = false
  onTestFinished(() => void (isOver = true))
  const load = (async () => {
    for (; !isOver; await query()) expect(await call(a, 'app-1', 'read')).toBe('1 db1')
  })()
  await expect(a.control.apply(specOf(program, 'bad', keys), { wait: true })).rejects.toThrow(/app-0 has regressed .* was rolled back/)
  isOver = true
  await load
  await a.node.fleet.migrate('app-0', a.node.ownership.known('app-0')?.owner === 'a' ? 'b' : 'a')
  await eventually(async () => expect(await stateOf(a, 'app')).toMatch(/^halted: .* was rolled back/))
  expect(await call(a, 'app-0', 'read')).toBe('1 db1')
})

test('a rollback of a halted release that has raised the count reaches the workloads that it has added', LONG, async () => {
  const members = new Members('a')
  const a = await members.start('a')
  const program = await build(members, 1)
  await a.control.apply(specOf(program, 'db1', { ...CHECKED, count: 1 }), { wait: true })
  await a.control.apply(specOf(program, 'bad', { ...CHECKED, count: 2 }))
  await eventually(async () => expect((await a.control.history('app')).revisions.at(-1)?.halt).toBeDefined())
  await a.control.rollback('app', { wait: true })
  expect([await call(a, 'app-0', 'read'), await call(a, 'app-1', 'read')]).toEqual(['1 db1', '1 db1'])
})
