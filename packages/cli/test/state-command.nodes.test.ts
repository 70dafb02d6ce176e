import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type NodeOptions, startNode } from '@dwcp/core'
import { expect, onTestFinished, test, vi } from 'vitest'
import { textOf } from '../src/commands/state/typed-value.ts'
import { callNode } from '../src/connection/control-socket.ts'
import { lastObject, run } from './command-line.ts'

function newDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'dwcp-state-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  return directory
}

async function start(id: string, options: Partial<NodeOptions> = {}) {
  const directory = options.dataDirectory ?? newDirectory()
  const node = await startNode({ id, dataDirectory: directory, plaintext: true, mode: 'datacenter', control: true, ...options })
  onTestFinished(() => node.close())
  const state = (...words: string[]) => run('state', ...words, '--dir', directory)
  return { node, directory, state, printed: async (...words: string[]) => (await state(...words)).stdout.trimEnd() }
}

test('writes, reads, lists and deletes', async () => {
  const { node, state, printed } = await start('a')
  expect(await printed('list')).toBe('there are no maps')
  for (const [typed, value] of [
    ['{"score":3}', { score: 3 }],
    ['null', null],
    ['-7', -7],
    ['1.10', '1.10'],
    ['two words', 'two words'],
  ] as const) {
    expect(await printed('set', 'm', 'k', typed)).toBe('written on this node only')
    expect(lastObject(await state('get', 'm', 'k', '--json'))).toEqual({ map: 'm', key: 'k', value })
    expect(await printed('get', 'm', 'k')).toBe(typed)
  }
  expect(await state('set', 'm', 'k', '{score:3}')).toMatchObject({ status: 2, stderr: expect.stringContaining('--text') })
  await state('set', 'm', 'k', '7', '--text')
  node.state.map('m').set('line\n', [Uint8Array.of(255)])
  expect(await printed('list', 'm')).toBe('k\t"7"\n"line\\n"\t[{"hex":"ff"}]')
  expect(await printed('list')).toMatch(/m +2 +eventual/)
  expect(await printed('delete', 'm', 'k')).toBe('deleted on this node only')
  expect(await printed('delete', 'm', 'typo')).toContain('knew no key typo')
  expect(await state('get', 'm', 'k')).toMatchObject({ status: 1, stderr: expect.stringContaining('ERR_CLI_NO_KEY') })
  for (let key = 0; key < 20; key += 1) node.state.map('large').set(`${key}`, 'x'.repeat(50_000))
  expect((await printed('list', 'large')).split('\n')).toHaveLength(20)
})

test('stores a value as it was given, or refuses it with the reason', async () => {
  const { directory, node, state } = await start('a')
  const nested = (levels: number): string => `${'['.repeat(levels)}1${']'.repeat(levels)}`
  for (const [typed, reason] of [
    ['{"id":12345678901234567890}', 'would become 12345678901234567000'],
    ['[1e999]', 'would become Infinity'],
    ['[1e-999]', 'would become 0'],
    [nested(33), '32 levels'],
    [nested(20_000), '32 levels'],
    ['"\\ud800"', 'surrogate'],
  ] as const)
    expect((await state('set', 'm', 'k', typed)).stderr).toMatch(new RegExp(`ERR_CLI_USAGE[^]*${reason}|${reason}[^]*ERR_CLI_USAGE`))
  expect(() => textOf(Buffer.from('caf\u00e9', 'latin1'))).toThrow('not UTF-8')
  expect(node.state.maps()).toEqual([])
  await state('set', 'm', 'json', '\uFEFF[1.10, 1e2, 0.10000000000000001, -0.5e-7, "\\"1e999"]')
  expect(node.state.map('m').get('json')).toEqual([1.1, 100, 0.1, -5e-8, '"1e999'])
  const text = '"\u0001'.repeat(500_000)
  const caller = await callNode(directory)
  await caller.call('state.write', { map: 'm', key: 'text', value: text }).finally(() => caller.close())
  expect(lastObject(await state('get', 'm', 'text', '--json'))['value'] === text).toBe(true)
})

test('explains conflicts, and takes strong calls to a member of the group', async () => {
  const a = await start('a', { group: { members: ['a'] } })
  const alone = await startNode({ id: 'b', dataDirectory: join(a.directory, 'b'), plaintext: true })
  for (const { id, state } of [a.node, alone]) state.map('m').set('k', `from ${id}`)
  await alone.close()
  const b = await start('b', { dataDirectory: join(a.directory, 'b'), join: [`127.0.0.1:${a.node.address.port}`] })
  await vi.waitFor(() => expect(b.node.state.map('m').conflicts('k')).toHaveLength(2), 30_000)
  expect(await b.printed('conflicts', 'm', 'k')).toMatch(/^a .*Z +"from a"$/m)
  expect((await b.state('get', 'm', 'k', '--strong')).stderr).toContain('ERR_ASS_NO_GROUP')
  expect(await a.printed('consistency', 'm', 'strong', '--dir', b.directory)).toBe('m is strong')
  expect(await a.printed('set', 'm', 'k', '1')).toBe("written in the group's log")
  expect(await a.printed('list', 'm', '--strong')).toBe('k\t1')
}, 60_000)

test('gives up on a group without a majority', async () => {
  const { state } = await start('a', { group: { members: ['a', 'b'] } })
  expect((await state('get', 'm', 'k', '--strong', '--timeout', '20ms')).stderr).toContain('ERR_CLI_NO_ANSWER')
})

test('a watch sees writes, and kill -9 loses none that were confirmed', async () => {
  const directory = newDirectory()
  const main = join(import.meta.dirname, '../dist/main.js')
  const confirmed: string[] = []
  for (let round = 0; round < (process.env['DWCP_WHOLE'] ? 20 : 1); round += 1) {
    const child = spawn(process.execPath, [main, 'node', '--node-id', 'a', '--dir', directory, '--listen', '127.0.0.1:0', '--plaintext'])
    onTestFinished(() => void child.kill('SIGKILL'))
    const exited = once(child, 'exit')
    await once(child.stdout, 'data')
    const caller = await callNode(directory)
    const onEvent = ({ key }: Record<string, unknown>) => key === `${round}/${5 + round}` && child.kill('SIGKILL')
    const write = async () => {
      // The kill ends this.
      for (let key = 0; ; key += 1) {
        await caller.call('state.write', { map: 'm', key: `${round}/${key}`, value: key })
        confirmed.push(`${round}/${key}`)
      }
    }
    await Promise.allSettled([caller.call('state.watch', { map: 'm' }, { onEvent }), write()])
    expect(child.killed).toBe(true)
    await exited
  }
  const { node } = await start('a', { dataDirectory: directory })
  expect(confirmed.length).toBeGreaterThanOrEqual(5)
  expect(node.state.map('m').keys()).toEqual(expect.arrayContaining(confirmed))
  expect(node.state.status().problem).toBeUndefined()
}, 120_000)
