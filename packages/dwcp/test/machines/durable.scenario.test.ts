import { randomBytes } from 'node:crypto'
import { existsSync } from 'node:fs'
import { readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { IS_WHOLE } from '@dwcp/sim'
import { describe, expect, test, vi } from 'vitest'
import type { DurableOptions, NodeWorkload } from '../../src/index.ts'
import { answer, durableOn, expectSameDisks, keeps, killHost, openTrio, SOON, whole } from './kept-sites.ts'
import { host, openSite, qemuImg, type Site } from './tiny-machines.ts'

const start = (site: Site, durable: DurableOptions | boolean = { takeOverMs: 1000 }) => site.node.run({ machine: 'vm' }, { durable })
const write = (site: Site, pattern: number, place: string) => site.onDisk(`write -P ${pattern} ${place}`)

const DEATHS = ['target', 'source'].flatMap((dies) =>
  ['start', 'import'].flatMap((step) => ['keeper', 'third member'].map((to) => ({ dies, step, to }))),
)

/** Reads a byte of the disk of a machine that runs. */
async function byteAt(site: Site, offset: number): Promise<number | undefined> {
  await site.onDisk('flush')
  const raw = join(site.definitions, 'look.raw')
  await qemuImg('convert', '-U', '-O', 'raw', site.disk, raw)
  return (await readFile(raw))[offset]
}

describe.skipIf(host.problem !== undefined)('a durable machine', { timeout: 90_000 }, () => {
  test('is booted by its keeper with its answered writes and its base, and its former host catches up by what differs', async () => {
    const { named, passedBytes, sites } = await openTrio({ disks: [{ size: '64MiB', base: 'base.raw' }], cloudInit: {} })
    const [a] = sites
    const base = randomBytes(48 << 20)
    await writeFile(join(a.definitions, 'base.raw'), base)
    expect(await start(a, { takeOverMs: 1000, replicas: 2 })).toMatchObject({ isNew: true, durable: { wanted: 3 } })
    expect(await start(a)).toMatchObject({ isNew: false })
    const keeper = named((await whole(a))[0])
    await write(a, 7, '20M 3M')
    await write(a, 8, '512 512')
    await a.onDisk('write -z 1M 64k')
    await answer(a)
    await a.onDisk('flush')
    await killHost(a)
    await expect.poll(() => durableOn(keeper), SOON).toMatchObject({ condition: 'short of copies', wanted: 3 })
    await keeper.expectRunning()
    await expectSameDisks(keeper, a.directory)
    await expectSameDisks(keeper, a.directory, 'cloud-init.qcow2')
    expect(await byteAt(keeper, 2 << 20)).toBe(base[2 << 20])
    await write(keeper, 9, '30M 64k')
    await answer(keeper)

    const before = passedBytes()
    await a.restart()
    await whole(keeper)
    // Nodes that meet again measure their link with some MiB.
    expect(passedBytes() - before).toBeLessThan(base.length * 0.75)
    await keeper.onDisk('flush')
    await expectSameDisks(keeper, `${a.directory}.kept`)
  })

  test('is not heard once it is cut off, and is ended when its node learns of the take-over', async () => {
    const { named, setCut, sites } = await openTrio()
    const [a] = sites
    await start(a)
    const keeper = named((await whole(a))[0])
    await Promise.all(
      Array.from({ length: 40 }, async (_, index) => {
        await delay(index)
        await answer(a)
      }),
    )
    await write(a, 1, '0 4k')
    await answer(a)
    const pid = await a.pid()
    setCut(a, true)
    const heard = answer(a).then(
      () => 'heard',
      () => 'dropped',
    )
    await write(a, 2, '0 4k')
    await whole(keeper)
    expect(await byteAt(keeper, 0)).toBe(1)
    expect(await Promise.race([heard, delay(0, 'waits')])).toBe('waits')
    setCut(a, false)
    expect(await heard).toBe('dropped')
    await expect.poll(() => existsSync(`/proc/${pid}/fd/3`), SOON).toBe(false)
  })

  test('runs on through a restart of its node, and its keeper gets what it wrote meanwhile', async () => {
    const { named, sites } = await openTrio()
    const [a] = sites
    await start(a, { takeOverMs: 60_000, whenFewer: 'wait' })
    await write(a, 1, '0 4k')
    const keeper = named((await whole(a))[0])
    const pid = await a.pid()
    await a.node.close()
    await write(a, 3, '8M 128k')
    await a.restart()
    await answer(a)
    await a.onDisk('flush')
    await expectSameDisks(a, `${keeper.directory}.kept`)

    // The keeper catches up while the guest writes over the same places.
    await keeper.node.close()
    await write(a, 4, '0 12M')
    // These zeros are sent without being read, and the second ones replace data that the keeper has.
    for (const place of ['1M 5M', '7680k 3M']) await a.onDisk(`write -z -u ${place}`)
    let isBack = false
    const back = keeper.restart().then(() => answer(a).finally(() => (isBack = true)))
    for (let round = 0; !isBack; round++) await write(a, 5 + (round % 200), `${(round * 1237 * 512) % (12 << 20)} 70k`)
    await back
    await answer(a)
    expect(await a.pid()).toBe(pid)
    await a.onDisk('flush')
    const last = named((await whole(a))[0])
    // Its journal has these writes, but its file shows new clusters only once it is flushed.
    await last.node.close()
    await expectSameDisks(a, `${last.directory}.kept`)
    await expect(a.node.upgrade('vm', new Uint8Array(8))).rejects.toMatchObject({ code: 'ERR_CORE_UNSUPPORTED' })
    await expect(a.node.operations.call('grow-disk', { workload: 'vm', sizeBytes: 128 << 20 })).rejects.toThrow(/is durable: stop it/)
  })

  test('is named by a drain if it has come back by a failover, and so was booted anew', async () => {
    const { named, sites } = await openTrio()
    const [a] = sites
    await start(a)
    const keeper = named((await whole(a))[0])
    // The drain stays open while this program does not say how large it is.
    await a.node.operations.call('run', { program: 'kv', id: 'slow' })
    const slow = a.node.workload('slow') as NodeWorkload
    const stats = await slow.stats()
    const isBack = Promise.withResolvers<typeof stats>()
    vi.spyOn(slow, 'stats').mockReturnValue(isBack.promise)
    const moved = Promise.withResolvers<void>()
    const drained = a.node.drain({ onProgress: (progress) => void (progress.moved.length > 0 && moved.resolve()) })
    await moved.promise
    await whole(keeper)
    await killHost(keeper)
    await expect.poll(() => durableOn(a)?.condition, SOON).toMatch(/running|short of copies/)
    isBack.resolve(stats)
    expect(await drained).toMatchObject({ rebooted: ['vm'], stayed: [] })
  })

  test('moves to each member and is drained, and is booted again when its QEMU is killed', async () => {
    const { named, sites } = await openTrio()
    const [a, b, c] = sites
    // On a busy host, a short time would let a keeper give up a move for a take-over.
    await start(a, { takeOverMs: 60_000 })
    let owner = a
    for (const [index, next] of [b, c, a].entries()) {
      await write(owner, index + 1, `${index}M 256k`)
      await owner.node.migrate('vm', next.node.id, { downtimeMs: 10_000 })
      await answer(next)
      await whole(next)
      await next.expectRunning()
      owner = next
    }
    const { moved, stayed } = await a.node.drain()
    expect(stayed).toEqual([])
    owner = named(moved[0]?.to)
    await expect.poll(() => whole(owner), SOON).not.toContain('a')
    await write(owner, 4, '3M 4k')
    await answer(owner)
    const [keeper] = await whole(owner)
    const epoch = owner.node.ownership.known('vm')?.epoch ?? 0
    process.kill(await owner.pid(), 'SIGKILL')
    await expect.poll(() => a.node.ownership.known('vm')?.epoch, SOON).toBeGreaterThan(epoch)
    expect(a.node.ownership.known('vm')?.owner).toBe(keeper)
    owner = named(keeper)
    await whole(owner)
    for (const index of [0, 1, 2, 3]) expect(await byteAt(owner, index << 20)).toBe(index + 1)
  })

  // The oracle's short form kills one end of a move too, so these run only in the whole form.
  test.for(IS_WHOLE ? DEATHS : [])(
    'goes on if the $dies of its move to the $to dies after the $step, and can then move there',
    async ({ dies, step, to }) => {
      const { named, setCut, sites } = await openTrio()
      const [a] = sites
      await start(a, true)
      const [keeper] = await whole(a)
      const target = named(to === 'keeper' ? keeper : ['b', 'c'].find((id) => id !== keeper))
      const victim = dies === 'source' ? a : target
      await write(a, 1, '0 4k')
      await answer(a)
      const died = Promise.withResolvers<void>()
      const thenDie = async <T>(work: Promise<T>): Promise<T> => {
        const result = await work
        setCut(victim, true)
        // A source may have ended its QEMU by now.
        const pid = await victim.pid()
        if (existsSync(`/proc/${pid}/fd/3`)) process.kill(pid, 'SIGKILL')
        died.resolve()
        return result
      }
      target.hooks.wrap = (own) =>
        step === 'import' ? { import: (chunks) => thenDie(own.import(chunks)) } : { start: (grant) => thenDie(own.start(grant)) }
      await Promise.race([died.promise, a.node.migrate('vm', target.node.id, { downtimeMs: 10_000 })])
      await victim.node.close()
      delete target.hooks.wrap
      const owner = () => sites.find((site) => site !== victim && durableOn(site)?.condition === 'running') as Site
      await expect.poll(owner, SOON).toBeDefined()
      expect(await byteAt(owner(), 0)).toBe(1)
      setCut(victim, false)
      await victim.restart()
      await expect.poll(() => owner().node.migrate('vm', victim.node.id, { downtimeMs: 10_000 }), SOON).toBeDefined()
      await whole(victim)
      expect(await byteAt(victim, 0)).toBe(1)
    },
  )

  test('leaves a copy on its keeper when it is stopped, and stays durable until a start says otherwise', async () => {
    const { named, sites } = await openTrio()
    const [a] = sites
    const stop = () => a.node.operations.call('stop', { workload: 'vm', timeoutMs: 0 })
    await start(a)
    const keeper = named((await whole(a))[0])
    await write(a, 5, '0 64k')
    await stop()
    await expect.poll(() => !keeps(keeper) && existsSync(keeper.disk), SOON).toBe(true)
    await expectSameDisks(a, keeper.directory)
    expect(a.node.fleet.off()).toMatchObject([{ id: 'vm', node: 'a' }])
    for (const site of sites) await site.define({ disks: [{ size: '96MiB' }], ports: [] })
    await a.run()
    await whole(a)
    await stop()
    await start(a, false)
    expect(durableOn(a)).toBeUndefined()
    await a.expectRunning()
  })

  test('is short of copies while no member has its definition, and is refused where it could get round the gate', async () => {
    const [a, b, c] = (await openTrio()).sites
    await qemuImg('create', '-q', '-f', 'raw', join(a.definitions, 'own.raw'), '1M')
    const cases: [Record<string, unknown>, RegExp][] = [
      [{ args: ['-nic', 'user'] }, /network that does not end in its node/],
      [{ args: ['--netdev', 'user,id=n'] }, /network that does not end in its node/],
      [{ args: ['-net', 'user'] }, /network that does not end in its node/],
      [{ args: ['-virtfs', 'local,path=.,mount_tag=x,security_model=none'] }, /reach the host/],
      [{ args: ['-device', 'vhost-vsock-pci,guest-cid=3'] }, /reach the host/],
      [{ args: ['-device', '{"driver": "vfio-pci"}'] }, /reach the host/],
      [{ args: ['-chardev', 'socket,id=s,path=s.sock,server=on,wait=off'] }, /reach the host/],
      [{ args: ['-drive', 'file=own.raw,format=raw,if=virtio'] }, /no copy of own.raw/],
      [{ disks: [] }, /no "disks"/],
    ]
    for (const [keys, why] of cases) {
      await a.define({ disks: [{ size: '64MiB' }], ...keys })
      await expect(start(a)).rejects.toMatchObject({ code: 'ERR_MACHINE_DEFINITION', message: expect.stringMatching(why) })
    }
    await a.define({ disks: [{ size: '64MiB' }] })
    for (const { definitions } of [b, c]) await rm(join(definitions, 'vm.json'))
    await start(a)
    expect(durableOn(a)).toMatchObject({ condition: 'short of copies', keepers: ['a'], wanted: 2 })
    await expect(start(await openSite('alone'))).rejects.toMatchObject({ code: 'ERR_CORE_NO_GROUP' })
  })
})
