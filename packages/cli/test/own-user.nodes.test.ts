// Without options only the node's own user gets in. Another user is one with another key, which is another XDG_STATE_HOME.
import { existsSync } from 'node:fs'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { formatAddress, startNode } from '@dwcp/core'
import { loadWorkload } from '@dwcp/core/samples'
import { expect, onTestFinished, test, vi } from 'vitest'
import { run } from './command-line.ts'
import { LONG, openHome, spawnIn, startIn } from './durable-nodes.ts'

const REQUEST = ['request', 'hash-chain', '--hex', '00']

function becomeOtherUser(home: string): void {
  vi.stubEnv('XDG_STATE_HOME', join(home, 'other'))
  onTestFinished(() => void vi.unstubAllEnvs())
}

const refusal = (text: string) => ({ status: 1, stderr: expect.stringContaining(text) })

test('a node without flags answers its user, and neither another one nor plaintext', LONG, async () => {
  const home = await openHome()
  const node = await startIn(home, 'run', 'hash-chain', '--node-id', 'a')
  await node.prints('runs here')
  expect(await run(...REQUEST, '--nodes', node.address)).toMatchObject({ status: 0 })
  becomeOtherUser(home)
  expect(await run(...REQUEST, '--nodes', node.address)).toMatchObject(refusal("does not have this user's key"))
  expect(await run(...REQUEST, '--nodes', node.address, '--plaintext')).toMatchObject(refusal('--plaintext'))
  // Only the node's user can read its directory, which says where the key is.
  expect(await node.dwcp(...REQUEST)).toMatchObject({ status: 0 })
})

test('the command reaches an embedded node, and one in plaintext by its directory or with --plaintext', LONG, async () => {
  const home = await openHome()
  await using a = await startNode({ id: 'a', dataDirectory: join(home, 'a') })
  await using b = await startNode({ id: 'b', dataDirectory: join(home, 'b'), plaintext: true, control: true })
  for (const node of [a, b]) await node.run(await loadWorkload('hash-chain'), { id: 'hash-chain' })
  expect(await run(...REQUEST, '--nodes', formatAddress(a.address))).toMatchObject({ status: 0 })
  expect(await run(...REQUEST, '--nodes', formatAddress(b.address))).toMatchObject(refusal('--plaintext'))
  expect(await run(...REQUEST, '--nodes', formatAddress(b.address), '--plaintext')).toMatchObject({ status: 0 })
  expect(await run(...REQUEST, '--dir', join(home, 'b'))).toMatchObject({ status: 0 })
  await expect(a.migrate('hash-chain', b.address)).rejects.toThrow('--plaintext')
  await expect(b.migrate('hash-chain', a.address)).rejects.toThrow('--plaintext')
})

test('dwcp serve without flags gives its files only to its user', LONG, async () => {
  const home = await openHome()
  for (const name of ['served', 'own', 'stolen']) await mkdir(join(home, name))
  await writeFile(join(home, 'served', 'secret'), 'mine', { mode: 0o600 })
  const server = await spawnIn(home, 'serve', '--dir', join(home, 'served'), '--port', '0')
  await server.prints(/served on \S+\n/)
  const place = `dwcp://${/served on (\S+)/.exec(server.printed())?.[1]}/secret`
  expect(await run('get', place, join(home, 'own'))).toMatchObject({ status: 0 })
  expect(await readFile(join(home, 'own', 'secret'), 'utf8')).toBe('mine')
  becomeOtherUser(home)
  expect(await run('get', place, join(home, 'stolen'))).toMatchObject(refusal("does not have this user's key"))
  expect(await run('get', place, join(home, 'stolen'), '--plaintext')).toMatchObject(refusal('--plaintext'))
  expect(existsSync(join(home, 'stolen', 'secret'))).toBe(false)
})
