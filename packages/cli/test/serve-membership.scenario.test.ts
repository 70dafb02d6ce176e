import { spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { enroll, foundCluster, installBundle, openIdentity } from '@dwcp/core/security'
import { systemClock } from '@dwcp/interface'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { lastObject, run } from './command-line.ts'

const main = join(import.meta.dirname, '..', 'dist', 'main.js')
const DAY_MS = 24 * 3600 * 1000
let home: string
beforeAll(async () => {
  home = await mkdtemp(join(tmpdir(), 'dwcp-serve-'))
})
afterAll(() => rm(home, { recursive: true, force: true }))

const at = (name: string) => ['--identity', join(home, name)] as const

async function admit(name: string, lifetime: string): Promise<void> {
  const file = (kind: string) => join(home, `${name}.${kind}`)
  await run('identity', 'request', '--node-id', name, ...at(name), '-o', file('req'))
  await run('trust', 'add', file('req'), '--lifetime', lifetime, ...at('op'), '-o', file('bundle'))
  expect(await run('identity', 'install', file('bundle'), ...at(name))).toMatchObject({ status: 0 })
}

function start(...words: readonly string[]) {
  const child = spawn(process.execPath, [main, ...words, '--json'], { stdio: ['ignore', 'pipe', 'inherit'] })
  onTestFinished(() => void child.kill('SIGKILL'))
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]()
  /** Resolves with the next event of that kind about that peer. */
  const event = async (kind: string, peer?: string): Promise<Record<string, unknown>> => {
    for (;;) {
      const { done, value } = await lines.next()
      if (done) throw new Error(`it ended before "${kind}"`)
      const record = JSON.parse(value)
      if (record.event === kind && record.peer === peer) return record
    }
  }
  return { child, event }
}

test('a server says that its certificate ends, has the next from a caller, and hears from it who came and who was revoked', {
  timeout: 60_000,
}, async () => {
  await run('trust', 'init', '--cluster', 'lab', '--node-id', 'op', ...at('op'))
  await admit('server', '1min')
  // The server does not know this new member yet.
  await admit('a', '7d')
  await mkdir(join(home, 'served'))
  await writeFile(join(home, 'large'), randomBytes(64 << 20))
  await writeFile(join(home, 'small'), 'small')

  const server = start('serve', '--dir', join(home, 'served'), '--port', '0', ...at('server'))
  const { address } = (await server.event('listening')) as { readonly address: { readonly port: number } }
  const to = `dwcp://127.0.0.1:${address.port}`
  const { notAfterMs } = await server.event('certificate-overdue')
  expect(notAfterMs).toBeLessThan(Date.now() + 60_000)
  const sendAsOperator = async () => expect(await run('send', join(home, 'small'), to, ...at('op'))).toMatchObject({ status: 0 })
  await sendAsOperator()
  const { certificate } = lastObject(await run('identity', 'show', '--json', ...at('server')))
  expect(certificate).toMatchObject({ notAfterMs: expect.toSatisfy((ms: number) => ms > Date.now() + 6 * DAY_MS) })

  const sender = start('send', join(home, 'large'), to, '--rate', '1MiB/s', '--retry-for', '0', ...at('a'))
  const ended = once(sender.child, 'exit')
  await server.event('begins', 'a')
  await run('trust', 'revoke', 'a', ...at('op'))
  await sendAsOperator()
  await server.event('broke-off', 'a')
  expect(await ended).toEqual([1, null])
})

test('a second holder of the authority renews certificates that have expired, by a command and before a transfer', {
  timeout: 60_000,
}, async () => {
  await run('trust', 'init', '--cluster', 'other', '--node-id', 'first', ...at('first'))
  for (const [nodeId, daysAgo] of [
    ['late', 8],
    ['later', 9],
    ['holder', 0],
  ] as const) {
    const clock = { ...systemClock, nowMs: () => Date.now() - daysAgo * DAY_MS }
    using identity = await openIdentity(join(home, nodeId), { nodeId })
    await installBundle(join(home, nodeId), (await enroll(join(home, 'first'), await identity.request(), { clock })).bundle, { clock })
  }
  await writeFile(join(home, 'shared'), String(lastObject(await run('trust', 'share', 'holder', '--json', ...at('first')))['authority']))
  expect(lastObject(await run('trust', 'add', join(home, 'shared'), '--json', ...at('holder')))).toEqual({ holdsAuthority: true })
  await mkdir(join(home, 'held'))
  const server = start('serve', '--dir', join(home, 'held'), '--port', '0', ...at('holder'))
  const { address } = (await server.event('listening')) as { readonly address: { readonly port: number } }
  expect(await run('identity', 'renew', `127.0.0.1:${address.port}`, ...at('late'))).toMatchObject({ status: 0 })
  expect(await run('send', join(home, 'shared'), `dwcp://127.0.0.1:${address.port}`, ...at('later'))).toMatchObject({ status: 0 })

  // Commands that are refused leave no identity and no member.
  const members = async (): Promise<unknown> => lastObject(await run('trust', 'list', '--json', ...at('first')))['members']
  const before = await members()
  expect((await run('identity', 'request', '--node-id', 'typo', '--token', 'cut short', ...at('new'))).status).not.toBe(0)
  expect(await run('identity', 'request', '--node-id', 'new', '-o', join(home, 'new.req'), ...at('new'))).toMatchObject({ status: 0 })
  expect((await run('trust', 'add', join(home, 'new.req'), '-o', join(home, 'nowhere', 'bundle'), ...at('first'))).status).not.toBe(0)
  expect(await members()).toEqual(before)
})

test('a server with files of its own warns before its certificate ends', { timeout: 30_000 }, async () => {
  const directory = join(home, 'old')
  const clock = { ...systemClock, nowMs: () => Date.now() - 6 * DAY_MS }
  await foundCluster(directory, { cluster: 'lab', nodeId: 'old', clock })
  using identity = await openIdentity(directory)
  const flags: string[] = []
  for (const name of ['key', 'cert', 'ca'] as const) {
    await writeFile(join(home, `${name}.pem`), identity.credentials()[name], { mode: 0o600 })
    flags.push(`--tls-${name}`, join(home, `${name}.pem`))
  }
  const warning = await start('serve', '--dir', home, '--port', '0', ...flags).event('warning')
  expect(warning).toMatchObject({ kind: 'certificate', level: 'warn', message: expect.stringMatching(/ends on .* replace it$/) })
})

test('a server leaves out the events below its --log-level', { timeout: 30_000 }, async () => {
  const served = await mkdtemp(join(home, 'served-'))
  const file = join(home, 'sent')
  await writeFile(file, 'x')
  const server = start('serve', '--dir', served, '--port', '0', '--log-level', 'warn')
  const { address } = (await server.event('listening')) as { address: { port: number } }
  let printed = ''
  server.child.stdout.on('data', (text) => (printed += text))
  expect((await run('send', file, `dwcp://127.0.0.1:${address.port}/`)).status).toBe(0)
  server.child.kill('SIGTERM')
  await server.event('closing')
  expect(printed).not.toMatch(/begins|done/)
})
