import { join } from 'node:path'
import { hasIdentity } from '@dwcp/core/security'
import { reservePort } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { firstMembersOf } from '../src/commands/kube/pod-identity.ts'
import { lastObject, run } from './command-line.ts'
import { LONG, openHome, startIn, WAIT } from './durable-nodes.ts'

type Node = Awaited<ReturnType<typeof startIn>>

async function openCluster(...init: readonly string[]) {
  const home = await openHome()
  const at = (id: string) => ['--identity', join(home, `${id}.identity`)]
  const addresses = new Map<string, string>()
  await run('trust', 'init', '--cluster', 'lab', '--node-id', 'a', ...init, ...at('a'))
  return {
    home,
    at,
    async start(id: string, ...flags: readonly string[]) {
      const address = addresses.get(id) ?? `127.0.0.1:${await reservePort()}`
      addresses.set(id, address)
      return startIn(home, 'node', '--listen', address, ...at(id), ...flags)
    },
    invite: async (holder: string, ...flags: readonly string[]) =>
      String(lastObject(await run('trust', 'invite', ...flags, ...at(holder), '--json'))['token']),
    enter: (id: string, token: string, { address }: Node) => run('trust', 'join', token, address, '--node-id', id, ...at(id)),
    async share(id: string) {
      const { acceptAuthority, shareAuthority } = await import('@dwcp/core')
      await acceptAuthority(join(home, `${id}.identity`), await shareAuthority(join(home, 'a.identity'), id))
    },
  }
}

const membersOf = async (node: Node): Promise<readonly string[]> => {
  const { incoming, learners } = lastObject(await node.dwcp('cluster', 'status', '--json'))['members'] as Record<string, string[]>
  return [...(incoming ?? []), ...(learners ?? []).map((id) => `learner ${id}`)].sort()
}

test('only a token for the group adds its node, and only once; every joiner learns the name of the group', LONG, async () => {
  const { at, enter, invite, start } = await openCluster('--group')
  const first = await start('a', '--cluster', 'second-life')
  const token = await invite('a', '--group')
  expect((await enter('b', token, first)).stdout).toContain('it is added to the group second-life')
  expect((await enter('c', await invite('a', '--domain', 'trusted'), first)).stdout).not.toContain('group')
  expect(await run('trust', 'invite', '--group', '--domain', 'untrusted', ...at('a'))).toMatchObject({ status: 2 })

  // The right outlives the node that is to act on it.
  await first.stop('SIGKILL')
  const a = await start('a', '--cluster', 'second-life')
  await start('c', '--group', '-', '--join', a.address)
  await expect.poll(async () => (await a.dwcp('fleet')).stdout, WAIT).toMatch(/^\W*c /m)
  const b = await start('b')
  await a.prints('b was added to the group')
  expect(await membersOf(a)).toEqual(['a', 'b'])

  // A repeated join takes nothing away.
  expect(await enter('b', token, a)).toMatchObject({ status: 0 })
  await b.stop('SIGKILL')
  await start('b')
  // The lead may lapse while one of the two voters restarts.
  await expect.poll(() => a.dwcp('cluster', 'add', 'c'), WAIT).toMatchObject({ status: 0 })
  expect(await a.dwcp('cluster', 'remove', 'b')).toMatchObject({ status: 0 })
  expect((await enter('b', token, a)).stdout).not.toContain('group')
  expect(await membersOf(a)).toEqual(['a', 'c'])
})

test('a holder that does not lead has its joiner added too', LONG, async () => {
  const { enter, invite, share, start } = await openCluster('--group')
  const a = await start('a')
  await enter('b', await invite('a', '--group'), a)
  const b = await start('b')
  await a.prints('b was added to the group')
  await share('b')
  await enter('c', await invite('b', '--group'), b)
  await start('c')
  await b.prints('c was added to the group')
  expect(await membersOf(a)).toEqual(['a', 'b', 'c'])
})

test('a pod that is the only founder begins no group once it has had to join one', LONG, async () => {
  const { enter, home, invite, start } = await openCluster('--group')
  const pod = (nodeId: string) => ({ nodeId, identity: join(home, `${nodeId}.identity`) })
  await enter('b', await invite('a'), await start('a'))
  expect(firstMembersOf(pod('a'), ['a'])).toEqual(['a'])
  expect(firstMembersOf(pod('b'), ['a', 'b'])).toEqual(['a', 'b'])
  expect(firstMembersOf(pod('b'), ['b'])).toEqual([])
})

test('each holder of the authority admits, and each refusal names its cause', LONG, async () => {
  const { at, enter, home, invite, share, start } = await openCluster()
  const a = await start('a')
  expect((await enter('b', await invite('a', '--group'), a)).stdout).toContain('will not be added to the group: a is in no group')
  const b = await start('b', '--join', a.address)
  const refusal = async (token: string, node: Node) => (await enter('c', token, node)).stderr
  expect(await refusal(await invite('a'), b)).toContain('does not hold the authority')
  const invitation = await run('trust', 'invite', ...at('b'))
  expect(invitation).toMatchObject({ stdout: '', stderr: expect.stringMatching(/does not hold the authority.*dwcp backup restore/) })
  expect(invitation.status).not.toBe(0)
  await share('b')
  expect(await refusal(await invite('a'), b)).toContain('was made on another host')
  expect(hasIdentity(join(home, 'c.identity'))).toBe(false)
  expect(await enter('c', await invite('b'), b)).toMatchObject({ status: 0 })
})
