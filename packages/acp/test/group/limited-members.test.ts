import { createMemoryNetwork, eventually } from '@dwcp/compliance'
import { expect, test } from 'vitest'
import { type MemberLimits, openKv, whyBeyondLimits } from '../../src/index.ts'
import { KV_DEFAULTS } from '../../src/kv/access.ts'
import type { Command, Operation } from '../../src/kv/command.ts'
import { encodeCommand } from '../../src/kv/command-codec.ts'
import { encodeCommand as encodeOwnership } from '../../src/ownership/ownership-command.ts'
import { FOUR, OPTIONS } from './pbft-group.ts'
import { TestGroup } from './test-group.ts'

const LIMITS: MemberLimits = { roles: ['web'], closedPrefixes: ['own/'], openPrefixes: ['own/marks/'] }
const bytes = new Uint8Array(1)
const put = (key: string): Operation => ({ kind: 'put', key, value: bytes, lease: 0 })
const write = (steps: Operation[], otherwise: Operation[] = []): Command => ({ kind: 'transaction', conditions: [], steps, otherwise })

/** Only the `strict` members know of the limits. The others do as members of 3.4.0 do. */
async function groupWith(limited: 'primary' | 'backup', strictCount: number) {
  const group = new TestGroup(FOUR, { ...OPTIONS, protocol: 'pbft' }, createMemoryNetwork())
  const roles = { limited: '', strict: [] as string[] }
  for (const name of FOUR)
    await group.join(name, undefined, {
      checkOf: (member) =>
        member === roles.limited && roles.strict.includes(name) ? (proposal) => whyBeyondLimits(member, LIMITS, proposal) : undefined,
    })
  const stores = await Promise.all(FOUR.map((name) => openKv(group.member(name).group)))
  const primary = (await group.leader()).group.id
  roles.limited = FOUR.find((name) => (name === primary) === (limited === 'primary')) ?? ''
  const others = FOUR.filter((name) => name !== roles.limited)
  roles.strict = others.filter((name) => strictCount === 3 || name !== primary).slice(0, strictCount)
  const storeOf = (name: string) => stores[FOUR.indexOf(name)] ?? expect.unreachable()
  return { own: storeOf(roles.limited), others: others.map(storeOf) }
}

test.each(['primary', 'backup'] as const)('the others order no command beyond the limits of a %s, and go on', async (place) => {
  const { others, own } = await groupWith(place, 3)
  await own.put('colour', 'red')
  await expect(own.put('own/token', 'mine', { signal: AbortSignal.timeout(1500) })).rejects.toThrow(/abort|timeout/i)
  for (const store of others) await store.put('own/spec', 'theirs')
  for (const store of others) expect((await store.range({ prefix: '' })).entries.map(({ key }) => key)).toEqual(['colour', 'own/spec'])
})

test('a member applies what a quorum without limits has ordered, so all agree', async () => {
  const { others, own } = await groupWith('backup', 1)
  const { revision } = await own.put('own/token', 'mine')
  for (const store of others) await eventually(async () => expect(await store.get('own/token')).toMatchObject({ revision }))
})

test.each<readonly [Command, string[], string | undefined]>([
  [write([put('colour')]), ['web'], undefined],
  [write([put('own/marks/w')]), ['admin'], undefined],
  [{ kind: 'grant', ttlMs: 1000 }, [], undefined],
  [write([put('colour')]), ['admin'], 'write with the role admin, which it lacks'],
  [{ kind: 'revoke', lease: 1 }, ['web'], undefined],
  [{ kind: 'revoke', lease: 1 }, ['admin'], 'write with the role admin, which it lacks'],
  [write([], [put('own/token')]), [], 'write under own/'],
  [write([{ kind: 'delete', selection: { prefix: '' } }]), [], 'write under own/'],
  [write([{ kind: 'delete', selection: { from: 'own/marks/' } }]), [], 'write under own/'],
  [{ kind: 'part', id: 'x', part: 0, isLast: true, bytes }, [], 'write so much at once'],
  [{ kind: 'restore', id: 'x', part: 0, isLast: true, bytes }, [], 'restore the store'],
  [{ kind: 'configure', settings: KV_DEFAULTS }, [], 'configure the store'],
  [{ kind: 'compact', revision: 1 }, [], 'compact the store'],
])('the limits judge command %# of the store', (command, roles, why) => {
  expect(whyBeyondLimits('d', LIMITS, { partition: 'kv', command: encodeCommand(command, roles) })).toBe(why)
})

test.each([
  ['create', 'd', 'w', undefined],
  ['bury', 'd', 'd', undefined],
  ['transfer', 'a', 'w', 'speak for a'],
  ['bury', 'd', 'a', 'declare a dead'],
] as const)('a limited member changes ownership only in its own name: %s by %s of %s', (what, from, subject, why) => {
  const command = encodeOwnership({ what, from, subject, session: 1, epoch: 1, object: 'd' })
  expect(whyBeyondLimits('d', LIMITS, { partition: 'ownership', command })).toBe(why)
})
