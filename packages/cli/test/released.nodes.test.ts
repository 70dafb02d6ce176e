// Everything that commit 4e39338 has stored must open without loss. released/make.sh has written the data with that build.
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createReadStream, mkdirSync, readdirSync, readFileSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs'
import type * as os from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { type DwcpNode, startNode } from '@dwcp/core'
import { loadWorkload } from '@dwcp/core/samples'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { lastObject, run } from './command-line.ts'

// Modules that an earlier test file has loaded in this process would not see the mock, and later files must not see it.
vi.hoisted(() => void vi.resetModules())
afterAll(() => void vi.resetModules())

/** An interrupted transfer is resumed only by the host that began it, so this test needs the same host name. */
vi.mock('node:os', async (original) => ({ ...(await original<typeof os>()), hostname: () => 'laptop' }))

const MAIN = join(import.meta.dirname, '..', 'dist', 'main.js')

/** Journals contain absolute paths, so the data must lie at its original path. */
const stored = '/tmp/dwcp-released-4e39338'
beforeAll(() => {
  rmSync(stored, { recursive: true, force: true })
  mkdirSync(stored)
  // The files get the present time, because interrupted transfers are deleted after some days.
  execFileSync('tar', ['-xzmf', join(import.meta.dirname, 'released', 'data.tar.gz'), '-C', stored])
  return () => rmSync(stored, { recursive: true, force: true })
})

const member = (directory: string): Promise<DwcpNode> =>
  startNode({ id: 'one', dataDirectory: join(stored, directory), plaintext: true, group: { members: ['one'] } })

async function textsOf(node: DwcpNode): Promise<Record<string, string>> {
  const { entries } = await (await node.kv).range({ prefix: '' })
  return Object.fromEntries(entries.map(({ key, value }) => [key, Buffer.from(value).toString()]))
}

const KEYS = Object.fromEntries(Array.from({ length: 11 }, (_, at) => [`key/${at + 1}`, `value ${at + 1}`]))

test("a group's log has its whole store", async () => {
  await using node = await member('group')
  expect(await textsOf(node)).toEqual({ ...KEYS, 'after-the-backup': 'yes' })
})

test('a backup is restored', async () => {
  await using node = await member('restored')
  await (await node.kv).restore(createReadStream(join(stored, 'group.backup')))
  expect(await textsOf(node)).toEqual(KEYS)
})

test('nodes that crashed know who ran what, and move workloads again', async () => {
  const start = (id: string, peers = {}): Promise<DwcpNode> => startNode({ id, dataDirectory: join(stored, id), plaintext: true, peers })
  const program = await loadWorkload('kv')
  await using a = await start('a')
  await expect(a.run(program, { id: 'store' })).rejects.toThrow('it moved to b')
  await using b = await start('b', { a: a.address })
  await b.run(program, { id: 'store' })
  await b.migrate('store', 'a')
  expect(a.workload('store')).toBeDefined()
})

test('a trust store has its members and who was revoked, and admits another', async () => {
  const identity = join(stored, 'trust')
  expect(lastObject(await run('trust', 'list', '--identity', identity, '--json'))).toMatchObject({
    members: [{ nodeId: 'first' }, { nodeId: 'second' }],
    revoked: [{ nodeId: 'third' }],
  })
  const fourth = join(stored, 'fourth')
  writeFileSync(`${fourth}.request`, (await run('identity', 'request', '--identity', fourth, '--node-id', 'fourth')).stdout)
  writeFileSync(`${fourth}.bundle`, (await run('trust', 'add', `${fourth}.request`, '--identity', identity)).stdout)
  expect(await run('identity', 'install', `${fourth}.bundle`, '--identity', fourth)).toMatchObject({ status: 0 })
})

test('a file that broke off goes on where it was', async () => {
  const large = join(stored, 'large')
  writeFileSync(large, Buffer.concat(Array.from({ length: 8 }, (_, at) => Buffer.alloc(2 ** 20, `block ${at + 1}\n`))))
  utimesSync(large, new Date('2026-01-02T03:04:05Z'), new Date('2026-01-02T03:04:05Z'))
  const server = spawn(process.execPath, [MAIN, 'serve', '--dir', join(stored, 'received'), '--port', '0', '--json'], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  onTestFinished(() => void server.kill('SIGKILL'))
  const [line] = await once(createInterface(server.stdout), 'line')
  const received = join(stored, 'received')
  const begun = readdirSync(join(received, '.dwcp', 'served')).find((name) => name.endsWith('.part')) ?? ''
  const { ino } = statSync(join(received, '.dwcp', 'served', begun))
  expect(await run('send', large, `dwcp://127.0.0.1:${JSON.parse(line).address.port}`)).toMatchObject({ status: 0 })
  expect(readFileSync(join(received, 'large')).equals(readFileSync(large))).toBe(true)
  // The same inode shows that the partial file was resumed and not written again.
  expect(statSync(join(received, 'large')).ino).toBe(ino)
})

test.each(['fast', 'balanced', 'small'])('a delta of the level %s is decoded', async (level) => {
  const lines = Array.from({ length: 40_000 }, (_, at) => `${at + 1}\n`)
  writeFileSync(join(stored, 'base'), lines.join(''))
  const output = join(stored, `${level}.decoded`)
  expect(await run('delta', 'decode', join(stored, `${level}.delta`), '--base', join(stored, 'base'), '-o', output)).toMatchObject({
    status: 0,
  })
  expect(readFileSync(output, 'utf8')).toBe(lines.map((line) => line.replace(/77\n$/, 'seventy-seven\n')).join(''))
})
