// The rules of replication, one by one. All times are virtual, and each answer is judged as in any other run.
import { describe, expect, test, vi } from 'vitest'
import { storedCount } from '../../src/fleet/machine-driver.ts'
import { IS_WHOLE } from '../../src/index.ts'
import { RUN_MS } from './products.ts'
import { type Name, type Trio, withTrio } from './trio.ts'

vi.setConfig({ testTimeout: RUN_MS })
const MACHINE = { kind: 'machine' } as const
const ALL_THREE = { replicas: 2, durable: { whenFewer: 'wait' } } as const

const hasCopy = (trio: Trio, name: Name): boolean => storedCount(trio[name].host.disk, 'w') > 0

/** Switches hosts off, and lets the copy of the first one go back by some answers. */
async function goBack(trio: Trio, old: Name, ...others: Name[]): Promise<void> {
  const restore = trio[old].snapshotCopies()
  await trio.pass(1000)
  trio.fault('power cut', old, ...others)
  restore()
}

describe('no answer is lost', () => {
  test('without a majority the owner answers only while it reaches its keeper', () =>
    withTrio(MACHINE, async (trio) => {
      trio.fault('cut group', 'ab', 'ac', 'bc', 'ba')
      trio.fault('cut replication', 'ab')
      await trio.isSilent(5000)
      expect(trio.view?.reason).toContain('group')
      trio.end('cut replication')
      await trio.answers(2000)
      expect(trio.view?.reason).toBeUndefined()
    }))

  test("with whenFewer 'wait', answers wait until there are enough copies again", () =>
    withTrio({ ...MACHINE, ...ALL_THREE }, async (trio) => {
      trio.fault('kill', 'c')
      await trio.isSilent(4000)
      expect(trio.view?.durable).toMatchObject({ keepers: [trio.a.name, trio.b.name], wanted: 3 })
      expect(trio.view?.reason).toContain('short of copies')
      trio.end()
      await trio.answers(5000)
    }))

  test('a run finds an owner that drops a keeper before the commit', async () => {
    const run = withTrio(MACHINE, async (trio) => {
      trio.ownership('a').keep = async (grant) => grant
      trio.fault('cut replication', 'ab')
      await trio.pass(3000)
    })
    await expect(run).rejects.toThrow('may take w over, and lacks an answer')
  })

  test('a keeper acknowledges nothing while the outcome of its order is unknown', () =>
    withTrio({ ...MACHINE, ...ALL_THREE }, async (trio) => {
      const succeed = vi.spyOn(trio.ownership('b'), 'succeed').mockImplementation(async () => {
        trio.end()
        trio.fault('cut group', 'ba', 'bc')
        throw new Error('the outcome is unknown')
      })
      trio.fault('cut replication', 'ab')
      await trio.isSilent(9000)
      expect(succeed).toHaveBeenCalled()
      trio.end()
      await trio.answers(6000)
    }))

  test('a keeper that hears of a new owner while it syncs a write of the former one does not acknowledge it', () =>
    withTrio({ ...MACHINE, replicas: 2, durable: { whenFewer: 'wait', takeOverMs: 6000 } }, async (trio) => {
      const { disk } = trio.c.host
      const sync = disk.sync.bind(disk)
      const held: (() => void)[] = []
      const isCopy = (inode: unknown): boolean => [...disk.walk('/')].some(([path, one]) => one === inode && path.endsWith('/w.new'))
      disk.sync = (inode, done) => (isCopy(inode) ? void held.push(() => sync(inode, done)) : sync(inode, done))
      await trio.pass(500)
      expect(held).toHaveLength(1)
      // The clients have turned to other nodes by then, so this asks what the owner would answer.
      const { handle } = trio.a.hypervisor.guests.get('w') ?? {}
      const before = handle?.position ?? expect.unreachable()
      trio.fault('cut group', 'ba', 'ca', 'ab', 'ac')
      trio.fault('cut replication', 'bc')
      void trio.b.call(() => trio.ownership('b').succeed('w', 1))
      await trio.until(5000, () => trio.keepers('c').startsWith('b'))
      disk.sync = sync
      held[0]?.()
      await trio.pass(300)
      expect(handle?.position).toEqual(before)
    }))

  test.each<[string, Name, Name]>([
    ['the owner', 'a', 'b'],
    ['a keeper', 'b', 'a'],
  ])('%s that comes back with an old copy says that it waits for the other one, and leaves the workload to it', (_, old, whole) =>
    withTrio({}, async (trio) => {
      await goBack(trio, old, whole, 'c')
      for (const name of [old, 'c'] as const) trio.end('power cut', name)
      await trio.until(20_000, () => trio.viewOn(old)?.durable?.waitsForKeeper)
      const refusal = new RegExp(`^ERR_CORE_STORED_WORKLOAD: .*a newer copy may be on ${trio[whole].name}`)
      await trio.until(25_000, () => trio.run.callers.some(({ lastError }) => refusal.test(lastError)))
      trio.end()
      await trio.answers(8000)
      expect([trio.keepers('c')[0], trio.viewOn(old)?.durable?.waitsForKeeper]).toEqual([whole, undefined])
    }),
  )

  test('a keeper that was dropped just before the power cut has the newest copy, which wins', () =>
    withTrio(MACHINE, async (trio) => {
      const restore = trio.a.snapshotCopies()
      await trio.pass(1000)
      trio.workload.isServing = false
      await trio.pass(100)
      trio.fault('cut replication', 'ac')
      trio.fault('kill', 'b')
      await trio.until(1500, () => trio.keepers('c') === 'a')
      trio.fault('power cut', 'a')
      restore()
      trio.end()
      await trio.until(8000, () => trio.view)
      trio.workload.isServing = true
      await trio.answers(6000)
      expect(trio.keepers('c')[0]).toBe('b')
    }))

  test('a keeper that has come back with an old copy does not trust it before it has caught up', () =>
    withTrio({ ...MACHINE, ...ALL_THREE }, async (trio) => {
      await goBack(trio, 'b')
      Object.assign(trio.b.host.disk, { failingFiles: /machines/, failingSyncs: Number.POSITIVE_INFINITY })
      trio.end()
      await trio.pass(4000)
      trio.fault('power cut', 'a')
      await trio.pass(100)
      trio.b.host.disk.failingSyncs = 0
      await trio.until(8000, () => trio.view)
      expect(trio.keepers('c')[0]).toBe('c')
    }))

  test('a copy that is newer than the record of the group is not deleted', () =>
    withTrio({ ...MACHINE, pauseMs: 3000 }, async (trio) => {
      const state = { ...trio.a.hypervisor.guests.get('w')?.state, term: 5 }
      trio.fault('kill', 'c')
      trio.c.put('machines/w', Buffer.from(`\xe1${JSON.stringify(state)}`, 'latin1'))
      trio.end()
      await trio.pass(15_000)
      expect(hasCopy(trio, 'c')).toBe(true)
    }))
})

describe.runIf(IS_WHOLE)('the workload goes on', () => {
  test.each([
    ['kill', 2500],
    ['freeze', 4000],
    ['isolate', 4000],
    ['full disk', 8000],
    ['failed sync', 2500],
    ['shut down', 1500],
  ])('the keeper takes over after the fault "%s" of the owner within %i ms, and finds a keeper of its own', (fault, withinMs) =>
    withTrio({ requestBytes: 10_000 }, async (trio) => {
      trio.fault(fault, 'a')
      if (fault === 'failed sync') Object.assign(trio.a.host.disk, { failingFiles: /durable/, failingSyncs: 1000 })
      await trio.until(withinMs, () => /^[bc]/.test(trio.keepers('b')))
      await trio.until(2000, () => /^[bc][abc]$/.test(trio.keepers('b')))
      await trio.answers(4000)
    }),
  )

  test('a silent keeper is replaced, and deletes its copy', () =>
    withTrio(MACHINE, async (trio) => {
      trio.fault('cut replication', 'ab')
      await trio.answers(2000)
      await trio.until(12_000, () => !hasCopy(trio, 'b'))
      expect([trio.view?.epoch, trio.keepers('a')]).toEqual([1, 'ac'])
    }))

  test('an owner resumes a workload that was freed and has not moved', () =>
    withTrio(MACHINE, async (trio) => {
      await trio.a.call(async () => trio.a.hypervisor.guests.get('w')?.handle?.release())
      await trio.answers(2000)
      expect([trio.view?.epoch, trio.keepers('a')]).toEqual([2, 'ab'])
    }))

  test('a draining node gives up its copy, and an end deletes all copies', () =>
    withTrio(MACHINE, async (trio) => {
      await trio.run.fleet.must(trio.b, 'drain')
      expect(trio.keepers('b')).toBe('ac')
      await trio.run.fleet.must(trio.a, 'end w --yes')
      await trio.until(1000, () => !hasCopy(trio, 'b') && !hasCopy(trio, 'c'))
    }))

  test('the node with the newest of old copies keeps the workload, and goes on when it is revived', () =>
    withTrio({ replicas: 2 }, async (trio) => {
      const oldest = trio.a.snapshotCopies()
      await trio.pass(1000)
      trio.workload.ledger.allowLoss(trio.workload.ledger.acknowledged)
      const older = trio.c.snapshotCopies()
      await goBack(trio, 'b', 'a', 'c')
      for (const restore of [oldest, older]) restore()
      trio.end()
      await trio.isSilent(15_000)
      const [owner] = trio.keepers('a')
      expect(owner).not.toBe('a')
      expect(await trio.pass(130_000, () => trio.keepers('a')[0] !== owner)).toBe(false)
      await trio.run.fleet.must(trio.a, 'revive w')
      await trio.answers(3000)
    }))

  test('a restarted owner goes on without its keeper once that is buried', () =>
    withTrio(MACHINE, async (trio) => {
      trio.fault('power cut', 'a', 'b')
      trio.end('power cut', 'a')
      await trio.until(20_000, () => trio.viewOn('a')?.durable?.waitsForKeeper)
      await trio.c.call(() => Object(trio.ownership('c')).declareNodeDead(trio.b.name))
      await trio.until(1000, () => trio.view)
      await trio.answers(5000)
    }))

  test('a restarted owner does not wait for a dead keeper if another one has been up all the time', () =>
    withTrio(ALL_THREE, async (trio) => {
      // This keeps "b" from taking over first.
      trio.ownership('b').succeed = () => Promise.reject(new Error('too late'))
      trio.fault('kill', 'a', 'c')
      trio.end('kill', 'a')
      await trio.until(8000, () => trio.viewOn('a')?.durable?.condition === 'held up')
    }))

  test.each<[Name, string]>([
    ['a', 'bc'],
    ['b', 'ac'],
  ])('the workload leaves %s when that is removed from the group', (removed, keepers) =>
    withTrio({}, async (trio) => {
      await trio.run.fleet.must(trio.c, `cluster remove ${trio[removed].name} --force`)
      await trio.until(5000, () => trio.keepers('c') === keepers)
      await trio.answers(4000)
    }),
  )

  test('an owner that waits for the group and cannot reach it leaves the workload to its keeper', () =>
    withTrio(MACHINE, async (trio) => {
      trio.fault('cut group', 'ab', 'ac')
      await trio.pass(5000)
      expect(trio.keepers('b')).toBe('ab')
      const durableStats = (): object => ({ state: 'running', isStoppedForMove: true })
      Object.assign(trio.a.hypervisor.guests.get('w')?.handle ?? {}, { durableStats })
      await trio.until(3500, () => trio.keepers('b')[0] === 'b')
    }))

  test.each(['is killed', 'closes'])('a machine whose node %s is taken over only after the full silence', (how) =>
    withTrio({ ...MACHINE, durable: { takeOverMs: 6000 } }, async (trio) => {
      const leave = async (): Promise<void> => {
        if (how === 'closes') await trio.a.call((node) => Object(node).close()).catch(() => undefined)
        trio.fault('kill', 'a')
      }
      await leave()
      await trio.pass(2000)
      trio.end()
      await trio.answers(5000)
      await leave()
      await trio.pass(5000)
      expect(trio.keepers('b')[0]).toBe('a')
      await trio.until(3000, () => trio.keepers('b')[0] === 'b')
      trio.end()
      await trio.until(5000, () => trio.a.hypervisor.guests.size === 0)
      await trio.answers(3000)
    }),
  )

  test('a guest that has run all the time goes on without asking its dead keeper for a newer copy', () =>
    withTrio(MACHINE, async (trio) => {
      trio.fault('kill', 'a')
      trio.fault('power cut', 'b')
      trio.end('kill')
      await trio.answers(8000)
      expect(trio.keepers('c')[0]).toBe('a')
    }))
})

describe('a node in another zone', () => {
  function moveToZone(trio: Trio): Promise<void> {
    trio.c.flags += ' --labels zone=other'
    return trio.c.stop('SIGKILL')()
  }

  test('gets a copy once it can take it, and the former keeper stays until then', () =>
    withTrio({ ...MACHINE, pauseMs: 1000 }, async (trio) => {
      trio.fault('cut replication', 'ac')
      await moveToZone(trio)
      expect(await trio.pass(13_000, () => trio.keepers('a') !== 'ab')).toBe(false)
      await trio.answers(2100)
      trio.end()
      await trio.until(15_000, () => trio.keepers('a') !== 'ab')
      expect(trio.keepers('a')).toBe('ac')
    }))

  test.runIf(IS_WHOLE)('is ruled out when it has failed three times', () =>
    withTrio({ ...MACHINE, pauseMs: 3000 }, async (trio) => {
      trio.fault('cut replication', 'ac')
      await moveToZone(trio)
      await trio.pass(45_000)
      trio.end()
      expect(await trio.pass(25_000, () => hasCopy(trio, 'c'))).toBe(false)
    }),
  )

  test.runIf(IS_WHOLE).each(Array.from({ length: 30 }, (_, index) => index + 1))(
    'costs no answer if a node dies meanwhile, seed %i',
    (seed) => {
      const script = async (trio: Trio): Promise<void> => {
        const { random } = trio.run.fleet
        await moveToZone(trio)
        trio.a.messageFaults.add(() => [100 * random.unit()])
        await trio.until(30_000, () => hasCopy(trio, 'c'))
        await trio.pass(600 * random.unit())
        trio.fault('power cut', 'abc'.charAt(seed % 3))
        await trio.answers(20_000)
        trio.end()
        await trio.until(40_000, () => /^(c.|.c)$/.test(trio.keepers('c')))
        await trio.answers(10_000)
      }
      return withTrio({ ...MACHINE, pauseMs: 500 }, script, seed)
    },
  )
})

test('a candidate that is always late gets more time at each attempt, and becomes a replica', () =>
  withTrio(MACHINE, async (trio) => {
    trio.c.messageFaults.add((to, protocol) => (to === trio.a.name && protocol === 'replication' ? [1500] : undefined))
    trio.fault('kill', 'b')
    await trio.until(15_000, () => trio.keepers('a') === 'ac')
  }))
