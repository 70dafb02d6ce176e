import { createMemoryNetwork } from '@dwcp/compliance'
import { expect, onTestFinished, test } from 'vitest'
import { joinGroup, type Kv, openKv } from '../../src/index.ts'
import { TestGroup } from './test-group.ts'

const MEMBERS = ['a', 'b', 'c']

/** Opens the store on all members. */
async function open(trusted: ReadonlySet<string>): Promise<readonly Promise<Kv>[]> {
  const network = createMemoryNetwork({ domainOf: (node) => (trusted.has(node) ? 'trusted' : 'untrusted') })
  const groups = MEMBERS.map(async (id) => {
    const transport = network.transport(id)
    const group = await joinGroup({ members: MEMBERS, transport, storage: 'memory', electionTimeoutMs: 100, heartbeatMs: 20 })
    onTestFinished(async () => {
      await group.close()
      await transport.close()
    })
    return group
  })
  return (await Promise.all(groups)).map((group) => openKv(group))
}

test('members whose transport trusts nobody say so, instead of waiting for each other for ever', async () => {
  const message = expect.stringMatching(/does not trust .* "domainOf"/)
  const refusals = (await open(new Set())).map((store) => expect(store).rejects.toMatchObject({ code: 'ERR_ACP_UNTRUSTED', message }))
  await Promise.all(refusals)
})

test('one that is not trusted any more does not disturb the others', async () => {
  const trusted = new Set(MEMBERS)
  const [a, b] = await Promise.all(await open(trusted))
  trusted.delete('c')
  await a?.put('key', 'value')
  expect(await b?.get('key')).toMatchObject({ version: 1 })
})

test('a Raft group refuses a new member that is not trusted, which it would never hear', async () => {
  const group = new TestGroup(['a'], {}, createMemoryNetwork({ domainOf: (node) => (node === 'u' ? 'untrusted' : 'trusted') }))
  const a = await group.join('a')
  const u = await group.join('u', undefined, { members: [] })
  // Its session shows its domain.
  u.transport.send('a', 'greeting', Uint8Array.of(1))
  await group.leader()
  const refusal = { code: 'ERR_ACP_UNTRUSTED', message: expect.stringContaining('u is not in it') }
  await expect(a.group.reconfigure({ addLearners: ['u'] })).rejects.toMatchObject(refusal)
  await expect(a.group.reconfigure({ add: ['u'] })).rejects.toMatchObject(refusal)
  expect(a.group.status().members).toMatchObject({ incoming: ['a'], learners: [] })
})
