import { afterAll, beforeAll, expect, test } from 'vitest'
import { bundleMember, GroupFleet } from './fleet.ts'

const MEMBERS = ['a', 'b', 'c']
const SUCCESSOR = 'd'

let bundle: Awaited<ReturnType<typeof bundleMember>> | undefined
beforeAll(async () => {
  bundle = await bundleMember()
}, 60_000)
afterAll(() => bundle?.[Symbol.asyncDispose]())

async function threesome(): Promise<GroupFleet> {
  const fleet = await GroupFleet.open(bundle?.program ?? '', MEMBERS, { later: [SUCCESSOR] })
  await Promise.all(MEMBERS.map((id) => fleet.start(id).ready))
  return fleet
}

test('the others go on when the leader is killed', { timeout: 60_000 }, async () => {
  const fleet = await threesome()
  const leader = await fleet.leader()
  const [other = ''] = MEMBERS.filter((id) => id !== leader)
  await fleet.member(other).ask({ kind: 'put', key: 'k', value: 'before' })
  await fleet.member(leader).kill()
  const killedMs = performance.now()
  await fleet.member(other).ask({ kind: 'put', key: 'k', value: 'after' })
  console.log(`first commit ${(performance.now() - killedMs).toFixed(0)} ms after the kill, with an election timeout of 300 ms`)
  expect(await fleet.member(other).ask({ kind: 'get', key: 'k' })).toBe('after')
})

test('another takes the place of a member that lost its directory, and has everything', { timeout: 60_000 }, async () => {
  const fleet = await threesome()
  const leader = await fleet.leader()
  const [lost = ''] = MEMBERS.filter((id) => id !== leader)
  // More than the log holds: the rest comes as a snapshot.
  for (let n = 0; n < 300; n += 1) await fleet.member(leader).ask({ kind: 'put', key: `k${n}`, value: `${n}` })
  await fleet.member(lost).kill()
  const successor = fleet.start(SUCCESSOR, [])
  // Under a name of its own: nobody knows any more whom the lost one voted for.
  await fleet.member(leader).ask({ kind: 'reconfigure', changes: { remove: [lost], add: [SUCCESSOR] } })
  await successor.ready
  expect(await successor.ask({ kind: 'everything' })).toEqual(await fleet.member(leader).ask({ kind: 'everything' }))
  const members = [...MEMBERS.filter((id) => id !== lost), SUCCESSOR]
  expect((await fleet.status(SUCCESSOR))?.members.incoming).toEqual(members)
})
