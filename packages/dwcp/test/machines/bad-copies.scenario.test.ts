// The places where the copy of a machine can go bad. Those of programs are in ../durable/bad-copies.scenario.test.ts.
import { mkdtemp, open, readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { describe, expect, onTestFinished, test } from 'vitest'
import type { Health } from '../../src/internal.ts'
import { copyProblems, FILE_FAULTS, findings, listCopies } from '../durable/file-faults.ts'
import { answer, durableOn, killHost, openTrio, SOON, whole } from './kept-sites.ts'
import { host, qemuImg, type Site } from './tiny-machines.ts'

const PATTERN = 0x5a
const FRESH = 0x6b
const ROTTEN = Buffer.of(...Buffer.alloc(16, PATTERN), PATTERN ^ 1, ...Buffer.alloc(16, PATTERN))
const keptDisk = ({ directory }: Site) => join(`${directory}.kept`, 'disk-0.qcow2')
const placeIn = async (path: string) => [path, (await readFile(path)).indexOf(Buffer.alloc(4096, PATTERN)) + 70_000] as const

async function writeSynced(site: Site, pattern: number, range: string): Promise<void> {
  await site.onDisk(`write -P ${pattern} ${range}`)
  await site.onDisk('flush')
  await answer(site)
}

/** Changes a byte in a run of `FRESH`, as soon as the file has it. */
async function rotFresh(path: string): Promise<void> {
  const find = async () => (await readFile(path)).indexOf(Buffer.alloc(512, FRESH))
  await expect.poll(find, SOON).toBeGreaterThan(0)
  await FILE_FAULTS.changed(path, (await find()) + 100)
}

/** @param source - Of the pattern. No checksum covers one that is in the image, until the copies have been compared. */
async function openMachine(replicas = 1, source: 'guest' | 'image' = 'guest') {
  const folder = await mkdtemp(join(tmpdir(), 'dwcp-image-'))
  onTestFinished(() => rm(folder, { recursive: true }))
  const from = join(folder, 'pattern.raw')
  if (source === 'image') await writeFile(from, Buffer.alloc(10 << 20).fill(PATTERN, 8 << 20))
  const { named, sites } = await openTrio(source === 'image' ? { disks: [{ size: '64MiB', from }] } : {}, { verifyBytesPerSecond: 0 })
  const [a] = sites
  await a.node.run({ machine: 'vm' }, { durable: { takeOverMs: 5000, replicas } })
  await whole(a)
  if (source === 'guest') await writeSynced(a, PATTERN, '8M 2M')
  /** Waits until all copies that count are verified. */
  const settled = async () => {
    const counted = async () => {
      await findings(a.node)
      return (await listCopies(a.node)).copies.filter(({ role }) => role === 'owner' || role === 'replica')
    }
    let copies: Awaited<ReturnType<typeof counted>> = []
    const right = { state: 'healthy', verifiedMs: expect.any(Number) }
    await expect
      .poll(async () => (copies = await counted()), { ...SOON, interval: 300 })
      .toMatchObject(Array.from({ length: replicas + 1 }, () => right))
    const [owner, keeper] = copies.map(({ node }) => named(node)) as [Site, Site]
    await whole(owner)
    return { owner, keeper }
  }
  return { a, named, settled }
}

async function expectPattern(site: Site): Promise<void> {
  const raw = join(site.definitions, 'look.raw')
  await site.onDisk('flush')
  await qemuImg('convert', '-U', '-O', 'raw', site.disk, raw)
  expect((await readFile(raw)).subarray(8 << 20, 10 << 20).equals(Buffer.alloc(2 << 20, PATTERN))).toBe(true)
}

describe.skipIf(host.problem !== undefined)('a bad copy of a machine', { timeout: 240_000 }, () => {
  test('does not come of a qemu-nbd that hangs, since the keeper ends it', async () => {
    const { settled } = await openMachine()
    const { keeper, owner } = await settled()
    const commandOf = (pid: string) => readFile(`/proc/${pid}/cmdline`, 'utf8').catch(() => '')
    const servers: number[] = []
    for (const pid of await readdir('/proc'))
      if ((await commandOf(pid)).startsWith('qemu-nbd') && (await commandOf(pid)).includes(keptDisk(keeper))) servers.push(Number(pid))
    expect(servers).toHaveLength(1)
    for (const pid of servers) process.kill(pid, 'SIGSTOP')
    await owner.onDisk(`write -P ${PATTERN} 8M 64k`)
    await owner.onDisk('flush')
    await answer(owner)
    await expect.poll(() => commandOf(String(servers[0])), { timeout: 60_000 }).toBe('')
    await expectPattern((await settled()).owner)
  })

  test.for(['keeper', 'owner'] as const)('is replaced on the %s, whether it was deleted, cut or changed', async (role) => {
    const { a, settled } = await openMachine()
    let { keeper, owner } = await settled()
    for (const fault of ['deleted', 'cut', 'changed'] as const) {
      const site = role === 'owner' ? owner : keeper
      await FILE_FAULTS[fault](...(await placeIn(role === 'owner' ? site.disk : keptDisk(site))))
      if (fault === 'changed') expect(await findings(a.node)).toContain(`vm on ${site.node.id}: bad`)
      // Nobody asks for the others.
      else
        await expect.poll(() => durableOn(owner)?.keepers.join(), { ...SOON, interval: 1 }).not.toBe(`${owner.node.id},${keeper.node.id}`)
      const next = role === 'owner' ? keeper : owner
      await whole(next)
      ;({ keeper, owner } = await settled())
      expect(owner).toBe(next)
      await expectPattern(owner)
    }
  })

  test('is outvoted by two others, and writes during a comparison are no difference', async () => {
    const { a, named } = await openMachine(2)
    let isWriting = true
    const writing = (async () => {
      for (let count = 0; isWriting; count++) await a.onDisk(`write -P ${count % 80} ${(9 << 20) - 4096 * (count % 3)} 8k`)
    })()
    for (let round = 0; round < 4; round++) {
      const beforeMs = Date.now()
      expect(await findings(a.node)).toEqual([])
      expect((await listCopies(a.node)).copies.map(({ verifiedMs = 0 }) => verifiedMs >= beforeMs)).toEqual([true, true, true])
    }
    await FILE_FAULTS.changed(...(await placeIn(keptDisk(named('b')))))
    expect(await findings(a.node)).toEqual(['vm on b: bad'])
    isWriting = false
    await writing
  })

  test.for([
    ['keeper', 'a page', '9M 4k'],
    ['owner', 'a page', '9M 4k'],
    ['keeper', 'a sector', `${(9 << 20) + 1024} 512`],
    ['owner', 'a sector', `${(9 << 20) + 1024} 512`],
    ['owner', 'what lies beside a page', '8704k 4k'],
  ] as const)('is told from the only other one on the %s, in %s that was written since their comparison', async ([role, what, range]) => {
    const { a, settled } = await openMachine(1, 'image')
    const { keeper, owner } = await settled()
    await writeSynced(a, FRESH, range)
    const path = role === 'owner' ? owner.disk : keptDisk(keeper)
    await (what.includes('beside') ? FILE_FAULTS.changed(...(await placeIn(path))) : rotFresh(path))
    expect(await findings(a.node)).toContain(`vm on ${(role === 'owner' ? owner : keeper).node.id}: bad`)
    expect((await settled()).owner).toBe(role === 'owner' ? keeper : owner)
  })

  test('is not passed on by a write to another sector of its page', async () => {
    const { a } = await openMachine()
    await writeSynced(a, FRESH, '9M 4k')
    await writeSynced(a, FRESH, `${(9 << 20) + 1024} 512`)
    await rotFresh(a.disk)
    await writeSynced(a, PATTERN, `${(9 << 20) + 512} 512`)
    expect(await findings(a.node)).toEqual([expect.stringMatching(/^vm on a: (bad|differs)$/)])
  })

  test('is named as the reason why a failover waits', async () => {
    const { a, named } = await openMachine()
    const keeper = named((await whole(a))[0])
    const third = named(keeper.node.id === 'b' ? 'c' : 'b')
    await writeSynced(a, FRESH, '9M 4k')
    await rotFresh(keptDisk(keeper))
    await killHost(a)
    const problems = async () => ((await third.node.operations.call('fleet', {})) as Health).problems.map(({ message }) => message).join()
    await expect.poll(problems, { ...SOON, interval: 300 }).toContain(`which is gone; its replica on ${keeper.node.id} is bad`)
  })

  test('is told by the checksums of the keeper after the node of the owner has restarted', async () => {
    const { a, named } = await openMachine()
    const keeper = named((await whole(a))[0])
    await writeSynced(a, FRESH, '20M 4k')
    // A catch-up sends what was written since the last mark, and so takes its checksums away.
    await delay(6000)
    await answer(a)
    await a.restart()
    await whole(a)
    await rotFresh(a.disk)
    expect(await findings(keeper.node)).toContain('vm on a: bad')
  })

  test('that has lost a fresh write does not get the guest by a move', async () => {
    const { a, settled } = await openMachine()
    const { keeper } = await settled()
    const pid = await a.pid()
    await writeSynced(a, FRESH, '9M 4k')
    await rotFresh(keptDisk(keeper))
    const rotten = await open(keptDisk(keeper))
    onTestFinished(() => rotten.close())
    // If the copy is found bad before the move has chosen it, the disks are sent.
    const hasMoved = await a.node.migrate('vm', keeper.node.id, { exceedDowntime: true }).then(Boolean, () => false)
    if (hasMoved) expect((await stat(keeper.disk)).ino).not.toBe((await rotten.stat()).ino)
    else expect(await a.pid()).toBe(pid)
    expect((await readFile((await settled()).owner.disk)).includes(Buffer.alloc(4096, FRESH))).toBe(true)
  })

  test('that has lost a fresh write leaves a failover to the next replica', async () => {
    const { a, named } = await openMachine(2)
    const [first, second] = (await whole(a)).map(named) as [Site, Site]
    await writeSynced(a, FRESH, '9M 4k')
    await rotFresh(keptDisk(first))
    await killHost(a)
    await expect
      .poll(() => [first, second].find((site) => durableOn(site)?.condition === 'short of copies')?.node.id, SOON)
      .toBe(second.node.id)
    expect((await readFile(second.disk)).includes(Buffer.alloc(4096, FRESH))).toBe(true)
  })

  test('is kept and reported while nothing says which of two is right, until the operator takes one away', async () => {
    const { a, named, settled } = await openMachine(1, 'image')
    const keeper = named((await whole(a))[0])
    await FILE_FAULTS.changed(...(await placeIn(a.disk)))
    expect(await findings(keeper.node)).toEqual(['vm on a: differs'])
    await expect.poll(() => copyProblems(keeper.node), SOON).toEqual([expect.stringContaining(`differ from those on ${keeper.node.id}`)])
    await expect(a.node.migrate('vm', keeper.node.id)).rejects.toThrow('nothing says which')
    await expect(a.node.operations.call('snapshot.take', { workload: 'vm' })).rejects.toThrow('its disks may be bad')
    expect(await whole(a)).toEqual([keeper.node.id])
    await rename(a.disk, join(a.definitions, 'distrusted.qcow2'))
    await whole(keeper)
    await settled()
    await expectPattern(keeper)
    await expect.poll(() => copyProblems(keeper.node), SOON).toEqual([])
  })

  test.for([
    ['a drain', 'keeper'],
    ['a drain', 'owner'],
    ['a move', 'keeper'],
    ['a move', 'owner'],
    ['a move to a third node', 'owner'],
    ['a drain of the replica', 'owner'],
  ] as const)('does not become the truth by %s, if it is on the %s', async ([step, role]) => {
    const { named, settled } = await openMachine()
    const { keeper, owner } = await settled()
    const all = ['a', 'b', 'c'].map(named)
    const third = all.find((site) => site !== owner && site !== keeper) as Site
    await FILE_FAULTS.changed(...(await placeIn(role === 'owner' ? owner.disk : keptDisk(keeper))))
    const drained = step === 'a drain' ? owner : step === 'a drain of the replica' ? keeper : undefined
    if (drained) expect(await drained.node.drain()).toMatchObject({ stayed: [], copies: [] })
    else if (step === 'a move') await owner.node.migrate('vm', keeper.node.id, { exceedDowntime: true })
    else await expect(owner.node.migrate('vm', third.node.id, { exceedDowntime: true })).rejects.toThrow('the copy of vm on a is bad')
    // Nobody orders a check, and the background makes none.
    const soundCopies = async () => {
      const running = all.find((site) => durableOn(site)?.condition === 'running')
      const keepers = (running && durableOn(running)?.keepers.map(named)) ?? []
      const images = await Promise.all(keepers.map((site) => readFile(site === running ? site.disk : keptDisk(site))))
      return images.filter((image) => image.includes(Buffer.alloc(32, PATTERN)) && !image.includes(ROTTEN)).length
    }
    await expect.poll(soundCopies, { ...SOON, interval: 200 }).toBe(2)
  })

  test('is still told from a sound one after moves that follow each other at once', async () => {
    const { named, settled } = await openMachine()
    const { keeper, owner } = await settled()
    const move = (from: Site, to: Site) => from.node.migrate('vm', to.node.id, { exceedDowntime: true })
    await move(owner, keeper)
    await whole(keeper)
    await move(keeper, owner)
    await expect.poll(async () => FILE_FAULTS.changed(...(await placeIn(keptDisk(keeper)))), SOON).toBeUndefined()
    // It is refused if the bad copy is still being replaced.
    await move(owner, keeper).catch(() => undefined)
    const running = () => ['a', 'b', 'c'].map(named).find((site) => durableOn(site)?.condition === 'running') ?? owner
    await expect.poll(() => findings(running().node), SOON).toEqual([])
    await expectPattern(running())
  })

  test('that differs from the replica is not confirmed by a new copy, and that replica is neither drained nor removed', async () => {
    const { a, named } = await openMachine(1, 'image')
    const keeper = named((await whole(a))[0])
    await FILE_FAULTS.changed(...(await placeIn(a.disk)))
    expect(await keeper.node.drain()).toMatchObject({ copies: ['vm'] })
    expect(await copyProblems(keeper.node)).toEqual([expect.stringContaining(`differ from those on ${keeper.node.id}`)])
    await expect(a.node.operations.call('group.reconfigure', { remove: [keeper.node.id] })).rejects.toThrow('may have a sound copy only')
    expect(durableOn(a)?.keepers).toEqual(['a', keeper.node.id])
    expect((await readFile(keptDisk(keeper))).includes(ROTTEN)).toBe(false)
  })

  test('is not moved while the machine is off, and a sound one that has moved lacks its replica', async () => {
    const { a, named } = await openMachine()
    const keeper = named((await whole(a))[0])
    await a.node.operations.call('stop', { workload: 'vm', timeoutMs: 0 })
    await expect.poll(() => a.node.fleet.off()[0]?.copies?.keepers, SOON).toHaveLength(2)
    const place = await placeIn(a.disk)
    await FILE_FAULTS.changed(...place)
    await expect(a.node.migrate('vm', keeper.node.id)).rejects.toThrow('differ, and nothing says which is right')
    await expect(a.node.operations.call('snapshot.take', { workload: 'vm' })).rejects.toThrow('its disks may be bad')
    expect(await a.node.operations.call('losses', { workload: 'vm', step: 'blank-disks' })).toEqual({
      notice: expect.stringContaining('differ, and nothing says which is right'),
    })
    await rm(a.disk)
    await keeper.node.run({ machine: 'vm' }, { id: 'vm' })
    const [next = ''] = await whole(keeper)
    await keeper.node.operations.call('stop', { workload: 'vm', timeoutMs: 0 })
    await expect.poll(() => keeper.node.fleet.off()[0]?.copies?.keepers, SOON).toHaveLength(2)
    await keeper.node.migrate('vm', next)
    const problems = async () => ((await keeper.node.operations.call('fleet')) as Health).problems.map(({ message }) => message)
    await expect.poll(problems, SOON).toContainEqual(expect.stringContaining(`vm is off, and short of copies: it has 1 of 2, on ${next}`))
  })

  test('is reported if all copies have the same change', async () => {
    const { a, settled } = await openMachine()
    const { keeper } = await settled()
    for (const path of [a.disk, keptDisk(keeper)]) await FILE_FAULTS.changed(...(await placeIn(path)))
    expect(await findings(a.node)).toEqual(['vm on a: differs'])
    await a.onDisk(`write -P ${PATTERN} 8M 2M`)
    expect(await findings(a.node)).toEqual([])
  })

  test('is found by its tables, and without a replica it is reported while the machine runs on', async () => {
    const { a } = await openMachine(0)
    const pid = await a.pid()
    const image = await readFile(a.disk)
    // The header says where the first table is, whose first entry says where the second is.
    await FILE_FAULTS.changed(a.disk, Number(image.readBigUInt64BE(40)) + 5)
    expect(await findings(a.node)).toEqual(['vm on a: bad'])
    await expect.poll(() => copyProblems(a.node), SOON).toEqual([expect.stringMatching(/the copy of vm is bad.* is corrupt/)])
    await a.expectRunning()
    expect(await a.pid()).toBe(pid)
  })
})
