// Four nodes run in processes of their own, and the commands in this one.
import { type ChildProcess, spawn } from 'node:child_process'
import { generateKeyPairSync } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { lastObject, run } from './command-line.ts'

const MAIN = join(import.meta.dirname, '..', 'dist', 'main.js')
const home = mkdtempSync(join(tmpdir(), 'dwcp-pbft-'))
const children = new Map<string, ChildProcess>()
const strangersKey = join(home, 'stranger.pem')
let seed: string | undefined

async function startNode(id: string): Promise<void> {
  const words = ['node', '--node-id', id, '--listen', '127.0.0.1:0', '--group', 'a,b,c,d', '--protocol', 'pbft', '--json']
  const child = spawn(process.execPath, [MAIN, ...words, ...(seed ? ['--join', seed] : [])], { stdio: ['ignore', 'pipe', 'inherit'] })
  children.set(id, child)
  const [line] = await once(createInterface(child.stdout), 'line')
  seed ??= `127.0.0.1:${JSON.parse(line).address.port}`
}

const at = (id: string): readonly string[] => ['--dir', join(home, 'dwcp', id)]
const status = async (id: string): Promise<unknown> => lastObject(await run('cluster', 'status', '--json', ...at(id)))
const refusal = (text: string): object => ({ stderr: expect.stringContaining(text) })

beforeAll(async () => {
  vi.stubEnv('XDG_STATE_HOME', home)
  writeFileSync(strangersKey, generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' }))
  await startNode('a')
  await Promise.all(['b', 'c', 'd'].map(startNode))
}, 60_000)
afterAll(async () => {
  await Promise.all([...children.values()].filter((child) => child.kill('SIGKILL')).map((child) => once(child, 'exit')))
  vi.unstubAllEnvs()
  rmSync(home, { recursive: true, force: true })
})

test('the status names protocol, epoch, primary and view', { timeout: 60_000 }, async () => {
  expect(await run('kv', 'put', 'colour', 'red', ...at('a'))).toMatchObject({ status: 0 })
  const known = { primary: expect.any(String), view: expect.any(Number), problem: null, evidence: [] }
  expect(await status('a')).toMatchObject({ protocol: 'pbft', epoch: 1, ...known })
  expect((await run('cluster', 'status')).stdout).toMatch(/is the primary, in view \d+\n[^]*backup[^]*protocol pbft, epoch 1\n/)
})

test("any member switches the group both ways, with the user's own key", { timeout: 60_000 }, async () => {
  expect(statSync(join(home, 'dwcp-operator', 'private.pem')).mode & 0o777).toBe(0o600)
  expect(await run('cluster', 'switch', 'raft', '--operator-key', strangersKey)).toMatchObject(refusal("not one of the group's operators"))
  vi.stubEnv('XDG_STATE_HOME', join(home, 'elsewhere'))
  expect(await run('cluster', 'switch', 'raft', ...at('b'))).toMatchObject(refusal('ERR_ACP_ORDER_NEEDED'))
  vi.stubEnv('XDG_STATE_HOME', home)
  expect(await run('cluster', 'switch', 'raft', ...at('b'))).toMatchObject({ stdout: 'the group runs raft, in epoch 2\n' })
  expect((await run('kv', 'get', 'colour', ...at('c'))).stdout).toBe('red\n')
  expect(await run('cluster', 'switch', 'pbft', ...at('c'))).toMatchObject({ stdout: 'the group runs pbft, in epoch 3\n' })
  expect(await run('cluster', 'switch', 'pbft', ...at('c'))).toMatchObject({ stdout: 'the group runs pbft, in epoch 3\n' })
})

test('members are added and removed by signed orders, and four must stay', { timeout: 60_000 }, async () => {
  expect(await run('cluster', 'remove', 'd', ...at('c'))).toMatchObject(refusal('at least 4 members'))
  await startNode('e')
  expect(await run('cluster', 'add', 'e', '--learner', ...at('a'))).toMatchObject(refusal('every member of a PBFT group votes'))
  expect(await run('cluster', 'add', 'e', ...at('a'))).toMatchObject({ status: 0, stdout: 'e added\n' })
  expect(await run('kv', 'get', 'colour', ...at('e'))).toMatchObject({ stdout: 'red\n', stderr: '' })
  expect(await run('cluster', 'remove', 'd', ...at('e'))).toMatchObject({ status: 0, stdout: 'd removed\n' })
  expect(await status('e')).toMatchObject({ epoch: 5, members: { incoming: ['a', 'b', 'c', 'e'] } })
})

test('wrong flags and a forged proof are refused', async () => {
  expect(await run('node', '--protocol', 'pbft')).toMatchObject(refusal('give --group too'))
  expect(await run('node', '--group', 'x', '--operator', strangersKey)).toMatchObject(refusal('must not have this private key'))
  expect(await run('node', '--group', 'x', '--operator', join(MAIN, '../../package.json'))).toMatchObject(refusal('no public key'))
  expect(await run('cluster', 'switch', 'paxos')).toMatchObject({ status: 2 })
  expect(await run('cluster', 'check-proof', strangersKey)).toMatchObject(refusal('ERR_ACP_MALFORMED'))
  const nodes = [1, 2, 3, 4, 5].map((number) => `n${number}=127.0.0.1:740${number}`)
  expect(await run('cluster', 'init', '--protocol', 'pbft', ...nodes.slice(0, 3))).toMatchObject(refusal('4 to 16 members'))
  expect((await run('cluster', 'init', '--protocol', 'pbft', ...nodes)).stdout).toMatch(/--protocol pbft[^]*while 4 of 5 run/)
})
