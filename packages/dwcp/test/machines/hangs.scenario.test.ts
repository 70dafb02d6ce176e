// The places at which a node waits for a QEMU or a worker. Each takes ten seconds of waiting, so all are tried side by side.
import { setTimeout as delay } from 'node:timers/promises'
import { expect, test } from 'vitest'
import type { DwcpNode, Health } from '../../src/internal.ts'
import { TestNodes } from '../fleet/nodes.ts'
import { host, openSite, type Site } from './tiny-machines.ts'

const LATER = { timeout: 90_000, interval: 100 }
const HANGS = { code: 'ERR_MACHINE_QEMU', message: expect.stringContaining('its QEMU has not answered for 10 s') }
/** A module whose `step` is an endless loop. */
const ENDLESS = Buffer.from(
  [
    '0061736d01000000',
    '01060160017f017f',
    '03020100',
    '0503010001',
    '071102066d656d6f72790200047374657000 00',
    '0a0b0109000340 0c000b41000b',
  ]
    .join('')
    .replaceAll(' ', ''),
  'hex',
)

const statusOn = (node: DwcpNode): string | undefined => node.workloads()[0]?.status
const problemsOf = async (node: DwcpNode): Promise<readonly string[]> =>
  ((await node.operations.call('status')) as Health).problems.map(({ message }) => message)

async function freeze(site: Site): Promise<() => void> {
  const pid = await site.pid()
  process.kill(pid, 'SIGSTOP')
  return () => void process.kill(pid, 'SIGCONT')
}

async function openPair(): Promise<readonly [Site, Site]> {
  const options = { definition: { disks: [{ size: '1MiB' }] } }
  const [a, b] = await Promise.all([openSite('a', options), openSite('b', options)])
  await a.run()
  return [a, b]
}

/** A machine without a replica is reported and left alone. Once its QEMU answers, it runs and can move. */
async function expectToSurvive(a: Site, b: Site, thaw: () => void): Promise<void> {
  await expect.poll(() => statusOn(a.node), LATER).toBe('failed')
  expect(await problemsOf(a.node)).toEqual([expect.stringContaining('vm on a has failed: it hangs')])
  thaw()
  await expect.poll(() => statusOn(a.node), LATER).toBe('running')
  await a.expectRunning()
  await b.expectNothing()
  await a.node.migrate('vm', b.node.address, { downtimeMs: 10_000 })
  await b.expectRunning()
}

async function freezeInMove(at: 'copying' | 'stopped'): Promise<void> {
  const [a, b] = await openPair()
  const pid = await a.pid()
  let isFrozen = false
  const onProgress = ({ phase }: { phase: string }): void => {
    if (isFrozen || phase !== at) return
    isFrozen = process.kill(pid, 'SIGSTOP')
  }
  await expect(a.node.migrate('vm', b.node.address, { downtimeMs: 10_000, onProgress })).rejects.toMatchObject(HANGS)
  await expectToSurvive(a, b, () => process.kill(pid, 'SIGCONT'))
}

const PLACES: Readonly<Record<string, () => Promise<void>>> = {
  async 'a move that prepares, and new orders'() {
    const [a, b] = await openPair()
    const thaw = await freeze(a)
    const move = () => a.node.migrate('vm', b.node.address)
    const order = (name: string) => () => a.node.operations.call(name, { workload: 'vm' })
    await expect(move()).rejects.toMatchObject(HANGS)
    for (const begin of [move, order('pause'), order('reboot'), () => a.node.prefetch('vm', b.node.address)])
      await expect(begin()).rejects.toMatchObject(HANGS)
    await expectToSurvive(a, b, thaw)
  },
  async 'an order that is under way'() {
    const [a, b] = await openPair()
    const thaw = await freeze(a)
    await expect(a.node.operations.call('resume', { workload: 'vm' })).rejects.toMatchObject(HANGS)
    await expectToSurvive(a, b, thaw)
  },
  'a move that is copying': () => freezeInMove('copying'),
  'a move at its switchover': () => freezeInMove('stopped'),
  async 'the plug of a machine'() {
    const [a] = await openPair()
    await freeze(a)
    expect(await a.node.operations.call('stop', { workload: 'vm', timeoutMs: 0 })).toMatchObject({ outcome: 'plug pulled' })
  },
  async 'a program that is not durable'() {
    const [a, b] = await new TestNodes().three()
    await a.run(ENDLESS, { id: 'spin' })
    await expect(a.migrate('spin', 'b')).rejects.toMatchObject({ code: 'ERR_WORKLOAD_UNRESPONSIVE' })
    await expect.poll(() => b.fleet.workloads()[0]?.status, LATER).toBe('failed')
    expect(await problemsOf(a)).toEqual([expect.stringContaining('its program has not returned for 10 s')])
    await a.end('spin')
    expect(await problemsOf(a)).toEqual([])
  },
}

test.skipIf(host.problem !== undefined)('what hangs is reported, and nobody waits for it', { timeout: 180_000 }, async () => {
  const late = delay(120_000, 'it still waits', { ref: false })
  const outcomes = await Promise.all(
    Object.entries(PLACES).map(async ([name, run]) => [name, await Promise.race([run().catch((error: unknown) => error), late])]),
  )
  expect(outcomes.filter(([, failure]) => failure !== undefined)).toEqual([])
})
