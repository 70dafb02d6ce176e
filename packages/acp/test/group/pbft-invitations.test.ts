import { eventually } from '@dwcp/compliance'
import { expect, test } from 'vitest'
import { FOUR, groupOf, put, sign } from './pbft-group.ts'
import type { TestGroup } from './test-group.ts'

const isInvitation = (channel: string, bytes: Uint8Array): boolean => channel === 'acp.main.members' && bytes[16] === 2

function drop(group: TestGroup, isDropped: (to: string, channel: string, bytes: Buffer) => boolean): void {
  for (const { transport } of group.members.values()) {
    const send = transport.send.bind(transport)
    transport.send = (to, channel, bytes, options) =>
      send(isDropped(to, channel, Buffer.from(bytes)) ? 'nobody' : to, channel, bytes, options)
  }
}

test('a member that has missed its own switch is invited, also while the others have no primary without it', async () => {
  const group = await groupOf(FOUR, { protocol: 'raft' })
  const leader = (await group.leader()).group.id
  const [late = '', ...others] = ['d', 'c', 'b'].sort((one, other) => Number(one === leader) - Number(other === leader))
  await eventually(() => expect(group.member(late).group.status().leader).toBe(leader))
  let isDeaf = true
  drop(group, (to, channel, bytes) => isDeaf && to === late && (channel === 'acp' || isInvitation(channel, bytes)))
  const switched = group.member(late).group.reconfigure({ protocol: 'pbft' })
  // On a slow machine it may give up before it is invited.
  const outcome = switched.catch((error: { code: string }) => (error.code === 'ERR_ACP_NOT_LEADER' ? undefined : error))
  const hasRaft = (name: string): boolean => [...group.member(name).disk.values()].some(({ id }) => id.group === 'main' && id.epoch === 1)
  await eventually(() => expect(others.some(hasRaft)).toBe(false))
  await group.leave('a')
  await eventually(() => expect(others.map((name) => group.member(name).group.status().primary)).toEqual([undefined, undefined]))
  isDeaf = false
  expect(await put(group.member(late), 'first')).toMatchObject({ epoch: 2 })
  expect(await outcome).toBeUndefined()
})

test('an epoch that has not begun invites only new members, since an invited one brings no state', async () => {
  const group = await groupOf(FOUR, { electionTimeoutMs: 200 })
  await put(group.member('d'), 'first')
  await group.join('e')
  const invited: string[] = []
  drop(group, (to, channel, bytes) => {
    if (isInvitation(channel, bytes) && bytes.readUInt32BE(17) === 2) invited.push(to)
    return channel === 'acp' && bytes.includes('main#2')
  })
  group
    .member('a')
    .group.reconfigure({ add: ['e'] }, { sign })
    .catch(() => undefined)
  await eventually(() => expect(invited.filter((to) => to === 'e').length).toBeGreaterThan(8))
  expect(new Set(invited)).toEqual(new Set(['e']))
})
