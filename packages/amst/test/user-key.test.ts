import { execFileSync } from 'node:child_process'
import { chmod, chown, mkdtemp, readdir, rm, stat, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeEach, expect, test, vi } from 'vitest'
import { connect, defaultSecurity, listen } from '../src/index.ts'

let home = ''
let keyPath = ''

beforeEach(async () => {
  home = await mkdtemp(join(tmpdir(), 'dwcp-user-key-'))
  keyPath = join(home, 'dwcp-user', 'key.pem')
  vi.stubEnv('XDG_STATE_HOME', home)
  return async () => {
    vi.unstubAllEnvs()
    await rm(home, { recursive: true })
  }
})

const refusal = (code: string, text: string) => ({ code, message: expect.stringContaining(text) })

test('ends without options speak TLS, and know each other by name', async () => {
  const nodeId = 'b'.repeat(300)
  await using server = await listen({ nodeId })
  await using session = await connect(server.address, { nodeId: 'a', expect: nodeId })
  expect(session.stats().security).toBe('tls1.3')
})

test('another key gets no session, not even if its holder accepts the listener', async () => {
  await using server = await listen({ nodeId: 'b' })
  const own = await defaultSecurity('a', {})
  const other = await defaultSecurity('a', {}, join(home, 'other'))
  await expect(connect(server.address, { nodeId: 'a', ...other })).rejects.toMatchObject(refusal('ERR_AMST_TLS', "this user's key"))
  const tls = { key: other.tls?.key ?? '', cert: other.tls?.cert ?? '', ca: own.tls?.ca ?? '' }
  await expect(connect(server.address, { nodeId: 'a', tls })).rejects.toMatchObject(refusal('ERR_AMST_TLS', 'the listener refused'))
})

test('where the default meets plaintext, the error names --plaintext in both directions', async () => {
  const mismatch = refusal('ERR_AMST_SECURITY_MISMATCH', '--plaintext')
  await using secure = await listen({ nodeId: 'b' })
  await using plain = await listen({ nodeId: 'b', plaintext: true })
  await expect(connect(secure.address, { nodeId: 'a', plaintext: true })).rejects.toMatchObject(mismatch)
  await expect(connect(plain.address, { nodeId: 'a' })).rejects.toMatchObject(mismatch)
})

test('all who make the key at once get the same one, in private files', async () => {
  const all = await Promise.all(Array.from({ length: 8 }, () => defaultSecurity('a', {})))
  expect(new Set(all.map(({ tls }) => tls?.key)).size).toBe(1)
  expect(await readdir(home)).toEqual(['dwcp-user'])
  const modes = await Promise.all([join(home, 'dwcp-user'), keyPath].map(async (path) => (await stat(path)).mode & 0o777))
  expect(modes).toEqual([0o700, 0o600])
})

test.for([
  ['others can read', 'is open to others (mode 640)', () => chmod(keyPath, 0o640)],
  ['is cut short', 'is damaged', () => writeFile(keyPath, '')],
  ['is a pipe', 'is damaged', () => rm(keyPath).then(() => execFileSync('mkfifo', ['-m', '600', keyPath]))],
] as const)('a key that %s is refused', async ([, text, spoil]) => {
  await defaultSecurity('a', {})
  await spoil()
  await expect(listen({ nodeId: 'a' })).rejects.toMatchObject(refusal('ERR_AMST_TLS', text))
})

test.runIf(process.geteuid?.() === 0)('a key that another user has planted is refused', async () => {
  await defaultSecurity('a', {})
  await chown(keyPath, 65_534, 65_534)
  await expect(listen({ nodeId: 'a' })).rejects.toMatchObject(refusal('ERR_AMST_TLS', 'belongs to the user 65534'))
})

test('without a place for the key the error names the ways out, and plaintext needs none', async () => {
  await writeFile(join(home, 'file'), '')
  vi.stubEnv('XDG_STATE_HOME', join(home, 'file'))
  await expect(listen({ nodeId: 'a' })).rejects.toMatchObject(refusal('ERR_AMST_TLS', 'XDG_STATE_HOME'))
  await (await listen({ nodeId: 'a', plaintext: true })).close()
})
