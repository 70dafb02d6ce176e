// A batch reaches a learner every 2 s here, so a test that had to wait for one at each step would time out.
import { IS_WHOLE } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { type GroupOwnership, openKv, ownershipOf } from '../../src/index.ts'
import { TestGroup } from './test-group.ts'

const LEARNERS = Array.from({ length: 17 }, (_, at) => `l${at}`)
const STEPS = 40

test.runIf(IS_WHOLE)(
  'the learners of a large group write, read and take workloads over without waiting for a batch',
  { timeout: 60_000 },
  async () => {
    const group = new TestGroup(['a'], { electionTimeoutMs: 1000, heartbeatMs: 100 })
    const members = [await group.join('a'), ...(await Promise.all(LEARNERS.map((id) => group.join(id, undefined, { members: [] }))))]
    const stores = members.map((member) => openKv(member.group))
    const ledgers = members.map((member) => ownershipOf(member.group, member.group.id))
    const ledgerOf = (id: string): GroupOwnership => ledgers[LEARNERS.indexOf(id) + 1] as GroupOwnership
    await (await group.leader()).group.reconfigure({ addLearners: LEARNERS })
    const [, writer, reader] = await Promise.all(stores)
    expect(members.map(({ log }) => log.isPaced)).toEqual([false, ...LEARNERS.map(() => true)])

    for (let step = 0; step < STEPS; step++) {
      await writer?.put('key', String(step))
      expect(Buffer.from((await reader?.get('key'))?.value ?? []).toString()).toBe(String(step))
    }

    let grant = await ledgerOf('l0').activate(await ledgerOf('l0').create('w'))
    for (let step = 1; step <= STEPS; step++) {
      const from = grant.owner
      const to = `l${step % 2}`
      const expected = { from, afterEpoch: grant.epoch, consent: async () => true, signal: new AbortController().signal }
      const given = ledgerOf(to).awaitGrant('w', expected)
      await ledgerOf(from).transfer('w', grant.epoch, to)
      grant = await ledgerOf(to).activate(await given)
    }
    expect(grant).toMatchObject({ owner: 'l0', epoch: STEPS + 1 })
    for (const store of stores) await (await store).close()
  },
)
