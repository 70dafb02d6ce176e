import { once } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import { type AddressInfo, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
// The commands load it when first used, which takes seconds from source: not in the time of the first test.
import '@dwcp/core'
import { hashChain, simulation } from '@dwcp/core/samples'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { callNode } from '../src/connection/control-socket.ts'
import { type ForegroundOptions, runForeground } from '../src/daemon/foreground.ts'
import { createOutput } from '../src/terminal/output.ts'
import { lastObject, run } from './command-line.ts'

interface Started {
  readonly directory: string
  readonly address: string
  readonly said: readonly Record<string, unknown>[]
  end(): Promise<void>
}

let home: string
const running: Started[] = []
beforeEach(async () => {
  home = await mkdtemp(join(tmpdir(), 'dwcp-nodes-'))
  vi.stubEnv('XDG_STATE_HOME', home)
})
afterEach(async () => {
  for (const node of running.splice(0)) await node.end()
  vi.unstubAllEnvs()
  await rm(home, { recursive: true, force: true })
})

/** Starts a node in this process in the same way as `dwcp run` and `dwcp node`. */
async function start(id: string, program?: string, fleet: ForegroundOptions['fleet'] = {}): Promise<Started> {
  const directory = join(home, 'dwcp', id)
  const said: Record<string, unknown>[] = []
  const end = new AbortController()
  let heard: () => void = () => undefined
  const listening = new Promise<void>((resolve) => (heard = resolve))
  const screen = {
    write(text: string) {
      said.push(JSON.parse(text))
      // With a program the node is ready when that runs.
      if (said.some(({ event, state }) => (program === undefined ? event === 'listening' : state === 'running'))) heard()
    },
  }
  const output = createOutput({ json: true, screen, env: {} })
  const ended = runForeground({
    id,
    directory,
    preferredPort: 0,
    peers: {},
    fleet,
    mode: 'auto',
    security: {},
    output,
    signal: end.signal,
    ...(program === undefined ? {} : { program: { source: program, seed: 1 } }),
  })
  await Promise.race([listening, ended])
  const address = said.find(({ event }) => event === 'listening')?.['address'] as { host: string; port: number }
  const node: Started = {
    directory,
    address: `${address.host}:${address.port}`,
    said,
    async end() {
      end.abort()
      await ended
    },
  }
  running.push(node)
  return node
}

test('a workload is moved, asked and ended from another shell', async () => {
  const a = await start('a', 'hash-chain')
  const b = await start('b')
  const before = hashChain.decode(
    Buffer.from(String(lastObject(await run('request', 'hash-chain', '--hex', '00', '--json'))['hex']), 'hex'),
  )

  const moved = await run('migrate', 'hash-chain', '--to', b.address, '--downtime', '5s', '--json')
  expect(moved.stderr).toBe('')
  expect(lastObject(moved)).toMatchObject({ event: 'migrated', workload: 'hash-chain', from: 'a', to: 'b', epoch: 2, budgetMs: 5000 })
  expect(moved.stdout).toContain('"event":"progress"')

  const answer = lastObject(await run('request', 'hash-chain', '--hex', '00', '--json', '--nodes', a.address))
  expect(answer['node']).toBe('b')
  expect(hashChain.decode(Buffer.from(String(answer['hex']), 'hex')).links).toBeGreaterThan(before.links)

  const { nodes } = lastObject(await run('ps', '--json')) as { nodes: { id: string; workloads: object[] }[] }
  expect(nodes.map(({ id, workloads }) => [id, workloads])).toEqual([
    ['a', [expect.objectContaining({ id: 'hash-chain', state: 'moved', owner: 'b' })]],
    ['b', [expect.objectContaining({ id: 'hash-chain', state: 'running' })]],
  ])
  const ps = (await run('ps')).stdout
  expect(ps).toMatch(/hash-chain {2}(running|unknown) +2 {2}on b/)
  expect(ps).toMatch(/b {2}127\.0\.0\.1:\d+/)

  // The way back uses the name of a peer, and the output for a person.
  const back = await run('migrate', 'hash-chain', '--to', 'a', '--exceed-downtime')
  expect(back.stderr).toBe('')
  expect(back.stdout).toMatch(/✓ hash-chain runs on a \(epoch 3, digest verified/)
  expect(back.stdout).toMatch(/round +raw +wire +time +left dirty/)

  expect((await run('end', 'hash-chain', '--dir', a.directory, '--reason', 'enough')).stdout).toBe('hash-chain has ended\n')
  expect(a.said).toContainEqual(expect.objectContaining({ event: 'workload', state: 'ended', reason: 'enough' }))
  expect(b.said).toContainEqual(expect.objectContaining({ event: 'workload', state: 'moved', owner: 'a' }))
  expect(await run('end', 'hash-chain')).toMatchObject({ status: 0, stdout: 'hash-chain was ended before\n' })
  const gone = await run('end', 'hash-chains')
  expect(gone.stderr).toMatch(/^dwcp: ERR_CLI_NO_WORKLOAD: /)
})

test('a target that the node does not know and a port that is taken are each said plainly', async () => {
  const a = await start('a', 'kv')
  expect((await run('migrate', 'kv', '--to', 'b')).stderr).toContain('a knows no node "b": give its address')
  expect((await run('migrate', 'kv', '--to', 'tape:x')).stderr).toContain('the package that adds the target "tape:"')
  const { stderr } = await run('node', '--node-id', 'b', '--dir', `${a.directory}-b`, '--listen', a.address)
  expect(stderr).toBe(
    `dwcp: EADDRINUSE: address already in use ${a.address}: end the process that listens there, or give this node another port\n`,
  )
})

test('a program is run again on its first node after it moved away and ended there', async () => {
  const a = await start('a', 'kv')
  const b = await start('b')
  await run('migrate', 'kv', '--to', b.address)
  expect((await run('end', 'kv', '--dir', b.directory)).stdout).toBe('kv has ended\n')
  await a.end()
  running.splice(running.indexOf(a), 1)
  const again = await start('a', 'kv')
  expect(again.said).toContainEqual(expect.objectContaining({ event: 'workload', id: 'kv', state: 'running' }))
})

test('text goes to a workload as it is, and an answer that is no text comes in hexadecimal', async () => {
  await start('k', 'kv')
  // The request 0x03 counts, and is not a text. The answer is a zero byte and a count of 32 bits.
  expect((await run('request', 'kv', '--hex', '030000')).stdout).toBe('0000000000\n')
  expect((await run('request', 'kv', 'x')).stdout).toBe('03\n')
})

test('a migration that its caller gives up leaves the workload where it is', async () => {
  const a = await start('a', 'hash-chain')
  const b = await start('b')
  const caller = await callNode(a.directory)
  const abort = new AbortController()
  const call = caller.call('migrate', { workload: 'hash-chain', to: b.address }, { signal: abort.signal, onEvent: () => abort.abort() })
  await expect(call).rejects.toMatchObject({ code: 'ERR_CLI_INTERRUPTED' })
  caller.close()
  expect(lastObject(await run('request', 'hash-chain', '--hex', '00', '--json'))['node']).toBe('a')
})

test('Ctrl-C during migrate gives it up and says where the workload is', async () => {
  const a = await start('a', 'simulation')
  const b = await start('b')
  const shape = simulation.configure({ pages: 8192, changingPages: 8192, pagesPerSecond: 50_000, seed: 1 })
  await run('request', 'simulation', '--hex', Buffer.from(shape).toString('hex'))
  const copying = vi.waitUntil(() => a.said.some(({ phase }) => phase === 'copying'), { interval: 5, timeout: 10_000 })
  // With a downtime of 0 no round is ever good enough, so the migration still runs when the signal comes.
  const migration = run('migrate', 'simulation', '--to', b.address, '--downtime', '0ms')
  await copying
  process.emit('SIGINT')
  const { status, stderr } = await migration
  expect(stderr).toBe('dwcp: ERR_CLI_INTERRUPTED: the migration was given up; simulation keeps running where it was\n')
  expect(status).toBe(130)
  expect(lastObject(await run('request', 'simulation', '--hex', '00', '--json'))['node']).toBe('a')
})

test('a move that fails in the transport says where the workload is', async () => {
  await start('a', 'kv')
  const server = createServer((socket) => socket.destroy())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { stderr } = await run('migrate', 'kv', '--to', `127.0.0.1:${(server.address() as AddressInfo).port}`).finally(() => server.close())
  expect(stderr).toMatch(/^dwcp: ERR_AMST_.*; kv keeps running where it was\n/)
})

test('a node refuses orders that are not what they must be', async () => {
  const a = await start('a')
  const caller = await callNode(a.directory)
  for (const [op, args] of [
    ['migrate', {}],
    ['migrate', { workload: 'w', to: 7 }],
    ['migrate', { workload: 'w', to: 'b', downtimeMs: 'long' }],
    ['run', { program: 'kv', seed: 1.5 }],
    ['end', { workload: '' }],
  ] as const) {
    await expect(caller.call(op, args)).rejects.toMatchObject({ code: 'ERR_CLI_CONTROL' })
  }
  await expect(caller.call('end', { workload: 'w' })).rejects.toMatchObject({ code: 'ERR_CORE_UNKNOWN_WORKLOAD' })
  caller.close()
})

test('a second node in the same directory is refused', async () => {
  const a = await start('a')
  const { status, stderr } = await run('node', '--node-id', 'a', '--dir', a.directory)
  expect(stderr).toMatch(/^dwcp: ERR_CLI_NODE_RUNNING: /)
  expect(status).toBe(1)
})

test('a program is started on a node that runs, and on which one must be said where there are several', async () => {
  expect(await run('start', 'kv')).toMatchObject({ status: 1, stderr: expect.stringContaining('ERR_CLI_NO_NODE') })
  const a = await start('a')
  expect((await run('start', 'kv', '--id', 'store')).stdout).toBe(`store runs on the node in ${a.directory}\n`)
  const b = await start('b')
  expect(await run('start', 'hash-chain')).toMatchObject({ status: 2, stderr: expect.stringContaining(b.directory) })
  expect(lastObject(await run('start', 'hash-chain', '--dir', b.directory, '--json'))).toMatchObject({
    id: 'hash-chain',
    state: 'running',
    directory: b.directory,
  })
  expect(await run('start', 'missing.wasm', '--dir', b.directory)).toMatchObject({
    status: 2,
    stderr: expect.stringContaining(join(process.cwd(), 'missing.wasm')),
  })
})

test('a fleet is listed and watched, and auto starts and moves a workload from any of its nodes', { timeout: 90_000 }, async () => {
  const patience = { timeout: 30_000 }
  const a = await start('a', undefined, { capacity: { cpuMilli: 1000 }, labels: { note: 'x\u001by' } })
  const watcher = await callNode(a.directory)
  let watched: unknown
  const watching = watcher.call('fleet-watch', {}, { onEvent: (view) => (watched = view) }).catch(() => undefined)
  await start('b', undefined, { join: [a.address] })
  await expect.poll(() => watched, patience).toMatchObject({ nodes: ['a', 'b'].map((id) => ({ id, state: 'alive' })) })
  expect((await run('start', 'kv', '--on', 'auto', '--node-labels', 'disk=ssd')).stderr).toContain('lacks the label disk=ssd')
  expect((await run('start', 'kv', '--on', 'b', '--demand', 'cpu=0.25,memory=1MiB')).stdout).toBe('kv runs on b\n')
  await expect.poll(() => watched, patience).toMatchObject({ workloads: [{ id: 'kv', node: 'b' }] })
  expect((await run('migrate', 'kv', '--to', 'auto', '--dir', a.directory)).stdout).toMatch(/kv runs on a .*\n +a is the only node/)
  const { stdout } = await run('fleet', '--dir', a.directory)
  expect(stdout).toMatch(/^a .* alive +\d+\.\d+\.\d+.* 0\.75 of 1 .* note=x\\u001by$/m)
  expect(stdout).toMatch(/^kv +a +0\.25 /m)
  watcher.close()
  await watching

  const other = await start('other', undefined, { join: [a.address], cluster: 'lab' })
  await expect.poll(() => other.said.find(({ event }) => event === 'log')?.['message'], patience).toContain('never merge')
  expect(other.said[0]).toMatchObject({ event: 'listening' })
  expect((await run('fleet')).stderr).toContain('not in one fleet')
})
