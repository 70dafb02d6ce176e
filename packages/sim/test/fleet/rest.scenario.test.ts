// What members do while nothing happens, and who leads their control loop.
import { expect } from 'vitest'
import type { Fleet } from '../../src/fleet/fleet.ts'
import type { NodeHost } from '../../src/fleet/node-host.ts'
import { inGroup, operate, says, soon } from './in-group.ts'

const COUNTER = 'export default class Counter { count = 0; raise() { return ++this.count } }'
const WATCH_S = 60

const leaderOf = ({ nodes }: Fleet): NodeHost =>
  nodes.find((node) => node.peek(({ group }) => group.status().role === 'leader')) ?? expect.unreachable('no leader')

async function declareSleepers(fleet: Fleet, count: number): Promise<void> {
  fleet.first.put('c.wasm', fleet.products.today.buildClass(COUNTER))
  fleet.first.put(
    'c.json',
    JSON.stringify({ kind: 'workload', name: 'c', count, program: './c.wasm', replicas: 2, demand: { cpu: 0.001 } }),
  )
  await says(fleet.first, 'apply c.json --timeout 60s', 0)
  const sleepers = () => fleet.nodes.flatMap((on) => on.peek((node) => node.workloads().filter(({ durable }) => durable)) ?? [])
  await soon(fleet, () => expect(sleepers().map(({ status }) => status)).toEqual(Array(count).fill('sleeping')))
}

/** What a follower does in a second, once all has settled. */
async function restOf(fleet: Fleet): Promise<Record<'timers' | 'packets' | 'entries', number>> {
  await fleet.simulation.sleep(50_000)
  const member = fleet.nodes.find((node) => node !== leaderOf(fleet)) ?? expect.unreachable()
  const read = () => ({ ...member.host.counts, entries: member.peek(({ group }) => group.status().appliedIndex) ?? 0 })
  const before = read()
  await fleet.simulation.sleep(WATCH_S * 1000)
  const rate = (name: keyof typeof before): number => (read()[name] - before[name]) / WATCH_S
  return { timers: rate('timers'), packets: rate('packets'), entries: rate('entries') }
}

inGroup(
  'a resting member has few timers and log entries, and further sleepers add no timer and no message',
  async (fleet) => {
    await declareSleepers(fleet, 2)
    const few = await restOf(fleet)
    await declareSleepers(fleet, 10)
    const many = await restOf(fleet)
    expect(few.entries).toBeLessThan(0.1)
    expect(few.timers).toBeLessThan(15)
    expect(many.timers).toBeLessThan(few.timers + 0.15)
    expect(many.packets).toBeLessThan(few.packets + 0.5)
  },
  { sleepAfterMs: 1000, limitMs: 400_000 },
)

inGroup(
  "the loop goes with the group's leader, also when that dies",
  async (fleet) => {
    const isLedByLeader = async (): Promise<void> => {
      const leader = leaderOf(fleet)
      expect(await operate(leader, 'spec.list')).toMatchObject({ leader: leader.name })
    }
    await declareSleepers(fleet, 1)
    await isLedByLeader()
    const switchOn = leaderOf(fleet).cutPower()
    await fleet.simulation.sleep(4000)
    await isLedByLeader()
    await switchOn()
    await soon(fleet, () => says(fleet.first, 'fleet --check', 0))
    await declareSleepers(fleet, 2)
    await isLedByLeader()
  },
  { sleepAfterMs: 1000 },
)
