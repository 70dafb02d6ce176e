// Tests in virtual time when a member notices that it is cut off from its group, and what happens to the workloads of dead nodes.

import type { GrantChange } from '@dwcp/interface'
import { ManualClock } from '@dwcp/sim'
import { expect, onTestFinished, test } from 'vitest'
import type { GroupOwnership, GroupOwnershipOptions } from '../../src/ownership/group-ownership.ts'
import { GroupLab, MEMBERS } from './lab.ts'

const STEP_MS = 10

class Weather {
  readonly clock: ManualClock
  readonly lab: GroupLab

  private constructor(clock: ManualClock, lab: GroupLab) {
    this.clock = clock
    this.lab = lab
  }

  static async open(options: GroupOwnershipOptions = {}): Promise<Weather> {
    const clock = new ManualClock()
    const lab = await GroupLab.open({ clock, failureTimeoutMs: 2000, timeoutMs: 1000, ...options })
    onTestFinished(() => lab.close())
    return new Weather(clock, lab)
  }

  of(id: string): GroupOwnership {
    return this.lab.place(id).ownership
  }

  cutOff(id: string): void {
    for (const other of MEMBERS) if (other !== id) this.lab.network.cut(id, other)
  }

  heal(id: string): void {
    for (const other of MEMBERS) if (other !== id) this.lab.network.heal(id, other)
  }

  /** Lets time pass until the promise is settled. */
  async until<Result>(promise: Promise<Result>): Promise<Result> {
    let isSettled = false
    const settle = (): void => void (isSettled = true)
    promise.then(settle, settle)
    while (!isSettled) await this.clock.advance(STEP_MS)
    return promise
  }

  async run(id: string, workload = 'w'): Promise<Awaited<ReturnType<GroupOwnership['create']>>> {
    return this.until(this.of(id).activate(await this.until(this.of(id).create(workload))))
  }
}

function changesOf(held: AsyncIterable<GrantChange>): GrantChange[] {
  const changes: GrantChange[] = []
  void (async () => {
    for await (const change of held) changes.push(change)
  })().catch(() => undefined)
  return changes
}

test('a member that is cut off finds out in time, and when it is in touch again', async () => {
  const weather = await Weather.open()
  await weather.run('a')
  const contact = weather.of('a').contact()[Symbol.asyncIterator]()
  expect(await contact.next()).toMatchObject({ value: 'in touch' })
  const change = contact.next()
  // Without faults nothing changes.
  await weather.clock.advance(10_000)
  const cutMs = weather.clock.nowMs()
  weather.cutOff('a')
  expect(await weather.until(change)).toMatchObject({ value: 'cut off' })
  expect(weather.clock.nowMs() - cutMs).toBeLessThanOrEqual(2000 + STEP_MS)
  await expect(weather.until(weather.of('a').current('w'))).rejects.toMatchObject({ code: 'ERR_OWNERSHIP_OUTCOME_UNKNOWN' })
  const again = contact.next()
  weather.heal('a')
  expect(await weather.until(again)).toMatchObject({ value: 'in touch' })
  await contact.return?.()
})

test('an owner that is cut off goes on, for nobody else can be given what it runs', async () => {
  const weather = await Weather.open()
  const grant = await weather.run('a')
  const changes = changesOf(weather.of('a').hold(grant))
  weather.cutOff('a')
  await weather.clock.advance(60_000)
  await expect(weather.until(weather.of('b').create('w'))).rejects.toMatchObject({ code: 'ERR_OWNERSHIP_EPOCH' })
  await expect(weather.until(weather.of('b').transfer('w', 1, 'b'))).rejects.toMatchObject({ code: 'ERR_OWNERSHIP_EPOCH' })
  expect(changes).toEqual([])
  weather.heal('a')
  expect(await weather.until(weather.of('a').current('w'))).toEqual(grant)
})

test('one that is to stop when it is cut off stops in time', async () => {
  const weather = await Weather.open({ onPartition: 'stop' })
  const changes = changesOf(weather.of('a').hold(await weather.run('a')))
  await weather.clock.advance(10_000)
  expect(changes).toEqual([])
  weather.cutOff('a')
  await weather.clock.advance(2000)
  expect(changes).toMatchObject([{ kind: 'lost' }])
})

test('what a dead node ran has ended when somebody says that it is dead, and can begin anew', async () => {
  const weather = await Weather.open()
  const a = weather.of('a')
  const b = weather.of('b')
  await weather.run('c')
  await weather.run('a', 'given')
  await weather.until(a.transfer('given', 1, 'c'))
  await weather.run('a', 'other')
  await weather.lab.stop('c')
  await weather.clock.advance(60_000)
  await expect(weather.until(b.create('w'))).rejects.toMatchObject({ code: 'ERR_OWNERSHIP_EPOCH' })

  expect(await weather.until(b.declareNodeDead('c'))).toBe(1)
  expect(await weather.until(a.current('w'))).toMatchObject({ owner: 'c', ended: '"c" was declared dead by "b"' })
  expect(await weather.until(b.create('w'))).toEqual({ workload: 'w', epoch: 2, owner: 'b', active: false })
  // The dead node had not started this workload, so it goes back to its former owner.
  expect(await weather.until(a.current('given'))).toEqual({ workload: 'given', epoch: 3, owner: 'a', active: false })
  expect(await weather.until(a.transfer('given', 2, 'a'))).toMatchObject({ epoch: 3, owner: 'a' })
  expect(await weather.until(a.current('other'))).toMatchObject({ epoch: 1, owner: 'a', active: true })
  await expect(b.declareNodeDead('b')).rejects.toThrow(RangeError)
})

test('a node that comes back can end what was lost with its former process', async () => {
  const weather = await Weather.open()
  await weather.run('a')
  await weather.run('b', 'other')
  await weather.lab.stop('a')
  await weather.lab.start('a')
  const a = weather.of('a')
  const left = (await weather.until(a.grants())).filter(({ owner }) => owner === 'a')
  expect(left).toEqual([{ workload: 'w', epoch: 1, owner: 'a', active: true }])
  for (const grant of left) await weather.until(a.end(grant, 'lost'))
  expect(await weather.until(weather.of('b').grants())).toEqual([
    { workload: 'other', epoch: 1, owner: 'b', active: true },
    { workload: 'w', epoch: 1, owner: 'a', active: true, ended: 'lost' },
  ])
})

test('one that was called dead and was not stops as soon as it hears of it', async () => {
  const weather = await Weather.open()
  const changes = changesOf(weather.of('a').hold(await weather.run('a')))
  weather.cutOff('a')
  await weather.until(weather.of('b').declareNodeDead('a'))
  weather.heal('a')
  await weather.clock.advance(2000)
  expect(changes).toMatchObject([{ kind: 'lost', reason: expect.stringContaining('declared dead') }])
})

test('a grant that came before anybody waited for it is told at once, and only one waits', async () => {
  const weather = await Weather.open()
  await weather.run('a')
  await weather.until(weather.of('a').transfer('w', 1, 'b'))
  const { signal } = new AbortController()
  const options = { from: 'a', consent: async () => true, signal }
  const b = weather.of('b')
  const c = weather.of('c')
  expect(await weather.until(b.awaitGrant('w', { ...options, afterEpoch: 1 }))).toMatchObject({ epoch: 2, owner: 'b' })
  void c.awaitGrant('w', { ...options, afterEpoch: 1 })
  await expect(c.awaitGrant('w', { ...options, afterEpoch: 1 })).rejects.toMatchObject({ code: 'ERR_OWNERSHIP_EPOCH' })
})
