// All times here are simulated.
import { Deferred } from '@dwcp/base'
import type { Grant } from '@dwcp/interface'
import { shareOf } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { KeeperLab, NAMES, type Name } from './keeper-lab.ts'
import type { Copy } from './memory-workload.ts'

const keepersOf = (lab: KeeperLab) => lab.grant?.keepers?.join('')
const cut = (lab: KeeperLab, ...links: string[]): void => {
  for (const link of links) lab.cuts.add(link)
}

test.each<[string, number, (lab: KeeperLab) => unknown]>([
  ['is killed', 2500, (lab) => lab.kill('a')],
  ['is stopped', 4000, (lab) => lab.stop('a', 5000)],
  ['is cut off', 4000, (lab) => cut(lab, 'ab', 'ba', 'ac', 'ca')],
  ['has a full disk', 3000, (lab) => (lab.stores.a.isFull = true)],
  ['has a failed disk', 600, (lab) => lab.unload('a', 'failed')],
  ['says good-bye', 300, (lab) => lab.processes.get('a')?.keepers?.close()],
])('the keeper answers when the owner %s, and finds a keeper of its own', async (_, withinMs, fault) => {
  const lab = await new KeeperLab(1).open()
  await fault(lab)
  await lab.answers(withinMs)
  await lab.until(2000, () => /^b[ac]$/.test(keepersOf(lab) ?? ''))
})

test('a silent keeper is replaced, and deletes its copy when it is back', async () => {
  const lab = await new KeeperLab(2).open()
  cut(lab, 'ab keepers')
  await lab.answers(1600)
  await lab.until(12_000, () => lab.stores.b.copy === undefined)
  expect(lab.grant).toMatchObject({ epoch: 1, keepers: ['a', 'c'] })
})

test('an owner resumes a workload that was freed and has not moved', async () => {
  const lab = await new KeeperLab(8).open()
  lab.unload('a', 'moved')
  await lab.answers(1000)
  expect(lab.grant).toMatchObject({ epoch: 2, keepers: ['a', 'b'] })
})

test('without a majority the owner answers whenever it reaches its keeper', async () => {
  const lab = await new KeeperLab(3).open()
  cut(lab, 'ab group', 'ac group', 'bc group', 'ba group', 'ab keepers')
  await expect(lab.answers(5000)).rejects.toThrow('not within')
  expect(lab.processes.get('a')?.keepers?.status('w')?.waitsFor).toBe('group')
  lab.cuts.delete('ab keepers')
  await lab.answers(2000)
  expect(lab.processes.get('a')?.keepers?.status('w')?.waitsFor).toBeUndefined()
})

test("with whenFewer 'wait', answers wait until there are enough copies again", async () => {
  const lab = await new KeeperLab(4).open({ replicas: 2, whenFewer: 'wait' })
  lab.kill('c')
  await expect(lab.answers(4000)).rejects.toThrow('not within')
  expect(lab.processes.get('a')?.keepers?.status('w')).toMatchObject({ keepers: ['a', 'b'], wanted: 3, waitsFor: 'copies' })
  lab.start('c')
  await lab.answers(5000)
})

test.each([1, 2])('a draining node gives up its copy (%i replicas), and an end deletes all copies', async (replicas) => {
  const lab = await new KeeperLab(5).open({ replicas })
  let atDrained: string | undefined
  void lab.processes
    .get('b')
    ?.keepers?.drain()
    .then(() => (atDrained = keepersOf(lab)))
  await lab.until(2000, () => atDrained)
  expect(atDrained).toBe('ac')
  lab.unload('a', 'closed')
  await lab.pass(4000)
  expect(lab.grant?.epoch).toBe(1)
  void lab.processes.get('a')?.ownership?.end(lab.grant as Grant, 'done')
  await lab.until(1000, () => NAMES.every((name) => lab.stores[name].copy === undefined))
})

test('the lab finds an owner that drops a keeper before the commit', async () => {
  const lab = await new KeeperLab(6).open()
  Object.assign(lab.processes.get('a')?.ownership ?? {}, { keep: async (grant: Grant) => grant })
  cut(lab, 'ab')
  await expect(lab.pass(3000)).rejects.toThrow('broken')
})

test('a keeper acknowledges nothing while the outcome of its order is unknown', async () => {
  const lab = await new KeeperLab(7).open({ replicas: 2, whenFewer: 'wait' })
  const succeed = async (): Promise<never> => {
    lab.cuts.clear()
    cut(lab, 'ba group', 'bc group')
    throw new Error('the outcome is unknown')
  }
  Object.assign(lab.processes.get('b')?.ownership ?? {}, { succeed })
  cut(lab, 'ab keepers')
  await expect(lab.answers(9000)).rejects.toThrow('not within')
  lab.cuts.clear()
  await lab.answers(6000)
})

test('a keeper that hears of a new owner while it syncs a write of the former one does not acknowledge it', async () => {
  const lab = await new KeeperLab(19).open({ replicas: 2, whenFewer: 'wait', takeOverMs: 6000 })
  const synced = new Deferred()
  lab.stores.c.sync = () => synced.promise
  await lab.pass(300)
  const before = lab.processes.get('a')?.workload?.safe.length
  cut(lab, 'ba group', 'ca group', 'bc keepers')
  void lab.processes.get('b')?.ownership?.succeed('w', 1)
  await lab.until(5000, () => lab.processes.get('c')?.ownership?.known('w')?.owner === 'b')
  synced.resolve()
  await lab.pass(100)
  expect(lab.processes.get('a')?.workload?.safe.length).toBe(before)
})

/** Kills all nodes, and lets the copy of one go back by some answers. */
async function powerCut(lab: KeeperLab, wentBack: Name): Promise<void> {
  await lab.pass(1000)
  for (const name of NAMES) lab.kill(name)
  lab.goBack(wentBack, 5)
}

test.each<[string, Name, Name]>([
  ['the owner', 'a', 'b'],
  ['a keeper', 'b', 'a'],
])('%s that comes back with an old copy says that it waits for the other one, and leaves the workload to it', async (_, old, whole) => {
  const lab = await new KeeperLab(9).open()
  await powerCut(lab, old)
  lab.start(old)
  lab.start('c')
  await lab.until(20_000, () => lab.waiting)
  expect(lab.waiting).toContain(`a newer copy may be on ${whole}`)
  lab.start(whole)
  await lab.answers(4000)
  expect([lab.grant?.owner, lab.waiting]).toEqual([whole, undefined])
})

test('the node with the newest of old copies keeps the workload, and goes on as soon as it may', async () => {
  const lab = await new KeeperLab(20).open({ replicas: 2 })
  await powerCut(lab, 'a')
  lab.areCopiesOld = true
  for (const name of NAMES) lab.start(name)
  await lab.pass(10_000)
  const { owner } = lab.grant as Grant
  await lab.pass(130_000, () => lab.grant?.owner !== owner)
  expect([owner === 'a', lab.grant?.owner]).toEqual([false, owner])
  lab.areCopiesOld = false
  void lab.processes.get(owner as Name)?.keepers?.retry('w')
  await lab.answers(3000)
})

test('a keeper that was dropped just before the power cut has the newest copy, which wins', async () => {
  const lab = await new KeeperLab(15).open()
  await lab.pass(1000)
  lab.stores.c.isFull = true
  lab.stores.a.isFull = true
  lab.kill('b')
  await lab.until(1500, () => keepersOf(lab) === 'a')
  lab.goBack('a', 5)
  lab.stores.a.isFull = false
  lab.start('a')
  lab.start('b')
  await lab.answers(6000)
  expect(lab.grant?.owner).toBe('b')
})

test('a restarted owner goes on without its keeper once that is buried', async () => {
  const lab = await new KeeperLab(10).open()
  await powerCut(lab, 'b')
  lab.start('a')
  lab.start('c')
  await lab.until(20_000, () => lab.waiting)
  void lab.processes.get('c')?.ownership?.declareNodeDead('b')
  await lab.answers(1000)
})

test('a restarted owner does not wait for a dead keeper if another one has been up all the time', async () => {
  const lab = await new KeeperLab(11).open({ replicas: 2, whenFewer: 'wait' })
  // This keeps "b" from taking over first.
  Object.assign(lab.processes.get('b')?.ownership ?? {}, { succeed: () => Promise.reject(new Error('too late')) })
  lab.kill('a')
  lab.kill('c')
  lab.start('a')
  await lab.until(8000, () => lab.processes.get('a')?.workload)
})

test('a keeper that has come back with an old copy does not trust it before it has caught up', async () => {
  const lab = await new KeeperLab(12).open({ replicas: 2, whenFewer: 'wait' })
  await lab.pass(1000)
  lab.goBack('b', 5)
  lab.stores.b.isSlow = true
  lab.start('b')
  await lab.pass(4000)
  lab.kill('a')
  lab.stores.b.isSlow = false
  await lab.until(5000, () => lab.processes.get('c')?.workload)
})

test.each<[Name, string]>([
  ['a', 'bc'],
  ['b', 'ac'],
])('the workload leaves %s when that is removed from the group', async (removed, keepers) => {
  const lab = await new KeeperLab(13).open()
  lab.members.delete(removed)
  await lab.until(5000, () => keepersOf(lab) === keepers)
  await lab.answers(1000)
})

test('an owner that waits for the group and cannot reach it leaves the workload to its keeper', async () => {
  const lab = await new KeeperLab(14).open()
  cut(lab, 'ab group', 'ac group')
  await lab.pass(5000)
  expect(lab.grant?.owner).toBe('a')
  Object.assign(lab.processes.get('a')?.workload ?? {}, { durableStats: () => ({ state: 'running', isStoppedForMove: true }) })
  await lab.until(3500, () => lab.grant?.owner === 'b')
})

test.each<[string, (lab: KeeperLab) => unknown]>([
  ['is killed', (lab) => lab.kill('a')],
  [
    'closes',
    (lab) =>
      lab.processes
        .get('a')
        ?.keepers?.close()
        .then(() => lab.kill('a')),
  ],
])('a machine whose node %s is taken over only after the full silence, and stays if the node is back before', async (_, fault) => {
  const lab = await new KeeperLab(16, 'machine').open({ takeOverMs: 6000 })
  await fault(lab)
  await lab.pass(2000)
  lab.start('a')
  await lab.answers(3500)
  expect(lab.grant?.owner).toBe('a')
  await fault(lab)
  await lab.pass(5500)
  expect(lab.grant?.owner).toBe('a')
  await lab.until(3000, () => lab.grant?.owner === 'b')
  lab.start('a')
  await lab.until(5000, () => !lab.stores.a.isRunning)
  await lab.answers(3000)
})

test('a guest that has run all the time goes on without asking its dead keeper for a newer copy', async () => {
  const lab = await new KeeperLab(17, 'machine').open()
  lab.kill('a')
  lab.killHost('b')
  lab.start('a')
  await lab.answers(8000)
  expect([lab.grant?.owner, lab.waiting]).toEqual(['a', undefined])
})

test('a copy that is newer than the record of the group is not deleted', async () => {
  const lab = await new KeeperLab(18).open()
  lab.stores.c.copy = { settings: (lab.stores.a.copy as Copy).settings, terms: [1, 5] }
  await lab.pass(15_000)
  expect(lab.stores.c.copy?.terms).toEqual([1, 5])
})

const SEEDS = Array.from({ length: 200 }, (_, index) => index + 1)
const STORMS = (['program', 'machine', 'sleeper in a large group'] as const).flatMap((kind) =>
  shareOf(`keeper storms of a ${kind}`, SEEDS, 2).map((seed): [typeof kind, number] => [kind, seed]),
)

test.each(STORMS)('no answer of a %s is lost or contradicted in storm %i, and it goes on', async (kind, seed) => {
  const lab = new KeeperLab(seed, kind === 'machine' ? kind : 'program')
  lab.pacesHealing = kind === 'sleeper in a large group'
  const pick = <Item>(items: readonly Item[]): Item => items[Math.floor(lab.random() * items.length)] as Item
  const replicas = pick([1, 1, 2])
  await lab.open({ replicas, whenFewer: pick(['go on', 'go on', 'wait'] as const), takeOverMs: pick([600, 1000, 3000]) })
  Object.assign(lab.weather, { lossRatio: pick([0, 0.1]), doubleRatio: pick([0, 0.3]), delayMs: pick([0, 20, 200]) })
  const repair = (): void => {
    lab.cuts.clear()
    for (const name of NAMES) lab.start(name)
    for (const name of NAMES) lab.stores[name].isFull = false
  }
  const faults = [
    () => lab.kill(pick(NAMES)),
    () => lab.killHost(pick(NAMES)),
    () => lab.stop(pick(NAMES), pick([500, 4000])),
    () => cut(lab, ...NAMES.map(() => pick(NAMES) + pick(NAMES) + pick(['', ' keepers', ' group']))),
    () => (lab.stores[pick(NAMES)].isFull = true),
    () => lab.unload(pick(NAMES), 'failed'),
    () => lab.mayGoBack && lab.goBack(pick(NAMES), pick([1, 20])),
    repair,
    repair,
  ]
  for (let step = 0; step < 40; step += 1) {
    pick(faults)()
    if (lab.pacesHealing) lab.stores[pick(NAMES)].isAsleep = pick([true, true, false])
    await lab.pass(pick([5, 320, 1200, 3100]))
  }
  repair()
  for (const name of NAMES) lab.stores[name].isAsleep = false
  Object.assign(lab.weather, { lossRatio: 0, doubleRatio: 0, delayMs: 0 })
  await lab.answers(20_000)
  await lab.until(15_000, () => lab.grant?.keepers?.length === replicas + 1)
  await lab.answers(10_000)
})
