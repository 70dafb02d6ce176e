// Kills at the writes of a move are in moves.scenario.test.ts of @dwcp/sim.
import { shareOf } from '@dwcp/sim'
import { unlessEnded } from '@dwcp/sim/process'
import { afterEach, describe, expect, test } from 'vitest'
import { NodeFleet, type WriteFault } from './node-fleet.ts'

const open: AsyncDisposable[] = []
afterEach(async () => {
  for (const each of open.splice(0).toReversed()) await each[Symbol.asyncDispose]()
})

async function openFleet(): Promise<NodeFleet> {
  const fleet = await NodeFleet.open({ execArgv: ['--import', new URL('./write-faults.mjs', import.meta.url).href], peers: ['a', 'b'] })
  open.push(fleet)
  return fleet
}

/** Lists all ways to die at each of `writes`. A sync cannot be torn. */
function faults(writes: readonly string[]): readonly { readonly at: number; readonly how: WriteFault; readonly name: string }[] {
  return writes.flatMap((write, index) =>
    (['before', 'torn', 'after'] as const)
      .filter((how) => how !== 'torn' || write === 'write')
      .map((how) => ({ at: index + 1, how, name: `${how}-${write}-${index + 1}` })),
  )
}

describe('a node killed at any write of its start', () => {
  test('starts the next time, and knows what it knew', { timeout: 240_000 }, async () => {
    const fleet = await openFleet()
    let a = await fleet.start('a')
    let b = await fleet.start('b')
    const run = async (workload: string): Promise<unknown> => a.call('run', { workload, program: 'kv', seed: 1 })
    await run('away')
    await a.call('migrate', { workload: 'away', to: fleet.address('b') })
    await run('ended')
    await a.call('end', { workload: 'ended' })

    const killed = async (): Promise<void> => {
      a.kill()
      await a.exited
    }
    const known = async (): Promise<unknown> =>
      (await a.call('workloads', undefined)).map(({ id, state, epoch }) => `${id} ${state} ${epoch}`).toSorted()
    await run('here-undisturbed')
    await killed()
    a = await fleet.start('a')
    const writes = await a.call('writes', undefined)
    expect(writes).toEqual(expect.arrayContaining(['rename', 'write', 'datasync', 'sync']))
    for (const { at, how, name } of shareOf('start', faults(writes), 1)) {
      await run(`here-${name}`)
      const before = await known()
      await killed()
      expect(await unlessEnded(fleet.start('a', { at, how })), `killed ${name}`).toBeUndefined()
      a = await fleet.start('a')
      expect(await known()).toEqual(String(before).replace(`here-${name} running`, `here-${name} ended`).split(',').toSorted())
    }
    expect((await fleet.status('b', 'away'))?.state).toBe('running')
    b.kill()
    await b.exited
    b = await fleet.start('b')
    expect((await fleet.status('b', 'away'))?.state).toBe('ended')
  })
})
