import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { lastObject, type Run, run } from './command-line.ts'
import { LONG, openHome, startIn } from './durable-nodes.ts'

const counter = (step: number): string => `export default class Counter {
  count = 0
  add() { return (this.count += ${step}) }
  fetch() { return new Response(String(this.count)) }
}`

test('a node serves a class and takes orders from afar, as far as a token allows', LONG, async () => {
  const home = await openHome()
  onTestFinished(() => void vi.unstubAllEnvs())
  const a = await startIn(
    home,
    'node',
    '--node-id',
    'a',
    '--group',
    'a',
    '--listen',
    '127.0.0.1:0',
    '--api',
    '0',
    '--http',
    '0',
    '--serve',
    'counter',
  )
  await a.prints('counter is served at')
  const [, api = '', web = ''] = /the API is at (\S+).*served at (\S+)/s.exec(a.printed()) ?? []
  const far = (...words: readonly string[]): Promise<Run> => run(...words, '--api', api)
  const logIn = async (role: string): Promise<void> =>
    void vi.stubEnv('DWCP_TOKEN', (await a.dwcp('token', 'create', '--role', role, '--name', role)).stdout)
  // This user has no node, so only the API can answer.
  await mkdir(join(home, 'far'))
  vi.stubEnv('XDG_STATE_HOME', join(home, 'far'))
  vi.stubEnv('DWCP_TOKEN', '')
  expect(await far('ps')).toMatchObject({ status: 2, stderr: expect.stringContaining('DWCP_TOKEN') })
  vi.stubEnv('DWCP_TOKEN', 'wrong')
  expect((await far('fleet')).stderr).toContain('ERR_GATEWAY_TOKEN')

  await logIn('deployer')
  const file = join(home, 'counter.ts')
  await writeFile(file, counter(1))
  expect((await far('start', file, '--durable')).stdout).toContain(`counter runs on the node at ${api}`)
  expect((await far('call', 'counter', 'add')).stdout).toBe('1\n')
  expect((await far('call', 'counter', 'add', '--object', 'a/b')).stdout).toBe('1\n')
  await writeFile(file, counter(10))
  expect((await far('upgrade', 'counter', file)).status).toBe(0)
  expect((await far('request', 'counter', 'J["","add"]')).stdout).toBe('J11\n')
  expect(await (await fetch(web)).text()).toBe('11')
  expect((await far('migrate', 'counter', '--to', 'a')).stderr).toContain('ERR_CLI_USAGE: counter is on a already')
  expect((await far('kv', 'put', 'k', 'v')).stderr).toContain('needs the role admin')
  expect((await far('end', 'counter')).status).toBe(0)
  expect((await fetch(web)).status).toBe(503)

  await logIn('admin')
  const backup = join(home, 'store.backup')
  await far('kv', 'put', 'k', 'kept')
  expect((await far('cluster', 'backup', backup)).status).toBe(0)
  await far('kv', 'put', 'k', 'lost')
  const headers = { authorization: `Bearer ${(await far('token', 'create', '--role', 'viewer')).stdout.trim()}` }
  const askAsLater = async (): Promise<number> => (await fetch(`${api}/v1/status`, { method: 'POST', headers })).status
  expect(await askAsLater()).toBe(200)
  expect((await far('cluster', 'restore', backup)).status).toBe(0)
  expect(await askAsLater()).toBe(401)
  expect((await far('kv', 'get', 'k')).stdout).toBe('kept\n')
  const token = join(home, 'lock')
  await run('kv', 'lock', 'l', '--api', api, '--', 'sh', '-c', 'echo $DWCP_LOCK_TOKEN > "$0"', token)
  expect(await readFile(token, 'utf8')).toMatch(/^\d+\n$/)
  expect((await far('token', 'revoke', 'deployer')).stdout).toBe('deployer is revoked\n')
  expect(lastObject(await far('token', 'list', '--json'))).toMatchObject({ tokens: [{ name: 'admin', role: 'admin' }] })
  expect((await far('audit', 'list')).stdout).toMatch(/token:admin.*token\.revoke/)
  expect(await a.stop('SIGTERM')).toEqual([0, null])
  expect((await far('ps')).stderr).toContain('ERR_GATEWAY_UNREACHABLE')
})

test.each([
  ['node --http 8080', '--http needs --serve'],
  ['node --feed said', '--feed needs --http'],
  ['node --api 70000', 'write host:port'],
  ['node --api 0 --api-rate 0', 'a whole number from 1 to'],
  ['node --api 0 --oidc-issuer https://login.test', 'needs --oidc-audience'],
  ['node --api 0 --https-cert cert.pem', 'needs --https-key'],
  ['ps --api 127.0.0.1:7480', 'write a URL'],
])('dwcp %s is refused', async (line, cause) => {
  expect(await run(...line.split(' '))).toMatchObject({ status: 2, stderr: expect.stringContaining(cause) })
})
