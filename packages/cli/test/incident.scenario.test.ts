// What each command and the log say while a group loses its members one by one.
import { once } from 'node:events'
import { existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type DwcpNode, type NodeOptions, startNode } from '@dwcp/core'
import { expect, onTestFinished, test, vi } from 'vitest'
import { addRestriction } from '../src/connection/node-flags.ts'
import { logChanges } from '../src/daemon/log-changes.ts'
import { createNodeLog } from '../src/terminal/node-log.ts'
import { createOutput } from '../src/terminal/output.ts'
import { lastObject, run } from './command-line.ts'

const WAIT = { timeout: 60_000, interval: 50 }

function openHome() {
  const home = mkdtempSync(join(tmpdir(), 'dwcp-incident-'))
  onTestFinished(() => rmSync(home, { recursive: true }))
  const start = async (id: string, options: Partial<NodeOptions> = {}): Promise<DwcpNode> => {
    const node = await startNode({ id, dataDirectory: join(home, id), plaintext: true, mode: 'datacenter', control: true, ...options })
    onTestFinished(() => node.close())
    return node
  }
  return { home, start, on: (id: string, ...words: readonly string[]) => run(...words, '--dir', join(home, id)) }
}

test('status, lists, checks and log follow a group that loses its members', { timeout: 180_000 }, async () => {
  const { start, on } = openHome()
  const group = { members: ['a', 'b', 'c'] }
  const a = await start('a', { group })
  const [b, c] = await Promise.all([start('b', { group, join: [a.address] }), start('c', { group, join: [a.address] })])
  let logged = ''
  const log = createNodeLog(createOutput({ json: false, screen: { write: (text: string) => (logged += text) }, env: {} }), 'info')
  log.open()
  const logging = logChanges(a, log, new AbortController().signal)
  await vi.waitFor(
    async () => expect((await on('a', 'fleet')).stdout).toMatch(/3 of 3 alive\ngroup: led by \w, 3 of 3 voters answer/),
    WAIT,
  )
  await on('a', 'start', 'kv', '--id', 'orders', '--durable', '--replicas', '2')
  await on('a', 'start', 'kv', '--id', 'ledger', '--durable', '--replicas', '0', '--on', 'c')
  await on('a', 'start', 'kv', '--id', 'w\u001b[2J\n', '--on', 'c')
  expect(await on('a', 'upgrade', 'ledger', 'kv')).toMatchObject({ status: 0, stdout: 'ledger runs kv now\n' })
  expect(await on('a', 'end', 'w\u001b[2J\n')).toMatchObject({ status: 0, stdout: 'w\\u001b[2J\\n has ended on c\n' })
  for (const check of [
    ['ps', '--check'],
    ['fleet', '--check'],
    ['cluster', 'status'],
  ])
    await vi.waitFor(async () => expect(await on('b', ...check)).toMatchObject({ status: 0, stderr: '' }), WAIT)
  await expect.poll(() => a.fleet.workloads().map(({ id }) => id), WAIT).toEqual(['ledger', 'orders'])

  await c.close()
  const problems =
    '! member c does not answer\n! ledger is unreachable: it was on c, which is gone\n! orders on a is degraded: it is short of copies: it has 2 of 3 (c: it is gone)\n'
  const fleet = await vi.waitFor(async () => {
    const said = await on('b', 'fleet', '--check')
    expect(said.stdout).toContain(`\n\n${problems}`)
    return said
  }, WAIT)
  expect(fleet).toMatchObject({ status: 1, stderr: 'dwcp: ERR_CLI_UNHEALTHY: member c does not answer (and 2 more)\n' })
  expect(fleet.stdout).toMatch(/^ledger +c .* unreachable\norders +a .* degraded; copies 2\/3 on a, b$/m)
  await vi.waitFor(async () => expect((await on('a', 'ps')).stdout).toContain(problems.replaceAll('!', '  !')), WAIT)
  expect([(await on('a', 'ps')).status, (await on('a', 'ps', '--check')).status]).toEqual([0, 1])
  await vi.waitFor(
    async () =>
      expect(await on('a', 'cluster', 'status')).toMatchObject({
        status: 0,
        stdout: expect.stringMatching(/b +votes .*\n +c +does not answer/),
      }),
    WAIT,
  )

  await b.close()
  const status = await vi.waitUntil(async () => {
    const said = await on('a', 'cluster', 'status', '--json', '--timeout', '100ms')
    return said.status === 1 && said
  }, WAIT)
  expect(lastObject(status)).toMatchObject({ hasMajority: false, answering: ['a'] })
  expect(status.stderr).toContain('the group has no majority')
  expect((await on('a', 'fleet')).stdout).toContain('group: no majority, 1 of 3 voters answer')
  await a.close()
  await logging
  expect(logged).toMatch(/Z info {3}node c is in the fleet\n[^]*Z warn {3}node c is gone; it ran ledger\n/)
  expect(logged).toMatch(/Z warn {3}orders is degraded: .*c: it is (closing|gone)\n/)
})

test('the node of an application that cannot be asked is not taken for none', async () => {
  const { start, on } = openHome()
  const node = await start('a', { control: false })
  expect((await on('a', 'ps')).stderr).toMatch(new RegExp(`process ${process.pid} has a node in .* without "control: true"`))
  await node.close()
  expect((await on('a', 'ps')).stderr).toContain('no node runs in')
})

test.each([
  ['ps', 'no workloads'],
  ['kv get key', 'ERR_CLI_NO_GROUP'],
])('%s waits for a node that is still looking for its fleet', async (command, printed) => {
  const { home, start, on } = openHome()
  const silent = createServer((socket) => socket.resume()).listen(0, '127.0.0.1')
  await once(silent, 'listening')
  onTestFinished(() => void silent.close())
  const starting = start('a', { join: [`127.0.0.1:${(silent.address() as AddressInfo).port}`] })
  await expect.poll(() => existsSync(join(home, 'a', 'ownership', 'lock')), WAIT).toBe(true)
  const { stderr, stdout } = await on('a', ...command.split(' '))
  expect(stdout + stderr).toContain(printed)
  await starting
})

test('a node that stands still is named, and does not hide the others', async () => {
  const { home, start, on } = openHome()
  await start('a')
  mkdirSync(join(home, 'paused'))
  const paused = createServer((socket) => socket.resume()).listen(join(home, 'paused', 'control.sock'))
  await once(paused, 'listening')
  onTestFinished(() => void paused.close())
  expect(await on('paused', 'ps', '--dir', join(home, 'a'))).toMatchObject({
    status: 1,
    stdout: expect.stringMatching(/^a .*\n {2}no workloads/),
    stderr: expect.stringContaining('paused does not answer'),
  })
})

test('--restrict names who keeps a right', () => {
  expect(addRestriction('deploy=role:ops,role:ci', addRestriction('send=trusted'))).toEqual({
    send: 'trusted',
    deploy: { roles: ['ops', 'ci'] },
  })
  for (const text of ['deploy', 'deploy=ops', 'view=nobody'])
    expect(() => addRestriction(text)).toThrow('write request, send, deploy or relay')
  expect(() => addRestriction('send=nobody', { send: 'trusted' })).toThrow('given twice')
})
