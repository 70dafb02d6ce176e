import { setTimeout as wait } from 'node:timers/promises'
import { IS_WHOLE, shareOf } from '@dwcp/sim'
import { unlessEnded } from '@dwcp/sim/process'
import { expect, onTestFinished, test } from 'vitest'
import { type Blow, NodeFleet } from '../node-fleet.ts'
import { isFinal, type Seen } from '../settled.ts'
import { Witness } from '../witness.ts'

const MEMBERS = ['a', 'b', 'c']
const PHASES = ['preparing', 'copying', 'stopped', 'transferring', 'starting'] as const
/** How long the network is cut, which is long enough for an election. The cut is the tested fault, so the test has to wait. */
const CUT_MS = 1_500

type Strike = Pick<Blow, 'pid' | 'signal'>

/** Opens a fleet whose nodes are the members of one group. */
async function openGroup(): Promise<NodeFleet> {
  const fleet = await NodeFleet.open({ peers: MEMBERS, isGroup: true })
  onTestFinished(() => fleet[Symbol.asyncDispose]())
  return fleet
}

async function start(fleet: NodeFleet): Promise<void> {
  await Promise.all(MEMBERS.map((id) => fleet.start(id)))
  await lead(fleet)
}

async function lead(fleet: NodeFleet): Promise<void> {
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
}

/** Moves a workload from a to b, and sends a signal in that phase. @returns what both nodes report when nothing is in doubt any more */
async function move(
  fleet: NodeFleet,
  phase: (typeof PHASES)[number],
  strike: Strike,
  end: () => Promise<unknown>,
): Promise<readonly [Seen, Seen]> {
  const workload = `w-${phase}`
  await fleet.node('a').call('run', { workload, program: 'hash-chain', seed: 1 })
  const blow = { ...strike, name: phase, phase, delayMs: 0 }
  const moved = unlessEnded(fleet.node('a').call('migrate', { workload, to: 'b', blow }))
  const witness = new Witness(fleet, ['a', 'b'])
  await fleet.until(
    'the blow',
    () => witness.strike(phase),
    (struck) => struck !== undefined,
  )
  await end()
  await moved
  const look = async (): Promise<readonly [Seen, Seen]> => [await fleet.status('a', workload), await fleet.status('b', workload)]
  // One that was started again hears of it when it has caught up.
  const isAgreed = ([atA, atB]: readonly [Seen, Seen]): boolean => atA?.epoch === atB?.epoch && [atA, atB].every((at) => at && isFinal(at))
  return fleet.until(`an agreement on ${workload}`, look, isAgreed)
}

const runners = (seen: readonly [Seen, Seen]): number => seen.filter((status) => status?.state === 'running').length

const VICTIMS = [
  ['a', 'the source'],
  ['b', 'the target'],
  ['c', 'the leader of the group'],
] as const

for (const [victim, who] of shareOf('victims', VICTIMS, 1)) {
  test(`nobody runs a workload twice when ${who} is killed, at whichever step of its move`, { timeout: 180_000 }, async () => {
    const fleet = await openGroup()
    await start(fleet)
    for (const phase of shareOf(who, PHASES, 1)) {
      const killed = fleet.node(victim)
      const seen = await move(fleet, phase, { pid: killed.pid, signal: 'SIGKILL' }, async () => {
        await killed.exited
        await fleet.start(victim)
      })
      // What is lost with its process has ended for all.
      expect(runners(seen), `${phase}: ${JSON.stringify(seen)}`).toBe(seen.some((status) => status?.state === 'ended') ? 0 : 1)
      if (victim === 'c') expect(runners(seen)).toBe(1)
      await new Witness(fleet, ['a', 'b']).slices()
      await lead(fleet)
    }
  })
}

const CUTS = [
  [
    [
      ['a', 'b'],
      ['a', 'c'],
    ],
    'the source is cut off',
  ],
  [
    [
      ['a', 'b'],
      ['b', 'c'],
    ],
    'the target is cut off',
  ],
  [[['a', 'b']], 'source and target are cut off from each other'],
] as const

for (const [cut, who] of shareOf('cuts', CUTS, 1)) {
  test(`a workload runs on in one place when ${who} for a while, at whichever step of its move`, { timeout: 240_000 }, async () => {
    const fleet = await openGroup()
    const wires = await fleet.wire(cut)
    await start(fleet)
    for (const phase of shareOf(who, PHASES, 1)) {
      const seen = await move(fleet, phase, { pid: wires.pid, signal: 'SIGUSR2' }, async () => {
        await wait(CUT_MS)
        wires.toggle()
      })
      expect(runners(seen), `${phase}: ${JSON.stringify(seen)}`).toBe(1)
      await new Witness(fleet, ['a', 'b']).slices()
      await lead(fleet)
    }
  })
}

test.runIf(IS_WHOLE)(
  'a source learns from the group that its target runs the workload, though it cannot ask it',
  { timeout: 60_000 },
  async () => {
    const fleet = await openGroup()
    const wires = await fleet.wire([['a', 'b']])
    await start(fleet)
    await fleet.node('a').call('run', { workload: 'w', program: 'hash-chain', seed: 1 })
    const blow = { pid: wires.pid, signal: 'SIGUSR2', name: 'cut', phase: 'transferring', delayMs: 0 } as const
    expect(await fleet.node('a').call('migrate', { workload: 'w', to: 'b', blow })).toMatchObject({ epoch: 2 })
    expect(await fleet.status('b', 'w')).toMatchObject({ state: 'running', epoch: 2 })
  },
)

test('a source takes back what its target has not begun to run when it dies, and does not wait for its return', {
  timeout: 60_000,
}, async () => {
  const fleet = await openGroup()
  await start(fleet)
  await fleet.node('a').call('run', { workload: 'w', program: 'hash-chain', seed: 1 })
  const blow = { pid: fleet.node('b').pid, signal: 'SIGKILL', name: 'kill', phase: 'transferring', delayMs: 0 } as const
  expect(await fleet.node('a').call('migrate', { workload: 'w', to: 'b', blow })).toMatchObject({ code: 'ERR_MIGRATION_TARGET_FAILED' })
  expect(await fleet.status('a', 'w')).toMatchObject({ state: 'running', epoch: 3 })
})

test.runIf(IS_WHOLE)('what a dead node ran can begin elsewhere once somebody says that it is dead', { timeout: 120_000 }, async () => {
  const fleet = await openGroup()
  await start(fleet)
  const workload = { workload: 'w', program: 'hash-chain', seed: 1 }
  await fleet.node('b').call('run', workload)
  fleet.node('b').kill()
  await fleet.node('b').exited
  await expect(fleet.node('a').call('run', workload)).rejects.toMatchObject({ code: 'ERR_OWNERSHIP_EPOCH' })
  expect(await fleet.node('c').call('endEverythingOfDeadNode', { node: 'b' })).toBe(1)
  expect(await fleet.node('a').call('run', workload)).toMatchObject({ state: 'running', epoch: 2 })
  await fleet.start('b')
  const atB = await fleet.until(
    'the news',
    () => fleet.status('b', 'w'),
    (status) => status?.epoch === 2,
  )
  expect(atB).toMatchObject({ state: 'moved', owner: 'a' })
})
