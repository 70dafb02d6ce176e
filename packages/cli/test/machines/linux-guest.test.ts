// One Linux guest lives through all of these tests, and so does the TCP connection of its client.
// They take a minute on each path. demo.scenario.test.ts moves such a guest, and other tests cause the faults on machines that have only their firmware.
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { IS_WHOLE } from '@dwcp/sim'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { connectRedis } from '../../src/demo/guest/redis-connection.ts'
import { canRunGuest, DEVICE, startTwoNodes, type TwoNodes } from './two-nodes.ts'

const LIMIT_MS = 180_000
/** On the first of these links the pages go through a pipe, and on the second through the session. */
const MODES = ['datacenter', 'internet'] as const

describe.runIf(IS_WHOLE && canRunGuest).each(MODES)('a Linux guest that writes to memory and disk: %s', { timeout: LIMIT_MS }, (mode) => {
  let nodes: TwoNodes
  beforeAll(async () => void (nodes = await startTwoNodes({ mode })), LIMIT_MS)
  afterAll(() => nodes?.[Symbol.asyncDispose]())

  async function expectItStays(move: Promise<unknown>, reason: RegExp): Promise<void> {
    const { owner } = nodes
    await expect(move).rejects.toThrow(reason)
    await nodes.restart()
    await nodes.expectOneGuest()
    expect(nodes.owner.id).toBe(owner.id)
  }

  test.each([
    ['while it is copied', () => nodes.move({ at: 'copying', cause: () => nodes.owner.call('cancel') })],
    ['in the pause', () => nodes.moveUntilPause('cancel')],
  ])('runs on after a cancel %s, and leaves no disk on the target', async (_, move) => {
    await expectItStays(move(), /cancelled by the test/)
    await expect.poll(() => existsSync(join(nodes.other.folder, 'disk-0.qcow2')), { timeout: 10_000 }).toBe(false)
  })

  test('runs on if the target lacks one of its devices, and the error names the device', async () => {
    await nodes.define(nodes.other, [])
    await expectItStays(nodes.move(), /only the source has 1 × device virtio-rng-pci/)
    await nodes.define(nodes.other)
  })

  test("runs on if the target cannot load the state of a device, and the error has QEMU's words", async () => {
    await nodes.define(nodes.other, [...DEVICE, '-global', 'virtio-net-pci.mrg_rxbuf=off'])
    await expectItStays(nodes.move(), /virtio-net/)
    await nodes.define(nodes.other)
  })

  test('is adopted by its node, which was killed in the pause', async () => {
    const [qemu] = nodes.lab.processes()
    await expectItStays(nodes.moveUntilPause('die'), /has died/)
    expect(nodes.lab.processes()).toEqual([qemu])
  })

  test('arrives with the same memory and disk, and comes back with only what has changed', async () => {
    const { comparisons } = nodes
    const there = await nodes.move()
    await nodes.expectOneGuest()
    expect(nodes.owner.id).toBe('b')
    const back = await nodes.move()
    await nodes.expectOneGuest()
    expect(nodes.owner.id).toBe('a')
    expect(nodes.comparisons).toBe(comparisons + 2)
    expect([there, back].map((report) => 'lanes' in report)).toEqual([0, 1].map(() => mode === 'datacenter'))
    expect(back.wireBytes).toBeLessThan(there.wireBytes / 4)
  })

  test('is checked by means that notice a changed record, a changed file and a wrong count', async () => {
    const { lab, client } = nodes
    using redis = await connectRedis(lab.redisPort)
    await redis.call('FLUSHALL')
    expect(await client.checkRecords()).toBeGreaterThan(0)
    await lab.writeFiles(0)
    // This waits until the writer has stopped.
    await lab.checkFiles()
    await lab.shell('echo other >/data/written-1')
    expect(await lab.checkFiles()).toMatchObject({ bad: 1 })
    expect(client.wrong).toBeGreaterThan(0)
  })
})
