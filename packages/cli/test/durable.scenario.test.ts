import { readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { simulation, workloadPath } from '@dwcp/core/samples'
import { reservePort } from '@dwcp/sim'
import { beforeEach, expect, test } from 'vitest'
import { run } from './command-line.ts'
import { counterAt, LONG, openHome, startIn, WAIT } from './durable-nodes.ts'

let home: string
beforeEach(async () => {
  home = await openHome()
})
const start = (...words: readonly string[]) => startIn(home, ...words)

test.each([
  ['--replicas', '1'],
  ['--durable', '--replicas', 'two'],
  ['--drain-timeout', '5'],
  ['--failover-after', '1s'],
  ['--durable', '--failover-after', '0s'],
])('run refuses %s %s', async (...flags) => {
  expect((await run('run', 'kv', ...flags)).status).toBe(2)
})

test('the same command goes on after kill -9; its workloads are upgraded, revived and drained', LONG, async () => {
  const command = ['run', 'kv', '--durable', '--listen', `127.0.0.1:${await reservePort()}`]
  const first = await start(...command)
  await first.prints('kv runs here')
  const raise = await counterAt(first.address)
  await raise()
  await first.stop('SIGKILL')
  const [a] = await Promise.all([start(...command), raise()])
  expect((await a.dwcp('ps')).stdout).toMatch(/kv +running +\d+ +1\/1 on /)
  expect((await a.dwcp('start', 'kv', '--durable')).stdout).toContain('kv exists already')

  const newer = join(home, 'newer.wasm')
  const customSection = Uint8Array.of(0, 2, 1, 120)
  await writeFile(newer, Buffer.concat([await readFile(workloadPath('kv')), customSection]))
  expect(await a.dwcp('upgrade', 'kv', newer)).toMatchObject({ status: 0, stderr: '' })
  expect((await a.dwcp('start', 'kv', '--durable')).stderr).toContain('ERR_CORE_OTHER_PROGRAM')

  await a.dwcp('start', 'simulation', '--durable')
  const ask = (request: Uint8Array) => run('request', 'simulation', '--nodes', a.address, '--hex', Buffer.from(request).toString('hex'))
  const tooLarge = simulation.configure({ pages: 2 ** 32 - 1, changingPages: 1, pagesPerSecond: 1, seed: 1 })
  expect((await ask(tooLarge)).stderr).toContain('ERR_WORKLOAD_TRAPPED')
  await a.prints('dwcp revive simulation')
  expect((await a.dwcp('revive', 'simulation')).stdout).toBe('simulation runs again\n')
  expect((await ask(simulation.status())).status).toBe(0)
  expect(await a.dwcp('end', 'simulation')).toMatchObject({
    stdout: 'simulation has ended\n',
    stderr: expect.stringMatching(/^dwcp: this deletes the state of simulation, with all its copies, on .*; no backup is known/),
  })

  expect(await a.dwcp('drain')).toMatchObject({ status: 1, stdout: expect.stringContaining('kv stays on this disk') })
  await start('node', '--node-id', 'b', '--listen', '127.0.0.1:0', '--join', a.address)
  await expect.poll(async () => (await a.dwcp('fleet')).stdout, WAIT).toMatch(/^\s*b .*alive/m)
  expect(await a.stop('SIGTERM')).toEqual([0, null])
  await a.prints('1/1 kv runs on b')
  expect(await raise()).toBe('b')
})

test('a name that two fleets have is refused until --dir chooses one', LONG, async () => {
  const [a, b] = await Promise.all([start('run', 'kv', '--durable', '--node-id', 'a'), start('run', 'kv', '--durable', '--node-id', 'b')])
  await Promise.all([a.prints('kv runs here'), b.prints('kv runs here')])
  const refused = { status: 2, stderr: expect.stringContaining('several workloads have the name kv') }
  const other = ['--dir', join(home, 'dwcp', 'b')]
  expect(await a.dwcp('request', 'kv', '--hex', '00', ...other)).toMatchObject(refused)
  expect(await a.dwcp('end', 'kv', ...other)).toMatchObject(refused)
  expect(await b.dwcp('end', 'kv')).toMatchObject({ status: 0 })
  await a.stop('SIGINT')
  await a.prints('kv stays on this disk: the fleet has no other node')
})

test('run says how to end the workload that has another program, and that works', LONG, async () => {
  const first = await start('run', 'kv', '--durable', '--node-id', 'a')
  await first.prints('kv runs here')
  await first.stop('SIGINT')
  const place = ['--node-id', 'a', '--dir', join(home, 'dwcp', 'a')]
  const { stderr } = await run('run', 'simulation', '--id', 'kv', '--durable', ...place)
  expect(stderr).toContain(`start "dwcp node" with --node-id a and --dir ${place[3]}`)
  const node = await start('node', '--listen', '127.0.0.1:0', ...place)
  expect(await node.dwcp('end', 'kv')).toMatchObject({ status: 0, stdout: 'kv has ended\n' })
})

test('a client with one address finds the keeper that takes over from a frozen owner', LONG, async () => {
  const member = (id: string, ...more: readonly string[]) =>
    start('node', '--node-id', id, '--listen', '127.0.0.1:0', '--group', 'a,b,c', ...more)
  const a = await member('a')
  await Promise.all(['b', 'c'].map((id) => member(id, '--join', a.address)))
  expect(await a.dwcp('start', 'kv', '--durable', '--replicas', '2')).toMatchObject({ status: 0, stderr: '' })
  await a.prints('copies 3/3')
  const raise = await counterAt(a.address)
  await raise()
  a.child.kill('SIGSTOP')
  expect(await raise()).not.toBe('a')
})

test('copies lists a copy, and --verify fails once for a changed byte, which is mended', LONG, async () => {
  const node = await start('run', 'kv', '--durable')
  await node.prints('kv runs here')
  expect(await node.dwcp('copies', '--verify')).toMatchObject({
    status: 0,
    stdout: expect.stringMatching(/kv .* owner +0 s +\d+ s ago +healthy/),
  })
  const [image = ''] = (await readdir(home, { recursive: true })).filter((name) => name.endsWith('.image'))
  await writeFile(join(home, image), 'x', { flag: 'r+' })
  expect(await node.dwcp('copies', 'kv', '--verify')).toMatchObject({ status: 4, stdout: expect.stringContaining('bad: ') })
  const { status, stdout } = await node.dwcp('copies', 'kv', '--verify', '--json')
  expect([status, JSON.parse(stdout)]).toMatchObject([0, { copies: [{ workload: 'kv', state: 'healthy' }], findings: [], unanswered: [] }])
  expect(await node.dwcp('copies', 'other')).toMatchObject({ status: 1, stderr: expect.stringContaining('ERR_CLI_NO_WORKLOAD') })
})
