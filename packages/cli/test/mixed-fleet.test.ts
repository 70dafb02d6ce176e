// A fleet is upgraded node by node, so nodes of the release and of today must work together. `npm run test:long` builds the release.
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'

const RELEASED = process.env['DWCP_RELEASED'] ?? ''
const BUILDS = { released: RELEASED, today: join(import.meta.dirname, '..', '..', '..') }
type Build = keyof typeof BUILDS

const mainOf = (build: Build): string => join(BUILDS[build], 'packages', 'cli', 'dist', 'main.js')
if (!existsSync(mainOf('today'))) throw new Error('these tests run the built command: pnpm build')

let home: string
let started: ChildProcess[]
beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'dwcp-mixed-'))
  started = []
})
afterEach(() => {
  for (const child of started) child.kill('SIGKILL')
  rmSync(home, { recursive: true, force: true })
})

const environment = (): NodeJS.ProcessEnv => ({ ...process.env, NO_COLOR: '1', XDG_STATE_HOME: home })
const runFile = promisify(execFile)
const dwcp = async (build: Build, ...words: readonly string[]): Promise<string> =>
  (await runFile(process.execPath, [mainOf(build), ...words], { env: environment(), timeout: 60_000 })).stdout

interface Started {
  readonly child: ChildProcess
  readonly address: string
}

/** Starts a command that keeps running, and resolves when it listens. */
async function start(build: Build, id: string, command: readonly string[], port = 0): Promise<Started> {
  const where = ['--node-id', id, '--dir', join(home, id), '--listen', `127.0.0.1:${port}`, '--plaintext', '--json']
  const child = spawn(process.execPath, [mainOf(build), ...command, ...where], { stdio: ['ignore', 'pipe', 'inherit'], env: environment() })
  started.push(child)
  const [line] = await once(createInterface(child.stdout), 'line')
  child.stdout.resume()
  const { address } = JSON.parse(line)
  if (address === undefined) throw new Error(`"${id}" did not start: ${line}`)
  return { child, address: `${address.host}:${address.port}` }
}

/**
 * Runs a client program of that build, which returns the answer of the workload `store`. If `value` is given, the client stores it first.
 */
async function ask(build: Build, address: string, key: string, value?: string): Promise<string> {
  const core = pathToFileURL(join(BUILDS[build], 'packages', 'dwcp', 'dist', 'index.js'))
  const program = `
    import { connectClient, kv } from ${JSON.stringify(core)}
    const [address, key, value] = process.argv.slice(1)
    const client = await connectClient({ nodes: [address], plaintext: true })
    if (value !== undefined) await client.request('store', kv.put(key, Buffer.from(value)))
    process.stdout.write(kv.decode((await client.request('store', kv.get(key))).payload).value)
    await client[Symbol.asyncDispose]()`
  const words = ['--input-type=module', '-e', program, address, key, ...(value === undefined ? [] : [value])]
  return (await runFile(process.execPath, words)).stdout
}

/** Starts and replaces the members of a group. Each write is read back on all of them. */
function groupOf(ids: readonly string[]) {
  const ports = new Map<string, number>()
  const members = new Map<string, Started>()
  const enter = async (build: Build, id: string): Promise<void> => {
    const peers = [...ports].filter(([peer]) => peer !== id).flatMap(([peer, port]) => ['--peer', `${peer}=127.0.0.1:${port}`])
    const member = await start(build, id, ['node', '--group', ids.join(','), ...peers], ports.get(id))
    ports.set(id, Number(member.address.split(':')[1]))
    members.set(id, member)
  }
  const stop = async (id: string): Promise<void> => {
    const child = members.get(id)?.child
    child?.kill('SIGTERM')
    if (child !== undefined) await once(child, 'exit')
  }
  const replace = async (build: Build, id: string): Promise<void> => {
    await stop(id)
    await enter(build, id)
  }
  const written: string[] = []
  const write = async (build: Build, id: string): Promise<void> => {
    const key = `key/${written.length}`
    await dwcp(build, 'kv', 'put', key, `by ${id}`, '--dir', join(home, id))
    written.push(`${key}\tby ${id}\n`)
    for (const other of ids) {
      expect(await dwcp(build, 'kv', 'get', '--prefix', 'key/', '--dir', join(home, other))).toBe(written.toSorted().join(''))
    }
  }
  return { enter, replace, stop, write }
}

describe.skipIf(RELEASED === '')('with nodes of the release', () => {
  test('their clients use a durable workload, and their nodes refuse to start one', { timeout: 120_000 }, async () => {
    const [a] = await Promise.all([start('today', 'a', ['node']), start('released', 'b', ['node'])])
    const startOn = (id: string): Promise<string> => dwcp('today', 'start', 'kv', '--id', 'store', '--durable', '--dir', join(home, id))
    await expect(startOn('b')).rejects.toThrow('ERR_CLI_CONTROL')
    await startOn('a')
    expect(await ask('released', a.address, 'key', 'kept')).toBe('kept')
    a.child.kill('SIGKILL')
    await once(a.child, 'exit')
    expect(await ask('released', (await start('today', 'a', ['node'])).address, 'key')).toBe('kept')
  })

  test.each([
    ['released', 'today'],
    ['today', 'released'],
  ] as const)(
    'a workload goes from a node %s to one %s and back, and clients of both builds reach it',
    { timeout: 120_000 },
    async (from, to) => {
      const b = await start(to, 'b', ['node'])
      const program = join(BUILDS[from], 'packages', 'migration', 'dist', 'workloads', 'kv.wasm')
      const a = await start(from, 'a', ['run', program, '--id', 'store'])
      expect(await ask(to, a.address, 'first', 'one')).toBe('one')
      await dwcp(from, 'migrate', 'store', '--dir', join(home, 'a'), '--to', b.address)
      expect(await ask(from, b.address, 'first')).toBe('one')
      expect(await ask(to, a.address, 'second', 'two')).toBe('two')
      await dwcp(to, 'migrate', 'store', '--dir', join(home, 'b'), '--to', 'a')
      expect(await ask(from, a.address, 'second')).toBe('two')
      expect(await ask(to, b.address, 'first')).toBe('one')
    },
  )

  test('the fleet lists a node of the release, moves a workload to it, and leads its clients', { timeout: 120_000 }, async () => {
    const a = await start('today', 'a', ['node', '--capacity', 'cpu=0'])
    const old = await start('released', 'old', ['node'])
    await start('today', 'b', ['node', '--join', a.address, '--peer', `old=${old.address}`])
    const onA = (...words: readonly string[]): Promise<string> => dwcp('today', ...words, '--dir', join(home, 'a'))
    const listed = async (): Promise<unknown> => JSON.parse(await onA('fleet', '--json')).nodes
    const members = ['a', 'b'].map((id) => ({ id, state: 'alive' }))
    await expect.poll(listed, { timeout: 30_000 }).toMatchObject([...members, { id: 'old', state: 'alive', gossips: false }])
    expect(await onA('start', 'kv', '--id', 'store', '--on', 'auto')).toContain('store runs on b')
    expect(await ask('released', a.address, 'first', 'one')).toBe('one')
    await expect(onA('migrate', 'store', '--to', 'auto')).rejects.toThrow('old: its version does not report its room')
    await onA('migrate', 'store', '--to', 'old')
    expect(await ask('today', old.address, 'first')).toBe('one')
    await expect(dwcp('today', 'fleet', '--dir', join(home, 'old'))).rejects.toThrow('another version')
    old.child.kill('SIGTERM')
    await expect.poll(listed, { timeout: 30_000 }).toMatchObject([...members, { id: 'old', state: 'gone' }])
  })

  test('a group is upgraded member by member, and one goes back', { timeout: 300_000 }, async () => {
    const ids = ['a', 'b', 'c']
    const { enter, replace, write } = groupOf(ids)
    for (const id of ids) await enter('released', id)
    await write('released', 'a')
    for (const id of ids) {
      await replace('today', id)
      await write('today', id)
      await write('released', id)
    }
    await replace('released', 'b')
    await write('released', 'b')
    await write('today', 'c')
  })

  test('a group switches to PBFT only when none of its members runs the release, which then refuses its directory', {
    timeout: 300_000,
  }, async () => {
    const ids = ['a', 'b', 'c', 'd']
    const { enter, replace, stop, write } = groupOf(ids)
    const on = (id: string, ...words: readonly string[]): Promise<string> => dwcp('today', 'cluster', ...words, '--dir', join(home, id))
    for (const id of ids) await enter('released', id)
    await write('released', 'a')
    for (const id of ['a', 'b', 'c']) await replace('today', id)
    await write('today', 'a')
    await expect(on('a', 'switch', 'pbft')).rejects.toThrow('"d" runs a build without PBFT')
    await expect(on('d', 'switch', 'pbft')).rejects.toThrow('"d" runs a build without PBFT')
    expect(await on('d', 'status')).toContain('protocol raft, epoch 1')
    await replace('today', 'd')
    await write('today', 'd')
    expect(JSON.parse(await on('d', 'status', '--json'))).toMatchObject({ protocol: 'raft', epoch: 1 })

    await on('b', 'switch', 'pbft')
    await write('released', 'd')
    await stop('d')
    const { keys } = JSON.parse(await on('a', 'status', '--json'))
    const words = ['node', '--node-id', 'd', '--dir', join(home, 'd'), '--listen', '127.0.0.1:0', '--group', ids.join(',')]
    await expect(dwcp('released', ...words)).rejects.toMatchObject({ code: 1, stderr: expect.stringContaining('ERR_ACP_') })
    await enter('today', 'd')
    await write('today', 'd')
    // A member whose log is damaged loses its key, and gets a new one in another epoch.
    expect(JSON.parse(await on('d', 'status', '--json'))).toMatchObject({ protocol: 'pbft', epoch: 2, keys, problem: null, evidence: [] })

    // The member is rolled back as soon as it has a leader under Raft.
    await on('d', 'switch', 'raft')
    await replace('released', 'd')
    await write('released', 'd')
  })
})
