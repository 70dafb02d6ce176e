import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { run as runHere } from './command-line.ts'

const MAIN = join(import.meta.dirname, '..', 'dist', 'main.js')
if (!existsSync(MAIN)) throw new Error('these tests run the built command: pnpm build')

let home: string
const children: ChildProcess[] = []
const addresses: string[] = []

beforeAll(async () => {
  home = await mkdtemp(join(tmpdir(), 'dwcp-group-'))
  vi.stubEnv('XDG_STATE_HOME', home)
  vi.stubEnv('NO_COLOR', '1')
  for (const id of ['a', 'b', 'c']) await startNode(id, 'a,b,c')
}, 60_000)
afterAll(async () => {
  vi.unstubAllEnvs()
  for (const child of children) child.kill('SIGKILL')
  await rm(home, { recursive: true, force: true })
})

function begin(
  ...words: readonly string[]
): ChildProcess & { readonly stdout: NodeJS.ReadableStream; readonly stderr: NodeJS.ReadableStream } {
  const child = spawn(process.execPath, [MAIN, ...words])
  children.push(child)
  return child
}

/** The records that a running command prints. */
async function* records(stream: NodeJS.ReadableStream): AsyncGenerator<Record<string, unknown>, void, undefined> {
  for await (const line of createInterface({ input: stream })) yield JSON.parse(line)
}

async function startNode(id: string, group: string, ...more: readonly string[]): Promise<ChildProcess> {
  const peers = addresses.filter((address) => !address.startsWith(`${id}=`)).flatMap((address) => ['--peer', address])
  const node = begin('node', '--node-id', id, '--listen', '127.0.0.1:0', '--group', group, ...more, ...peers, '--json')
  const { value } = await records(node.stdout).next()
  const { host, port } = (value as { readonly address: { readonly host: string; readonly port: number } }).address
  addresses.push(`${id}=${host}:${port}`)
  node.stdout.resume()
  return node
}

interface Ended {
  readonly status: unknown
  readonly stdout: string
  readonly stderr: string
}

/** A command that is given an input, even an empty one, has a process of its own. The others run in this one, which is quicker. */
async function run(words: readonly string[], input?: string): Promise<Ended> {
  if (input === undefined) return runHere(...words)
  const child = begin(...words)
  child.stdin?.end(input)
  const [[status], stdout, stderr] = await Promise.all([once(child, 'exit'), text(child.stdout), text(child.stderr)])
  return { status, stdout, stderr }
}

const at = (id: string): readonly string[] => ['--dir', join(home, 'dwcp', id)]
const done = (stdout: string): Ended => ({ status: 0, stdout, stderr: '' })

/** Counts who holds the lock or waits for it. Each has a key for its place in the queue. */
async function inLine(lock: string): Promise<number> {
  const { stdout } = await run(['kv', 'get', '--prefix', `lock/${lock}/`, '--json'])
  return JSON.parse(stdout.trim().split('\n').at(-1) ?? '').keys
}

test('keys are written, read on every member, listed and deleted', { timeout: 60_000 }, async () => {
  expect(await run(['kv', 'put', 'colour', 'red'])).toMatchObject({ status: 0, stderr: '' })
  for (const id of ['a', 'b', 'c']) expect(await run(['kv', 'get', 'colour', ...at(id)])).toEqual(done('red\n'))
  await run(['kv', 'put', 'colours/7', '-', ...at('b')], Buffer.from([0, 255]).toString('latin1'))
  expect(await run(['kv', 'get', '--prefix', 'colour'])).toEqual(done('colour\tred\ncolours/7\t00c3bf\n'))
  const { stdout } = await run(['kv', 'get', 'colour', '--json'])
  expect(JSON.parse(stdout)).toMatchObject({ key: 'colour', text: 'red', hex: '726564', version: 1 })
  expect(await run(['kv', 'del', '--prefix', 'colours/'])).toEqual(done('1 deleted\n'))
  expect(await run(['kv', 'get', 'colours/7'], '')).toMatchObject({ status: 1, stderr: expect.stringMatching(/^dwcp: ERR_CLI_NO_KEY: /) })
})

test('the empty key is one, and a value has up to 1 MiB', { timeout: 60_000 }, async () => {
  expect(await run(['kv', 'put', '', 'nameless'])).toMatchObject({ status: 0, stderr: '' })
  expect(await run(['kv', 'get', '', ...at('b')])).toEqual(done('nameless\n'))
  expect(await run(['kv', 'del', ''])).toEqual(done('1 deleted\n'))
  const whole = 'x'.repeat(2 ** 20)
  expect(await run(['kv', 'put', 'whole', '-'], whole)).toMatchObject({ status: 0, stderr: '' })
  expect((await run(['kv', 'get', 'whole', ...at('c')], '')).stdout).toBe(`${whole}\n`)
  expect(await run(['kv', 'put', 'whole', '-'], `${whole}x`)).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('limit of 1 MiB'),
  })
  await run(['kv', 'del', 'whole'])
})

test('a store that is full says what helps, and that does', { timeout: 60_000 }, async () => {
  const settings = async (...words: readonly string[]): Promise<Record<string, number>> =>
    JSON.parse((await run(['kv', 'settings', ...words, '--json'])).stdout)
  const { storeBytes = 0, storeBytesMax } = await settings()
  await settings('--store-bytes', `${storeBytes + 250_000}`)
  const put = (): Promise<Ended> => run(['kv', 'put', 'full', 'x'.repeat(100_000)])
  expect([(await put()).status, (await put()).status]).toEqual([0, 0])
  expect(await put()).toMatchObject({ status: 1, stderr: expect.stringMatching(/^dwcp: ERR_KV_FULL: .*dwcp kv compact/) })
  expect(await run(['kv', 'del', 'full'])).toEqual(done('1 deleted\n'))
  expect(await run(['kv', 'compact'])).toMatchObject({ status: 0, stdout: expect.stringMatching(/ are used; .* were freed\n$/) })
  expect(await put()).toMatchObject({ status: 0, stderr: '' })
  expect(await settings('--store-bytes', `${storeBytesMax}`, '--revisions-kept', '50000')).toMatchObject({
    storeBytesMax,
    revisionsKept: 50_000,
  })
  expect((await run(['kv', 'settings'])).stdout).toMatch(/ of 1 GiB are used\nrevisions \d+ to \d+ are there, 50,000 are kept at most\n$/)
})

test('a watch tells every change until it is interrupted', { timeout: 60_000 }, async () => {
  const watch = begin('kv', 'watch', '--prefix', 'jobs/', '--json', ...at('c'))
  const seen = records(watch.stdout)
  expect((await seen.next()).value).toMatchObject({ event: 'watching' })
  await run(['kv', 'put', 'jobs/1', 'queued', ...at('a')])
  await run(['kv', 'del', 'jobs/1', ...at('b')])
  expect((await seen.next()).value).toMatchObject({ event: 'written', key: 'jobs/1', text: 'queued' })
  expect((await seen.next()).value).toMatchObject({ event: 'deleted', key: 'jobs/1' })
  watch.kill('SIGINT')
  expect(await once(watch, 'exit')).toEqual([0, null])
})

test('a lock lets one command run at a time, and the next one when it ends', { timeout: 60_000 }, async () => {
  const log = join(home, 'turns')
  const first = begin(
    'kv',
    'lock',
    'report',
    ...at('a'),
    '--',
    'sh',
    '-c',
    `echo $DWCP_LOCK_TOKEN; read line; echo first >> ${log}; exit 7`,
  )
  const [token] = await once(first.stdout, 'data')
  const second = begin('kv', 'lock', 'report', ...at('b'), '--', 'sh', '-c', `echo second >> ${log}; echo $DWCP_LOCK_TOKEN`)
  const third = begin('kv', 'lock', 'report', ...at('c'), '--', 'true')
  const ended = [first, second].map(async (child): Promise<unknown> => (await once(child, 'exit'))[0])
  const later = text(second.stdout)
  await expect.poll(() => inLine('report'), { timeout: 30_000 }).toBe(3)
  third.kill('SIGINT')
  expect(await once(third, 'exit')).toEqual([130, null])
  await expect.poll(() => inLine('report'), { timeout: 30_000 }).toBe(2)
  first.stdin?.end('\n')
  expect(await Promise.all(ended)).toEqual([7, 0])
  expect(await readFile(log, 'utf8')).toBe('first\nsecond\n')
  expect(Number(await later)).toBeGreaterThan(Number(token))
  expect(await run(['kv', 'lock', 'report', '--', 'no-such-command'], '')).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('no-such'),
  })
})

test.each(['SIGKILL', 'SIGTERM'] as const)(
  'a lock is held until its command and all its steps have ended, also where the one that asked for it gets %s',
  { timeout: 60_000 },
  async (signal) => {
    const log = join(home, `${signal}-turns`)
    const go = join(home, `${signal}-go`)
    const step = `echo held; until [ -e ${go} ]; do sleep 0.05; done; echo first >> ${log}`
    const first = begin('kv', 'lock', signal, ...at('a'), '--', 'sh', '-c', `sh -c '${step}'; true`)
    await once(first.stdout, 'data')
    first.kill(signal)
    await once(first, 'exit')
    const second = begin('kv', 'lock', signal, ...at('b'), '--', 'sh', '-c', `echo second >> ${log}`)
    await expect.poll(() => inLine(signal), { timeout: 30_000 }).toBe(2)
    await writeFile(go, '')
    expect(await once(second, 'exit')).toEqual([0, null])
    expect(await readFile(log, 'utf8')).toBe('first\nsecond\n')
  },
)

test('a command and its steps are ended in time where the node that has its lock stands still', { timeout: 60_000 }, async () => {
  const [, b] = children
  const locked = begin('kv', 'lock', 'still', '--ttl', '1s', ...at('b'), '--', 'sh', '-c', `sh -c 'echo held; exec sleep 60'; true`)
  const complaint = text(locked.stderr)
  await once(locked.stdout, 'data')
  b?.kill('SIGSTOP')
  try {
    // All processes of the command share this output, so it ends only when all of them have ended.
    locked.stdout.resume()
    await once(locked.stdout, 'end')
    expect(await complaint).toMatch(/^dwcp: ERR_KV_LEASE_LOST: the node has said nothing/)
  } finally {
    b?.kill('SIGCONT')
  }
})

test('a backup brings back what was there', { timeout: 60_000 }, async () => {
  const file = join(home, 'backup')
  await run(['kv', 'put', 'kept', 'yes'])
  expect(await run(['cluster', 'backup', file])).toMatchObject({ status: 0, stderr: '' })
  expect(await run(['cluster', 'backup', file])).toMatchObject({ status: 2, stderr: expect.stringContaining('--force') })
  await run(['kv', 'put', 'kept', 'no'])
  expect(await run(['cluster', 'restore', file, ...at('b')])).toMatchObject({ status: 0, stderr: '' })
  expect(await run(['kv', 'get', 'kept', ...at('c')])).toEqual(done('yes\n'))
})

test('a new group begins with the commands that are told', { timeout: 60_000 }, async () => {
  const words = ['cluster', 'init', 'a=10.0.0.1:7400', 'b=10.0.0.2:7400', 'c=10.0.0.3:7400', '--identity', "/home/o'hara"]
  const { commands, majority } = JSON.parse((await run([...words, '--json'])).stdout)
  expect(majority).toBe(2)
  expect(commands.b.join(' ')).toBe(
    "dwcp node --node-id b --listen 10.0.0.2:7400 --group a,b,c --peer a=10.0.0.1:7400 --peer c=10.0.0.3:7400 --identity /home/o'hara",
  )
  const { stdout } = await run(words)
  expect(stdout).toContain(`--identity '/home/o'\\''hara'\n`)
  expect(stdout).toContain('The group works while 2 of 3 run, and survives the loss of 1.')
})

test('what a node ran that is dead for good begins elsewhere, once somebody says so', { timeout: 60_000 }, async () => {
  const peers = addresses.flatMap((address) => ['--peer', address])
  const node = begin('run', 'kv', '--id', 'w', '--node-id', 'e', '--group', '-', ...peers, '--json')
  const said = records(node.stdout)
  const until = async (event: string): Promise<unknown> => {
    for (let step = await said.next(); !step.done; step = await said.next()) if (step.value['event'] === event) return step.value
    return undefined
  }
  await until('listening')
  // The node starts the program only when its group has a majority.
  expect(await run(['cluster', 'add', 'e'])).toEqual(done('e added\n'))
  expect(await until('workload')).toMatchObject({ id: 'w', state: 'running' })
  expect(await run(['cluster', 'bury', 'e'])).toMatchObject({
    status: 1,
    stderr: expect.stringMatching(/^dwcp: ERR_CLI_NODE_RUNNING: e is linked/),
  })
  node.kill('SIGKILL')
  const bury = async (): Promise<Ended> => run(['cluster', 'bury', 'e'])
  await expect
    .poll(bury, { timeout: 40_000 })
    .toEqual(done('e is buried: "dwcp fleet" shows which of its workloads run elsewhere, and which are lost\n'))
  const { nodes } = JSON.parse((await run(['ps', '--json', ...at('a')])).stdout)
  expect(nodes[0].workloads).toMatchObject([{ id: 'w', state: 'ended', reason: expect.stringContaining('"e" was declared dead by') }])
  expect(await run(['cluster', 'remove', 'e'])).toEqual(done('e removed\n'))
})

test('members come and go, by an order to any member', { timeout: 60_000 }, async () => {
  const d = await startNode('d', '-')
  const { leader, members } = JSON.parse((await run(['cluster', 'status', '--json'])).stdout)
  expect(members.incoming).toEqual(['a', 'b', 'c'])
  const other = ['a', 'b', 'c'].find((id) => id !== leader) ?? ''
  expect(await run(['cluster', 'add', 'd', ...at(other)])).toEqual(done('d added\n'))
  await run(['kv', 'put', 'late', 'too'])
  expect(await run(['kv', 'get', 'late', ...at('d')])).toEqual(done('too\n'))
  const { nodes } = JSON.parse((await run(['cluster', 'status', '--json'])).stdout)
  expect(nodes[0].contact).toBe('in touch')
  expect((await run(['cluster', 'status'])).stdout).toMatch(/^\w leads, in term \d+\n {2}node +part +role +applied\n {2}a +votes/)
  expect(await run(['cluster', 'add', 'nobody'])).toMatchObject({ status: 1, stderr: expect.stringContaining('nobody cannot be reached') })
  expect(await run(['cluster', 'remove', 'd', ...at(other)])).toEqual(done('d removed\n'))
  d.kill('SIGKILL')
})

test('without a majority a command gives up in time, and says what is missing', { timeout: 60_000 }, async () => {
  const [, b, c] = children
  const locked = begin('kv', 'lock', 'report', '--ttl', '4s', ...at('a'), '--', 'sh', '-c', 'echo held; exec sleep 60')
  const complaint = text(locked.stderr)
  await once(locked.stdout, 'data')
  for (const child of [b, c]) {
    child?.kill('SIGKILL')
    if (child) await once(child, 'exit')
  }
  const late = await run(['kv', 'put', 'colour', 'blue', '--timeout', '3s', ...at('a')], '')
  expect(late).toMatchObject({ status: 1, stderr: expect.stringMatching(/^dwcp: ERR_CLI_NO_ANSWER: .*more than half of a, b, c must run/) })
  // The lock cannot be renewed, so the command that holds it is ended.
  if (locked.exitCode === null) await once(locked, 'exit')
  expect(locked.exitCode).toBe(1)
  expect(await complaint).toMatch(/^dwcp: ERR_KV_LEASE_LOST: /)
})

test('what is left of a group that lost its majority goes on as another cluster, with a backup', { timeout: 60_000 }, async () => {
  const [a] = children
  const ended = a && once(a, 'exit')
  a?.kill('SIGKILL')
  await ended
  await startNode('a', 'a', '--cluster', 'second')
  expect(await run(['kv', 'get', 'kept', ...at('a')])).toMatchObject({ status: 1, stderr: expect.stringContaining('ERR_CLI_NO_KEY') })
  expect(await run(['cluster', 'restore', join(home, 'backup'), ...at('a')])).toMatchObject({ status: 0, stderr: '' })
  // A node of the former cluster comes back, and still considers the other node a member of that cluster.
  await startNode('b', 'a,b,c')
  const late = await run(['kv', 'get', 'kept', '--timeout', '3s', ...at('b')])
  expect(late).toMatchObject({ status: 1, stderr: expect.stringMatching(/ERR_CLI_NO_ANSWER: .*more than half of a, b, c must run/) })
  expect(await run(['kv', 'get', 'kept', ...at('a')])).toEqual(done('yes\n'))
  expect(JSON.parse((await run(['cluster', 'status', '--json', ...at('a')])).stdout)).toMatchObject({
    leader: 'a',
    members: { incoming: ['a'] },
  })
})

test('a node begins another cluster with what it has of one in which no majority is left', { timeout: 60_000 }, async () => {
  const former = await startNode('s', 's')
  await run(['kv', 'put', 'kept', 'yes', ...at('s')])
  former.kill('SIGKILL')
  await once(former, 'exit')
  await startNode('s', 's', '--cluster', 'next', '--successor-of', 'dwcp')
  expect(await run(['kv', 'get', 'kept', ...at('s')])).toEqual(done('yes\n'))
})
