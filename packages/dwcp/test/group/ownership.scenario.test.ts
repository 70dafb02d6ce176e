// Members in processes of their own. Faults in each phase of a move are in moves.scenario.test.ts of @dwcp/sim.
import { expect, test } from 'vitest'
import { NodeFleet } from '../node-fleet.ts'

const MEMBERS = ['a', 'b', 'c']

test('a source takes back what its target has not begun to run when it dies, and does not wait for its return', async () => {
  await using fleet = await NodeFleet.open({ peers: MEMBERS, isGroup: true })
  await Promise.all(MEMBERS.map((id) => fleet.start(id)))
  const handOver = async (): Promise<string | undefined> => {
    const leader = await fleet.node('a').call('leader', undefined)
    // On a busy machine the next leader may be late, so it is asked again.
    if (leader !== undefined && leader !== 'c')
      await fleet
        .node(leader)
        .call('lead', { to: 'c' })
        .catch(() => undefined)
    return leader
  }
  await fleet.until('"c" to lead', handOver, (id) => id === 'c')
  await fleet.node('a').call('run', { workload: 'w', program: 'hash-chain', seed: 1 })
  const blow = { pid: fleet.node('b').pid, signal: 'SIGKILL', name: 'kill', phase: 'transferring', delayMs: 0 } as const
  expect(await fleet.node('a').call('migrate', { workload: 'w', to: 'b', blow })).toMatchObject({ code: 'ERR_MIGRATION_TARGET_FAILED' })
  expect(await fleet.status('a', 'w')).toMatchObject({ state: 'running', epoch: 3 })
})
