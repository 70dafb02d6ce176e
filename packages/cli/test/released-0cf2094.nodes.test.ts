// Everything that commit 0cf2094 has stored must open without loss. released/make-0cf2094.mjs has written the data with that build.
import { execFileSync } from 'node:child_process'
import { createReadStream, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connectClient, type DwcpNode, formatAddress, type NodeGroupOptions, startNode } from '@dwcp/core'
import { kv } from '@dwcp/core/samples'
import { reservePort } from '@dwcp/sim'
import { beforeEach, expect, onTestFinished, test } from 'vitest'
import { run } from './command-line.ts'

const KEYS = Object.fromEntries(Array.from({ length: 12 }, (_, at) => [`key/${at}`, `value ${at}`]))

let stored: string
beforeEach(() => {
  stored = mkdtempSync(join(tmpdir(), 'dwcp-released-'))
  execFileSync('tar', ['-xzf', join(import.meta.dirname, 'released', 'data-0cf2094.tar.gz'), '-C', stored])
  onTestFinished(() => rmSync(stored, { recursive: true, force: true }))
})

/** Starts these members of a group, and returns the first. */
async function startMembers(ids: readonly string[], group: NodeGroupOptions): Promise<DwcpNode> {
  const ports = await Promise.all(ids.map(() => reservePort()))
  const peers = Object.fromEntries(ids.map((id, at) => [id, `127.0.0.1:${ports[at]}`]))
  const nodes = await Promise.all(
    ids.map((id, at) =>
      startNode({ id, dataDirectory: join(stored, id), plaintext: true, listen: { port: ports[at] ?? 0 }, peers, group }),
    ),
  )
  onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.close()))))
  return nodes[0] as DwcpNode
}

async function textsOf(node: DwcpNode): Promise<Record<string, string>> {
  const { entries } = await (await node.kv).range({ prefix: '' })
  return Object.fromEntries(entries.map(({ key, value }) => [key, Buffer.from(value).toString()]))
}

async function expectEveryAnswer(node: DwcpNode): Promise<void> {
  await using client = await connectClient({ nodes: [formatAddress(node.address)], plaintext: true })
  for (let at = 0; at < 50; at++) {
    const { value } = kv.decode((await client.request('store', kv.get(`key/${at}`))).payload)
    expect(Buffer.from(value).toString()).toBe(Buffer.alloc(2000, `${at} `).toString())
  }
}

test('a node that crashed has its durable workload, its shared state and its documents', async () => {
  await using node = await startNode({ id: 'solo', dataDirectory: join(stored, 'solo'), plaintext: true })
  await expectEveryAnswer(node)
  const { state } = node
  expect([...state.map('players').entries()]).toEqual([['ann', { score: 3, avatar: Uint8Array.of(1, 2), team: 'red' }]])
  expect([...state.set('teams').values()]).toEqual(['red'])
  expect([state.counter('visits').get(), state.register('motto').get(), state.ownedMap('load').get('solo', 'cpu')]).toEqual([
    5,
    'Grüße',
    0.5,
  ])
  const rules = state.document('rules')
  await rules.editText('notes', (text) => `${text} Always.`)
  expect(await rules.read()).toEqual({ banned: ['mallory', 'eve'], limits: { players: 8 }, notes: 'Be very kind. Always.' })
})

test.each([
  { ids: ['a', 'b', 'c'], who: 'its owner' },
  { ids: ['b', 'c'], who: 'its keeper' },
])('a Raft group has its store and its strong state, and a durable workload goes on from $who', async ({ ids }) => {
  const node = await startMembers(ids, { members: ['a', 'b', 'c'] })
  expect(await textsOf(node)).toEqual(KEYS)
  // The owner may have a newer copy, so its keeper waits until it is buried.
  if (!ids.includes('a')) await node.ownership.declareNodeDead('a')
  await expectEveryAnswer(node)
  expect(await node.state.map('leases').get('first', { consistency: 'strong' })).toBe('strong')
})

test('a PBFT group has its store, and its backup is restored', async () => {
  const members = ['p', 'q', 'r', 's']
  const node = await startMembers(members, { members, protocol: 'pbft' })
  expect(await textsOf(node)).toEqual({ ...KEYS, 'after-the-backup': 'yes' })
  // A member whose log is damaged would have lost its key, and got a new one in another epoch.
  expect(node.group.status()).toMatchObject({ protocol: 'pbft', epoch: 1 })
  await (await node.kv).restore(createReadStream(join(stored, 'pbft.backup')))
  expect(await textsOf(node)).toEqual(KEYS)
})

test.each(['pages', 'blocks'])('a delta of %s is decoded', async (kind) => {
  const base = join(stored, 'base')
  const output = join(stored, 'decoded')
  expect(await run('delta', 'decode', join(stored, `${kind}.delta`), '--base', base, '-o', output)).toMatchObject({ status: 0 })
  expect(readFileSync(output).equals(readFileSync(join(stored, 'changed')))).toBe(true)
})
