import { randomBytes } from 'node:crypto'
import { existsSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { connect } from 'node:net'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { messageOf } from '@dwcp/base'
import * as hde from '@dwcp/hde'
import { IS_WHOLE } from '@dwcp/sim'
import { describe, expect, test, vi } from 'vitest'
import { kv, loadWorkload } from '../../src/entries/samples.ts'
import { connectClient } from '../../src/index.ts'
import { hasPipes, openLaneProxy } from '../lane-proxy.ts'
import { fastPair } from '../there-and-back.ts'
import { host, MEMORY_BYTES, moveChecked, openSite, type Site } from './tiny-machines.ts'

const MIB = 1 << 20

/** Two nodes, of which the first runs a guest that has written its 4 MiB. Its disk has so many random bytes, or there is none. */
async function running(security: 'tls' | 'plaintext', diskBytes = 0, args: string[] = []): Promise<readonly [Site, Site]> {
  const definition = { disks: diskBytes > 0 ? [{ size: '64MiB', from: 'image' }] : [], args }
  const [first, second] = await fastPair(security)
  const open = (node: typeof first) => openSite('', { definition, node: { plaintext: undefined as never, ...node } })
  const a = await open(first)
  const b = await open(second)
  await writeFile(join(a.definitions, 'image'), randomBytes(diskBytes))
  await a.run()
  await expect.poll(async () => (await a.memory()).readUInt32LE(5 * MIB - 4096), { timeout: 10_000 }).not.toBe(0)
  return [a, b]
}

/** Returns the site as its peer reaches it through this address. */
const behind = (site: Site, address: Site['node']['address']): Site => ({ ...site, node: { address } as Site['node'] })

describe.runIf(host.problem === undefined && hasPipes)('a machine on a fast link', { timeout: 120_000 }, () => {
  test.each(['plaintext', 'tls'] as const)(
    'moves through a pipe, comes back at once with only what has changed, and leaves no QEMU behind: %s',
    async (security) => {
      const [a, b] = await running(security, 4 * MIB)
      // A guest that runs would change all of its pages.
      await a.monitor('stop')
      const first = await a.pid()
      const there = await moveChecked(a, b)
      const back = await moveChecked(b, a)
      expect([there.lanes, back.lanes]).toEqual([expect.any(Number), expect.any(Number)])
      expect(there.wireBytes).toBeGreaterThan(8 * MIB)
      expect(back.wireBytes).toBeLessThan(MIB / 4)
      const second = await a.pid()
      await a.monitor('cont')
      await a.expectRunning()
      await a.onDisk('write -P 3 2M 64k')
      await moveChecked(a, b)
      await b.expectRunning()
      await expect.poll(() => [first, second].filter((pid) => existsSync(`/proc/${pid}/fd/3`)), { timeout: 5000 }).toEqual([])
    },
  )

  test('leaves no baseline on a node whose old copy of its disks is deleted', async () => {
    const [a, b] = await running('plaintext', MIB)
    await a.monitor('stop')
    const first = await a.pid()
    await moveChecked(a, b)
    // The old QEMU ends when the baseline is made.
    await expect.poll(() => existsSync(`/proc/${first}/fd/3`)).toBe(false)
    await a.node.operations.call('delete-disks', { workload: 'vm', on: a.node.id })
    expect((await moveChecked(b, a)).encoding.pages.unchanged).toBe(0)
  })

  test('arrives through the session if its target takes too long to read a baseline', async () => {
    const { createCodec } = hde
    const read = Promise.withResolvers<undefined>()
    const takeBaseline = vi.fn<() => Promise<undefined>>(() => read.promise)
    const baselines = () => [`xxh3-128:${'0'.repeat(32)}` as const]
    using _codec = vi.spyOn(hde, 'createCodec').mockImplementation((options) => ({ ...createCodec(options), baselines, takeBaseline }))
    const [a, b] = await running('plaintext')
    const report = await moveChecked(a, b).finally(() => read.resolve(undefined))
    expect(takeBaseline).toHaveBeenCalledOnce()
    expect(report.lanes).toBeUndefined()
    await b.expectRunning()
  })

  test('begins its export while the target starts, and runs on if that refuses after all', async () => {
    const [a, b] = await running('plaintext', MIB)
    // This QEMU answers only when somebody has connected, and then has a device too many.
    const waiting = ['-chardev', 'socket,id=slow,path=slow.sock,server=on,wait=on', '-device', 'virtio-rng-pci']
    const disks = [{ size: '64MiB', from: 'image' }]
    await b.define({ disks, args: waiting })
    const refused = a.node.migrate('vm', b.node.address).catch((error: unknown) => error)
    // The export gets no further than to its first pass over the disk, which waits to hear what the target has.
    await expect.poll(async () => JSON.stringify(await a.monitor('query-named-block-nodes')), { timeout: 20_000 }).toContain('dwcp-live')
    await expect.poll(() => existsSync(join(b.definitions, 'slow.sock')), { timeout: 20_000 }).toBe(true)
    connect(join(b.definitions, 'slow.sock')).on('error', () => undefined)
    expect(await refused).toMatchObject({ code: 'ERR_MIGRATION_REFUSED', details: { peerCode: 'ERR_MACHINE_DIFFERS' } })
    await a.expectRunning()
    await b.expectNothing()
    await b.define({ disks })
    expect((await moveChecked(a, b)).lanes).toBeGreaterThan(0)
  })

  test('is offered only to a target that has started, although all of it waits in the lanes', async () => {
    const [a, b] = await running('plaintext')
    await a.monitor('stop')
    const started = Promise.withResolvers<void>()
    b.hooks.wrap = (target) => ({ prepare: (manifest, onLikely) => target.prepare(manifest, onLikely).then(() => started.promise) })
    const phases: string[] = []
    const moving = a.node.migrate('vm', b.node.address, { onProgress: ({ phase }) => phases.push(phase) })
    await expect.poll(() => a.monitor('query-migrate'), { timeout: 20_000 }).toMatchObject({ status: expect.any(String) })
    await delay(500)
    expect(phases).toEqual(['preparing'])
    started.resolve()
    expect((await moving).lanes).toBeGreaterThan(0)
    expect([...new Set(phases)].slice(0, 3)).toEqual(['preparing', 'copying', 'stopped'])
  })

  test("names the target as the cause if that node's QEMU hangs for good", async () => {
    const [a, b] = await Promise.all([openSite('a'), openSite('b', { node: { limits: { idleTimeoutMs: 3_000 } } })])
    await a.run()
    b.hooks.wrap = (target) => ({
      async sync() {
        process.kill(await b.pid(), 'SIGSTOP')
        await target.sync?.()
      },
    })
    await expect(a.node.migrate('vm', b.node.address, { exceedDowntime: true })).rejects.toThrow('b has been unable to take vm for 3000 ms')
    await a.expectRunning()
  })

  test.each(['SIGCONT', 'SIGKILL'] as const)("runs on while its target's QEMU hangs, until that gets a %s", async (signal) => {
    const [a, b] = await running('plaintext')
    const hung = Promise.withResolvers<number>()
    b.hooks.wrap = (target) => ({
      async sync() {
        const pid = await b.pid()
        process.kill(pid, 'SIGSTOP')
        hung.resolve(pid)
        await target.sync?.()
      },
    })
    const phases = new Set<string>()
    const moving = a.node.migrate('vm', b.node.address, {
      exceedDowntime: true,
      maxRounds: 1,
      onProgress: ({ phase }) => phases.add(phase),
    })
    const outcome = moving.then(() => 'moved', messageOf)
    const pid = await hung.promise
    await delay(500)
    process.kill(pid, signal)
    expect([...phases]).toEqual(['preparing', 'copying'])
    expect(await outcome).toMatch(signal === 'SIGCONT' ? 'moved' : 'QEMU has ended')
    expect(phases.has('stopped')).toBe(signal === 'SIGCONT')
    await (signal === 'SIGCONT' ? b : a).expectRunning()
  })

  test("arrives right if its target changes to QEMU's stream after the first run", async () => {
    const [a, b] = await running('plaintext')
    let runs = 0
    await moveChecked(a, b, {}, (target) => ({ sink: async (region, run) => target.sink?.(region, { ...run, isUnpacked: runs++ > 0 }) }))
    expect(runs).toBeGreaterThan(1)
    await b.expectRunning()
  })

  test("goes through QEMU's stream if its memory is a backend", async () => {
    const args = ['-object', `memory-backend-ram,id=main,size=${MEMORY_BYTES}`, '-machine', 'memory-backend=main']
    const [a, b] = await running('plaintext', 0, args)
    expect((await moveChecked(a, b)).lanes).toBeGreaterThan(0)
    await b.expectRunning()
  })

  const faults = [
    ['cut', 'memory', 'plaintext'],
    ['flip', 'disk', 'tls'],
    ['cut', 'disk', 'tls'],
    ['flip', 'memory', 'plaintext'],
  ] as const
  test.each(faults.slice(0, IS_WHOLE ? 4 : 2))(
    'arrives right through the session after a %s in a lane that carries its %s: %s',
    async (fault, part, security) => {
      const [a, b] = await running(security, part === 'disk' ? 4 * MIB : 0)
      const proxy = await openLaneProxy(b.node.address, fault)
      const report = await moveChecked(a, behind(b, proxy.address))
      await proxy.struck
      expect(report.lanes).toBeUndefined()
      await b.expectRunning()
    },
  )

  test('leaves both nodes free to answer their clients while its lanes stand still', async () => {
    // The sockets cannot hold a disk of this size, so the sender waits too.
    const [a, b] = await running('plaintext', 32 * MIB)
    for (const { node } of [a, b]) await node.run(await loadWorkload('kv'), { id: `store-${node.id}` })
    const proxy = await openLaneProxy(b.node.address, 'hold')
    const moving = moveChecked(a, behind(b, proxy.address))
    await proxy.struck
    for (const { node } of [a, b]) {
      await using client = await connectClient({ nodes: [`127.0.0.1:${node.address.port}`], plaintext: true })
      const value = Uint8Array.of(1, 2, 3)
      await client.request(`store-${node.id}`, kv.put('key', value))
      const { payload } = await client.request(`store-${node.id}`, kv.get('key'))
      expect(kv.decode(payload)).toMatchObject({ value })
    }
    expect(b.node.workloads().filter(({ id, state }) => id === 'vm' && state === 'running')).toEqual([])
    proxy.release()
    expect((await moving).lanes).toBeGreaterThan(0)
  })
})
