// What happens to a laptop, behind real routers. Two hidden nodes have the same private address, and a class moves between them.
import { setTimeout as wait } from 'node:timers/promises'
import { IS_WHOLE } from '@dwcp/sim'
import { natLabObstacle } from '@dwcp/sim/nat'
import { describe, expect, test } from 'vitest'
import type { FleetMember, WorkloadStatus } from '../../src/index.ts'
import { NatFleet, RELAY } from './nat-fleet.ts'

/** What the guide promises after a new address or a restart of the relay. */
const BACK_MS = 30_000
const HOUR_MS = 3_600_000

async function openFleet() {
  const fleet = await NatFleet.open()
  for (const id of [RELAY, 'laptop', 'desktop']) await fleet.start(id)
  await fleet.startClients('clients', 'public')
  await fleet.ask('laptop', 'run', { program: fleet.program })
  let calls = 0
  const call = async (): Promise<void> =>
    expect(await fleet.ask('clients', 'raise', { client: 'one', key: 'one', way: 'at once' })).toBe(++calls)
  const moveTo = async (from: string, to: string): Promise<void> => {
    if ((await fleet.ask<WorkloadStatus | undefined>(to, 'status'))?.state !== 'running') await fleet.ask(from, 'migrate', to)
  }
  /** A client that was connected before calls the class on the laptop, and the class moves to another hidden node and back. */
  const worksAfter = async (what: string, other = 'desktop'): Promise<void> => {
    const work = async (): Promise<void> => {
      await call()
      await fleet.until('a move', () => moveTo('laptop', other))
      await fleet.until('a move back', () => moveTo(other, 'laptop'))
    }
    const beganMs = performance.now()
    const working = work()
    await fleet.until(`work after ${what}`, () => working, BACK_MS)
    console.log(`${what}: working after ${((performance.now() - beganMs) / 1000).toFixed(1)} s`)
  }
  const member = async (on: string, id: string) => (await fleet.ask<FleetMember[]>(on, 'members')).find((one) => one.id === id)
  await worksAfter('the start')
  return { fleet, worksAfter, member }
}

describe.skipIf(!IS_WHOLE || natLabObstacle() !== undefined)('a hidden node', { timeout: 400_000 }, () => {
  test('keeps its streams behind routers that forget idle flows after 30 s', async () => {
    const { fleet, worksAfter } = await openFleet()
    for (const id of ['laptop', 'desktop']) await (await fleet.place(id)).router.forgetIdleFlows(30)
    await worksAfter('a change of the routers')
    await wait(45_000)
    // A single attempt, which would stall on a forgotten stream.
    await fleet.ask('laptop', 'migrate', 'desktop')
    await fleet.ask('desktop', 'migrate', RELAY)
    await fleet.ask(RELAY, 'migrate', 'laptop')
  })

  test('comes back after a restart of its relay, and with new addresses', async () => {
    const { fleet, member, worksAfter } = await openFleet()
    await fleet.kill(RELAY)
    await fleet.start(RELAY)
    await worksAfter('a restart of the relay')
    const { host, router } = await fleet.place('laptop')
    await host.moveTo(router, '192.168.1.77')
    await worksAfter('a new private address')
    await fleet.until('the new address', async () => (await member('desktop', 'laptop'))?.address?.host === '192.168.1.77')
    await router.renumber()
    await worksAfter('a new public address')
    await host.moveTo((await fleet.place('desktop')).router, '192.168.1.20')
    await worksAfter('a move into the network of the other node')
  })

  test('comes back with its homes after a sleep in which the fleet has forgotten it', async () => {
    const { fleet, member, worksAfter } = await openFleet()
    await fleet.kill('desktop')
    const { host, router } = await fleet.place('laptop')
    fleet.process('laptop').kill('SIGSTOP')
    await host.cut()
    await fleet.ask(RELAY, 'setTime', { speed: 200 })
    await fleet.until('an hour', async () => (await member(RELAY, 'laptop')) === undefined, 300_000)
    await fleet.ask(RELAY, 'setTime', { speed: 1, aheadMs: HOUR_MS })
    await fleet.start('newcomer')
    await fleet.ask('newcomer', 'setTime', { aheadMs: HOUR_MS })
    await router.forgetFlows()
    await host.mend()
    fleet.process('laptop').kill('SIGCONT')
    await fleet.ask('laptop', 'setTime', { aheadMs: HOUR_MS })
    await worksAfter('a sleep', 'newcomer')
  })
})
