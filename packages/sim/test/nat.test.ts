import { setTimeout as delay } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { describe, expect, test } from 'vitest'
import { IS_WHOLE } from '../src/index.js'
import { type LabHost, natLabObstacle, openNatLab } from '../src/nat.mjs'

async function callerOn(host: LabHost) {
  const process = host.startNode([fileURLToPath(new URL('nat-host.mjs', import.meta.url))])
  await process.ready()
  return {
    call: (to: LabHost) => process.ask<string>({ method: 'call', argument: to.address }),
    again: () => process.ask<string>({ method: 'again' }),
  }
}

describe.skipIf(!IS_WHOLE || natLabObstacle() !== undefined)('the NAT lab', () => {
  test('lets hidden hosts with the same address dial out, and nobody dial them', async () => {
    await using lab = await openNatLab()
    const [server, home, office] = await Promise.all([lab.addPublicHost(), lab.addRouter(), lab.addRouter()])
    const [laptop, desktop] = await Promise.all([home.addHiddenHost(), office.addHiddenHost()])
    const [outside, first, second] = await Promise.all([callerOn(server), callerOn(laptop), callerOn(desktop)])
    expect(laptop.address).toBe(desktop.address)
    expect([await first.call(server), await second.call(server)]).toEqual([home.address, office.address])
    expect(await Promise.all([outside.call(laptop), first.call(office)])).toEqual(['no answer', 'no answer'])
  })

  test('ends a flow with each fault, and lets the next one through', async () => {
    await using lab = await openNatLab()
    const [server, home, office] = await Promise.all([lab.addPublicHost(), lab.addRouter(), lab.addRouter()])
    const laptop = await home.addHiddenHost()
    const [caller] = await Promise.all([callerOn(laptop), callerOn(server)])
    const idle = async () => {
      await home.forgetIdleFlows(1)
      await caller.again()
      await delay(2000)
    }
    for (const fault of [() => home.forgetFlows(), () => home.renumber(), idle, () => laptop.moveTo(office, '192.168.1.77')]) {
      expect(await caller.call(server)).toBe(home.address)
      await fault()
      expect(await caller.again()).toBe('no answer')
    }
    await laptop.cut()
    expect(await caller.call(server)).toBe('no answer')
    await laptop.mend()
    expect(await caller.call(server)).toBe(office.address)
  })
})
