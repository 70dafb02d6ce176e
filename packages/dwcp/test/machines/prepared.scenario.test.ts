// Moves that are prepared. Those whose nodes are killed are in packages/cli/test/machines/killed-standby.scenario.test.ts.
import { existsSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { HANG_MS } from '@dwcp/base'
import type { StateChunk } from '@dwcp/interface'
import { describe, expect, test } from 'vitest'
import { loadWorkload } from '../../src/entries/samples.ts'
import type { NodeOptions, StandbyStatus } from '../../src/index.ts'
import { FILE_FAULTS, findings, listCopies } from '../durable/file-faults.ts'
import { answer, durableOn, keeps, killHost, openTrio, SOON, whole } from './kept-sites.ts'
import { host, MEMORY_BYTES, moveChecked, openSite, qemuImg, type Site } from './tiny-machines.ts'

const PREPARE = { prepare: true } as const
const PATIENT = { downtimeMs: 10_000 }
const DEFINITION = { disks: [{ size: '64MiB' }], args: ['-trace', 'runstate_set'] }
const PATTERN = 0x5a

const standbyOn = ({ node }: Site): StandbyStatus | undefined => node.workloads('vm')[0]?.standby
const freeOn = ({ node }: Site): number => node.fleet.nodes(node.id)[0]?.free?.memoryBytes ?? 0
const keptDisk = ({ directory }: Site): string => join(`${directory}.kept`, 'disk-0.qcow2')
const expectGone = (site: Site): Promise<void> => expect.poll(() => existsSync(site.directory), SOON).toBe(false)

async function openPair(ofSource: Partial<NodeOptions> = {}, ofTarget: Partial<NodeOptions> = {}, isRestless = false) {
  const a = await openSite('a', { definition: DEFINITION, node: ofSource, isRestless })
  const b = await openSite('b', { definition: DEFINITION, node: { join: [a.node.address], ...ofTarget }, isRestless })
  await a.run()
  await a.onDisk('write -P 1 0 1M')
  return { a, b, prepare: () => a.node.migrate('vm', 'b', PREPARE) }
}

async function openDurable(takeOverMs = 20_000) {
  const trio = await openTrio({}, { verifyBytesPerSecond: 0 })
  const [owner] = trio.sites
  await owner.node.run({ machine: 'vm' }, { durable: { takeOverMs } })
  const replica = trio.named((await whole(owner))[0])
  const third = trio.sites.find((site) => site !== owner && site !== replica) as Site
  await owner.onDisk(`write -P ${PATTERN} 8M 2M`)
  await owner.onDisk('flush')
  await answer(owner)
  return { ...trio, owner, replica, third }
}

async function rot(site: Site): Promise<void> {
  const path = keptDisk(site)
  await FILE_FAULTS.changed(path, (await readFile(path)).indexOf(Buffer.alloc(4096, PATTERN)) + 70_000)
}

/** Counts the rounds that arrive on a site, and holds them back after `onRound`. */
function watchRounds(site: Site, onRound: () => unknown = () => undefined): { count: number } {
  const rounds = { count: 0 }
  async function* watched(chunks: AsyncIterable<StateChunk>) {
    for await (const chunk of chunks) {
      if (chunk.kind === 'round' && ++rounds.count) await onRound()
      yield chunk
    }
  }
  site.hooks.wrap = (own) => ({ import: (chunks) => own.import(watched(chunks)) })
  return rounds
}

describe.skipIf(host.problem !== undefined)('a prepared move', { timeout: 120_000 }, () => {
  test.for(['datacenter', 'internet'] as const)('is kept current, and its order only switches over: %s', async (mode) => {
    const { a, b, prepare } = await openPair({ mode }, { mode })
    let pid = 0
    const order = async (): Promise<void> => {
      expect(await prepare()).toMatchObject({ from: 'a', to: 'b', pausedMs: 0, standby: { state: 'ready' } })
      pid = await b.pid()
      await a.onDisk('write -P 2 4M 1M')
      const { wireBytes = 0 } = standbyOn(a) ?? {}
      await expect.poll(() => standbyOn(a)?.wireBytes, SOON).toBeGreaterThan(wireBytes)
    }
    const report = await moveChecked(a, b, { downtimeMs: 7_000 }, undefined, order)
    expect(report.budgetMs).toBe(7_000)
    expect(report.prepared?.rawBytes).toBeGreaterThan(MEMORY_BYTES / 4)
    expect([await b.pid(), standbyOn(a)]).toEqual([pid, undefined])
    await b.expectRunning()
  })

  test('shows with its cost, reserves its memory, and is no migration', async () => {
    const { a, b, prepare } = await openPair({}, { limits: { maxArrivals: 0 } })
    const before = freeOn(b)
    await prepare()
    await expect.poll(() => standbyOn(a)?.bytesPerSecond, SOON).toBeGreaterThan(0)
    expect(a.node.workloads()).toMatchObject([
      { status: 'running', state: 'running', standby: { to: 'b', memoryBytes: expect.any(Number) } },
    ])
    await expect.poll(() => b.node.fleet.workloads(), SOON).toMatchObject([{ node: 'a', status: 'running', standby: { state: 'ready' } }])
    expect([b.node.workloads(), b.node.fleet.off()]).toEqual([[], []])
    // An arrival that has only been admitted keeps its room for 5 s.
    await delay(5_500)
    expect(before - freeOn(b)).toBeGreaterThanOrEqual(16 << 20)
    await a.node.operations.call('undrain')
    await b.expectNothing()
    await expect.poll(() => freeOn(b), SOON).toBe(before)
  })

  test('never slows or stops a guest that writes without a rest, and takes the options of its order', async () => {
    const { a, b, prepare } = await openPair({}, {}, true)
    const rounds = watchRounds(b)
    await prepare()
    await expect.poll(() => rounds.count, SOON).toBeGreaterThan(5)
    expect((await readFile(join(a.directory, 'qemu.log'), 'utf8')).match(/new_state \d+ \(\S+\)/g)).toEqual([
      expect.stringContaining('running'),
    ])
    const impossible = a.node.migrate('vm', 'b', { downtimeMs: 1, maxRounds: 2 })
    await expect(impossible).rejects.toMatchObject({
      code: 'ERR_MIGRATION_NOT_CONVERGING',
      message: expect.stringContaining('after 2 rounds'),
    })
    await a.expectRunning()
    await prepare()
    await delay(2_500)
    const report = await a.node.migrate('vm', 'b', PATIENT)
    expect(report).toMatchObject({ prepared: expect.anything(), throttled: { stops: 0 } })
  })

  test('gives way to a snapshot, to orders, to a prefetch and to a monitor, and comes back after each', async () => {
    const { a, b, prepare } = await openPair()
    await prepare()
    const call = (name: string, args = {}) => a.node.operations.call(name, { workload: 'vm', ...args })
    const whilePaused = async (pause: () => Promise<unknown>, resume: () => Promise<unknown>): Promise<void> => {
      await pause()
      await expect.poll(() => [a.node.workloads()[0]?.status, standbyOn(a)?.state], SOON).toEqual(['paused', 'waiting'])
      await expect.poll(() => a.status(), SOON).toBe('paused')
      await resume()
    }
    const works = [
      () => call('snapshot.take', { name: 'one' }),
      () => call('grow-disk', { sizeBytes: 128 << 20 }),
      () =>
        whilePaused(
          () => call('pause'),
          () => call('resume'),
        ),
      () =>
        whilePaused(
          () => a.monitor('stop'),
          () => a.monitor('cont'),
        ),
      () => a.node.prefetch('vm', 'b'),
    ]
    for (const work of works) {
      const pid = await b.pid()
      await work()
      await expect.poll(async () => standbyOn(a)?.state === 'ready' && ![0, pid].includes(await b.pid()), SOON).toBe(true)
    }
    expect((await a.node.migrate('vm', 'b', PATIENT)).prepared).toBeDefined()
    expect(await qemuImg('info', '-U', b.disk)).toContain('128 MiB')
  })

  test('ends by itself unless it is renewed, and the move is then an ordinary one', async () => {
    const { a, b, prepare } = await openPair({ limits: { standbyMs: 3_000 } })
    const first = await prepare()
    const pid = await b.pid()
    await delay(500)
    expect((await prepare()).standby?.endsMs).toBeGreaterThan((first.standby?.endsMs ?? 0) + 400)
    expect(await b.pid()).toBe(pid)
    await b.expectNothing()
    expect(standbyOn(a)).toBeUndefined()
    expect((await moveChecked(a, b)).prepared).toBeUndefined()
  })

  test('ends when its rounds keep outlasting their rests', async () => {
    const { a, b, prepare } = await openPair()
    const rounds = watchRounds(b, () => delay(1_100))
    await prepare()
    await expect.poll(() => standbyOn(a), { ...SOON, timeout: 90_000 }).toBeUndefined()
    expect(rounds.count).toBeGreaterThanOrEqual(10)
    await Promise.all([a.expectRunning(), b.expectNothing()])
  })

  test.for([
    [{ standbySpareBytes: 2 ** 50 }, 'short of memory'],
    [{ maxStandbys: 0 }, 'keeps 0 standbys'],
  ] as const)('is refused by a target with the limits %o', async ([limits, why]) => {
    const { a, b, prepare } = await openPair({}, { limits })
    await expect(prepare()).rejects.toThrow(why)
    await Promise.all([a.expectRunning(), b.expectNothing()])
    await moveChecked(a, b)
  })

  test('whose standby has died unnoticed is made as an ordinary move', async () => {
    const { a, b, prepare } = await openPair()
    await prepare()
    process.kill(await b.pid(), 'SIGKILL')
    expect((await a.node.migrate('vm', 'b', PATIENT)).prepared).toBeUndefined()
    await b.expectRunning()
  })

  test('whose standby is frozen ends without an order', async () => {
    const { a, b, prepare } = await openPair()
    await prepare()
    process.kill(await b.pid(), 'SIGSTOP')
    await expect.poll(() => standbyOn(a), { timeout: 2 * HANG_MS }).toBeUndefined()
    await a.node.migrate('vm', 'b', PATIENT)
    await b.expectRunning()
  })

  test('is adopted while its first round is under way, and can be cancelled then', async () => {
    const { a, b, prepare } = await openPair()
    for (const isCancelled of [true, false]) {
      const released = Promise.withResolvers<void>()
      const abort = new AbortController()
      let moving: ReturnType<Site['node']['migrate']> | undefined
      const onProgress = () => void (moving ??= a.node.migrate('vm', 'b', { ...PATIENT, signal: abort.signal }))
      b.hooks.wrap = (own) => ({ sync: () => released.promise.then(() => own.sync?.()) })
      await expect(
        a.node.migrate('vm', 'b', { ...PREPARE, onProgress: ({ phase }) => void (phase === 'copying' && onProgress()) }),
      ).rejects.toThrow('has ended')
      if (isCancelled) abort.abort(new Error('no longer wanted'))
      released.resolve()
      if (isCancelled) await Promise.all([expect(moving).rejects.toThrow('no longer wanted'), b.expectNothing()])
      else expect((await moving)?.prepared).toBeDefined()
    }
    await expect(prepare()).rejects.toMatchObject({ code: 'ERR_CORE_UNKNOWN_WORKLOAD' })
  })

  test('ends with a preparation or a move elsewhere, and with its machine', async () => {
    const { a, b, prepare } = await openPair()
    const c = await openSite('c', { definition: DEFINITION, node: { join: [a.node.address] } })
    await prepare()
    // Any node takes the order.
    expect(await c.node.fleet.migrate('vm', 'c', PREPARE)).toMatchObject({ from: 'a', standby: { to: 'c' } })
    await b.expectNothing()
    expect((await moveChecked(a, b)).prepared).toBeUndefined()
    await c.expectNothing()
    await b.node.migrate('vm', 'c', PREPARE)
    await b.node.end('vm')
    await c.expectNothing()
  })

  test('is refused for a program, and for a machine that stands still or is off', async () => {
    const { a, prepare } = await openPair()
    await a.node.run(await loadWorkload('kv'), { id: 'store' })
    await expect(a.node.migrate('store', 'b', PREPARE)).rejects.toThrow('it is no running virtual machine')
    await expect(a.node.migrate('vm', 'b', { ...PREPARE, ...PATIENT })).rejects.toThrow('stops nothing')
    await prepare()
    await a.monitor('stop')
    await expect.poll(() => standbyOn(a)?.state, SOON).toBe('waiting')
    await expect(prepare()).rejects.toMatchObject({ code: 'ERR_MACHINE_STATE', message: expect.stringContaining('paused') })
    await a.node.stop('vm', { timeoutMs: 0 })
    await expect(prepare()).rejects.toThrow('since it is off')
  })

  test('needs the right to send, and ends when its target is drained', async () => {
    const { a, b, prepare } = await openPair()
    const closed = await openSite('c', { definition: DEFINITION, node: { rights: { send: 'nobody' } } })
    await expect(a.node.migrate('vm', closed.node.address, PREPARE)).rejects.toThrow('takes no workloads')
    await prepare()
    expect(await b.node.drain()).toMatchObject({ moved: [], stayed: [] })
    await b.expectNothing()
    await expect(prepare()).rejects.toThrow('it is draining')
    await expect(a.node.migrate('vm', 'b', PATIENT)).rejects.toThrow('it is draining')
  })
})

describe.skipIf(host.problem !== undefined)('a prepared move of a durable machine', { timeout: 300_000 }, () => {
  test('runs on the disks of its replica, which are verified beside it', async () => {
    const { owner, replica } = await openDurable()
    await owner.node.migrate('vm', replica.node.id, PREPARE)
    const pid = await replica.pid()
    await owner.onDisk('write -P 7 0 1M')
    await answer(owner)
    expect(await findings(owner.node)).toEqual([])
    const report = await owner.node.migrate('vm', replica.node.id, PATIENT)
    expect([report.prepared !== undefined, await replica.pid()]).toEqual([true, pid])
    expect(await whole(replica)).toEqual(['a'])
    expect(await findings(owner.node)).toEqual([])
  })

  test('obeys the rules of either node at the preparation, at the order and in between', async () => {
    const { owner, third } = await openDurable()
    let strict: Site | undefined
    for (const site of [owner, third])
      site.node.obey({
        refresh: async () => undefined,
        tenant: () => undefined,
        limitsOf: () => undefined,
        withinQuota: (_put, write) => write(),
        whyNotOn: (_workload, to) => (site === strict && to === third.node.id ? 'it is abroad' : undefined),
      })
    const prepare = () => owner.node.migrate('vm', third.node.id, PREPARE)
    for (const site of [owner, third]) {
      strict = undefined
      await prepare()
      strict = site
      await expect(owner.node.migrate('vm', third.node.id, PATIENT)).rejects.toThrow('it is abroad')
      await expect.poll(() => standbyOn(owner), SOON).toBeUndefined()
      await expect(prepare()).rejects.toThrow('it is abroad')
      await Promise.all([owner.expectRunning(), expectGone(third)])
    }
  })

  test('is never run by a failover', async () => {
    const { owner, replica } = await openDurable(2_000)
    await owner.node.migrate('vm', replica.node.id, PREPARE)
    const pid = await replica.pid()
    await killHost(owner)
    await whole(replica)
    expect([existsSync(`/proc/${pid}`), await replica.status()]).toEqual([false, 'running'])
    expect(await qemuImg('compare', '-U', owner.disk, replica.disk)).toContain('identical')
  })

  test('is dropped by a replica whose owner is cut off, which then boots the machine', async () => {
    const { owner, replica, setCut } = await openDurable(2_000)
    await owner.node.migrate('vm', replica.node.id, PREPARE)
    const pid = await replica.pid()
    setCut(owner, true)
    await whole(replica)
    expect(existsSync(`/proc/${pid}`)).toBe(false)
    setCut(owner, false)
    await expect.poll(() => standbyOn(owner), SOON).toBeUndefined()
    await replica.expectRunning()
  })

  test('ends with a replica that is found bad, which stays marked so', async () => {
    const { owner, replica } = await openDurable()
    expect(await findings(owner.node)).toEqual([])
    await owner.node.migrate('vm', replica.node.id, PREPARE)
    await rot(replica)
    expect(await findings(owner.node)).toContain(`vm on ${replica.node.id}: bad`)
    await expect.poll(() => standbyOn(owner), SOON).toBeUndefined()
    await expectGone(replica)
    await whole(owner)
    await expect.poll(() => findings(owner.node), { ...SOON, interval: 500 }).toEqual([])
  })

  test('does not keep its target from becoming a replica', async () => {
    const { owner, replica, third } = await openDurable()
    await owner.node.migrate('vm', third.node.id, PREPARE)
    await replica.node.close()
    await expect.poll(() => durableOn(owner)?.keepers, SOON).toEqual(['a', third.node.id])
    expect(keeps(third)).toBe(true)
  })

  test('of a drain goes to the prepared target, and reads the disks before its order only', async () => {
    const { owner, replica } = await openDurable()
    const verifiedMs = async () => (await listCopies(replica.node)).copies.find(({ node }) => node === replica.node.id)?.verifiedMs
    let atSwitchMs: number | undefined
    replica.hooks.wrap = (own) => ({
      async import(chunks) {
        const digest = await own.import(chunks)
        atSwitchMs = await verifiedMs()
        return digest
      },
    })
    expect(await verifiedMs()).toBeUndefined()
    const prepared = await owner.node.drain(PREPARE)
    expect(prepared).toMatchObject({ moved: [], prepared: [{ workload: 'vm', standby: { to: replica.node.id } }], unprepared: [] })
    expect(owner.node.fleet.nodes('a')).toMatchObject([{ isDraining: false }])
    const pid = await replica.pid()
    const preparedMs = await verifiedMs()
    expect(await owner.node.drain()).toMatchObject({ moved: [{ to: replica.node.id }], stayed: [] })
    expect([await replica.pid(), atSwitchMs]).toEqual([pid, preparedMs ?? 'a time'])
  })

  test.for(['old', 'fresh'])(
    'of a drain whose replica then rots in %s data comes back, and is not called moved while it is here',
    async (age) => {
      const { named, owner, replica } = await openDurable()
      await owner.node.drain(PREPARE)
      if (age === 'fresh')
        await owner
          .onDisk(`write -P ${PATTERN} 8M 2M`)
          .then(() => answer(owner))
          .then(() => delay(2000))
      const before = join(owner.definitions, 'before.raw')
      await qemuImg('convert', '-U', '-O', 'raw', owner.disk, before)
      await rot(replica)
      const { moved, stayed } = await owner.node.drain()
      const runsOn = owner.node.ownership.known('vm')?.owner
      expect([moved.map(({ to }) => to), stayed.length]).toEqual(runsOn === owner.node.id ? [[], 1] : [[runsOn], 0])
      expect(await qemuImg('compare', '-U', before, named(runsOn).disk)).toContain('identical')
    },
  )

  test('compares the copies first, also if its target is a replica', async () => {
    const { owner, replica } = await openDurable()
    await owner.node.migrate('vm', replica.node.id, PREPARE)
    expect((await listCopies(owner.node)).copies).toMatchObject([{ verifiedMs: expect.any(Number) }, { verifiedMs: expect.any(Number) }])
  })

  test.for(['drain', 'migrate'] as const)('by %s does not let a drain run the guest on a rotten replica', async (by) => {
    const { named, owner, replica } = await openDurable()
    expect(await findings(owner.node)).toEqual([])
    await rot(replica)
    await (by === 'drain' ? owner.node.drain(PREPARE) : owner.node.migrate('vm', replica.node.id, PREPARE))
    const before = join(owner.definitions, 'before.raw')
    await qemuImg('convert', '-U', '-O', 'raw', owner.disk, before)
    // A drain gives up if the replica is not replaced within a few seconds.
    const drain = () => owner.node.drain().then(({ stayed }) => stayed)
    await expect.poll(drain, { timeout: 120_000 }).toEqual([])
    expect(await qemuImg('compare', '-U', before, named(owner.node.ownership.known('vm')?.owner).disk)).toContain('identical')
  })

  test('or a prefetch to a replica stores no second copy of the disks', async () => {
    const { owner, replica } = await openDurable()
    const { rawBytes } = await owner.node.prefetch('vm', replica.node.id)
    expect(rawBytes).toBeLessThan(MEMORY_BYTES + (1 << 20))
    await expectGone(replica)
    await owner.onDisk('write -P 7 0 1M')
    await answer(owner)
    expect(await findings(owner.node)).toEqual([])
    expect((await moveChecked(owner, replica)).reusedBytes?.disksFromReplica).toBeGreaterThan(0)
  })
})

test.skipIf(host.problem !== undefined)(
  'a drain is prepared as far as the targets have room, and takes a target that its standby has filled',
  { timeout: 120_000 },
  async () => {
    const definition = { args: [] }
    const a = await openSite('a', { definition })
    const b = await openSite('b', { definition, node: { join: [a.node.address], capacity: { memoryBytes: 24 << 20 } } })
    await writeFile(
      join(a.definitions, 'two.json'),
      JSON.stringify({ memory: '32776KiB', accelerator: 'tcg', args: ['-nodefaults', '-bios', 'rom'] }),
    )
    await a.run()
    await a.node.run({ machine: 'two' })
    try {
      const { prepared, unprepared } = await a.node.drain(PREPARE)
      expect({ prepared, unprepared }).toMatchObject({
        prepared: [{ workload: 'vm', standby: { to: 'b' } }],
        unprepared: [{ workload: 'two', reason: expect.stringContaining('MiB of memory needed') }],
      })
      const pid = await b.pid()
      await expect.poll(() => a.node.fleet.nodes('b')[0]?.free?.memoryBytes, SOON).toBeLessThan(16 << 20)
      expect(await a.node.drain()).toMatchObject({ moved: [{ workload: 'vm', to: 'b' }], stayed: [{ workload: 'two' }] })
      expect(await b.pid()).toBe(pid)
    } finally {
      await a.node.end('two')
    }
  },
)
