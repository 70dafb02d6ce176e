// A wrong clock leaves nothing behind once it is right again.
import { expect } from 'vitest'
import type { Fleet } from '../../src/fleet/fleet.ts'
import type { NodeHost } from '../../src/fleet/node-host.ts'
import { HOME } from '../../src/system/file-table.ts'
import { inGroup, operate, says, soon } from './in-group.ts'
import { kill, restart } from './stores.ts'
import { call, DAY_MS, HOUR_MS, leadOf, putWatch, startWatch, trueTimeOf } from './watches.ts'

const ONE = { nodes: 1, sleepAfterMs: 2000, limitMs: 900_000 }

/** The names of what has fired, each with the second after `startMs` at which it has. */
async function fired(on: NodeHost, startMs: number): Promise<Record<string, number>> {
  const all = await call<[string, number][]>(on, 'fired')
  return Object.fromEntries(all.map(([name, atMs]) => [name, Math.round((atMs - startMs) / 5000) * 5]))
}

async function wrongFor({ simulation }: Fleet, { host }: NodeHost, stepMs: number, meanwhile: () => Promise<unknown>): Promise<void> {
  host.skewMs += stepMs
  await meanwhile()
  await simulation.sleep(5000)
  host.skewMs -= stepMs
}

for (const sleeps of [false, true])
  for (const stepMs of [DAY_MS, -DAY_MS]) {
    const what = `${sleeps ? 'a sleeping object' : 'a class'} whose clock was ${stepMs > 0 ? 'ahead' : 'behind'}`

    inGroup(
      `${what} has the true time, its timers are on time, and its log replays`,
      async (fleet, a) => {
        await startWatch(fleet, a, { sleeps })
        const startMs = trueTimeOf(a)
        await call(a, 'timeout', 'timeout before', 40_000)
        await call(a, 'plan', 'after before', { afterMs: 50_000 })
        await call(a, 'plan', 'daily', { at: startMs + 60_000, everyMs: DAY_MS })
        await call(a, 'plan', 'far', { at: startMs + 2 * DAY_MS })
        const elapsedMs = await call<number>(a, 'elapsed')
        await wrongFor(fleet, a, stepMs, async () => {
          expect(await leadOf(a)).toBe(stepMs / 1000)
          await call(a, 'timeout', 'timeout meanwhile', 70_000)
          await call(a, 'plan', 'after meanwhile', { afterMs: 80_000 })
          // It is idle when the clock is corrected, and nobody calls it.
          if (stepMs < 0) await call(a, 'plan', 'at meanwhile', { at: startMs + 30_000 })
        })
        await fleet.simulation.sleep(90_000)
        const expected = { 'timeout before': 40, 'after before': 50, daily: 60, 'timeout meanwhile': 70, 'after meanwhile': 80 }
        expect(await fired(a, startMs)).toEqual({ ...expected, ...(stepMs < 0 && { 'at meanwhile': 30 }) })
        expect((await call<number>(a, 'elapsed')) - elapsedMs).toBeCloseTo(95_000, -4)
        const planned = [startMs + DAY_MS + 60_000, startMs + 2 * DAY_MS].map(Math.ceil)
        expect(await call(a, 'planned')).toEqual(planned)

        await wrongFor(fleet, a, stepMs / 2 + HOUR_MS, async () => {
          await call(a, 'ring', 'in the log')
          const before = await call(a, 'fired')
          kill(a)
          await restart(fleet, a)
          expect(await call(a, 'fired')).toEqual(before)
        })
        expect([await leadOf(a), await call(a, 'planned')]).toEqual([0, planned])
        await says(a, 'fleet --check', 0)
      },
      ONE,
    )
  }

inGroup(
  'schedules are right again after a node has begun with a clock that is ahead, also through an upgrade',
  async (fleet, a) => {
    await startWatch(fleet, a)
    await call(a, 'plan', 'before', { afterMs: 3 * DAY_MS })
    const [beforeMs] = await call<number[]>(a, 'planned')
    kill(a)
    const startMs = trueTimeOf(a)
    await wrongFor(fleet, a, DAY_MS, async () => {
      await restart(fleet, a)
      await call(a, 'plan', 'meanwhile', { afterMs: HOUR_MS })
      await call(a, 'plan', 'often', { everyMs: 600_000 })
      await says(a, `upgrade w ${putWatch(fleet, a, { version: 2 })}`, 0)
    })
    const [oftenMs = 0, meanwhileMs = 0, lastMs] = await call<number[]>(a, 'planned')
    expect([oftenMs, meanwhileMs].map((ms) => Math.floor((ms - startMs) / 60_000))).toEqual([10, 60])
    expect([await leadOf(a), lastMs]).toEqual([0, beforeMs])
  },
  ONE,
)

inGroup('only the node whose clock differs is a problem, and its class has the true time on its replica', async (fleet, a, b) => {
  await startWatch(fleet, a)
  await wrongFor(fleet, a, DAY_MS, async () => {
    await soon(fleet, async () => {
      const problems = (await b.survey())?.problems.map(({ kind, message }) => `${kind}: ${message}`)
      expect(problems).toEqual([
        'clock: n0: its clock is 24 hours ahead of that of n1, and also differs from the clock of one other node: correct the wrong one',
      ])
    })
    await says(b, 'fleet --check', 1, /n0: its clock is 24 hours ahead/)
    await says(a, 'token create --role viewer --name ci --ttl 1h', 1, /its clock is 24 hours ahead/)
    expect(await leadOf(b)).toBe(DAY_MS / 1000)
    kill(a)
    expect(await leadOf(b)).toBe(0)
  })
  await restart(fleet, a)
  await soon(fleet, () => says(b, 'fleet --check', 0))
})

for (const stepMs of [400 * DAY_MS, -400 * DAY_MS])
  inGroup(
    `backups have true names, their order and their schedule after a clock was off by ${stepMs / DAY_MS} days`,
    async (fleet, a) => {
      const ages = async (): Promise<number[]> => {
        const { backups } = await operate<{ backups: { time: string }[] }>(a, 'backup.list')
        return backups.map(({ time }) => Math.round((Date.parse(time) - trueTimeOf(a)) / DAY_MS) + 0)
      }
      a.put('b.json', JSON.stringify({ kind: 'backup', name: 'b', node: a.name, to: `${HOME}/backups`, every: '1h', keep: 2 }))
      await says(a, 'apply b.json', 0)
      await soon(fleet, async () => expect(await ages()).toEqual([0]))
      await wrongFor(fleet, a, stepMs, () => soon(fleet, async () => expect(await ages()).toEqual([0, stepMs / DAY_MS])))
      await soon(fleet, async () => expect(await ages()).toEqual([stepMs / DAY_MS, 0]))
      const { id } = await operate<{ id: string }>(a, 'backup.run')
      expect(await operate(a, 'backup.drill')).toMatchObject({ id })
      expect(await ages()).toEqual([0, 0])
      await says(a, 'fleet --check', 0)
    },
    ONE,
  )

inGroup(
  'a release does not wait for the time of a clock that was ahead, and the newest lines of the log come last',
  async (fleet, a) => {
    const apply = (version: number): Promise<string> => {
      a.put('w.json', JSON.stringify({ kind: 'workload', name: 'w', replicas: 0, program: `./${putWatch(fleet, a, { version })}` }))
      return says(a, 'apply w.json --timeout 60s --wait', 0)
    }
    await apply(1)
    await wrongFor(fleet, a, DAY_MS, () => apply(2).then(() => call(a, 'ring', 'too late')))
    await apply(3)
    await call(a, 'ring', 'last')
    await soon(fleet, () => says(a, 'logs w', 0, /too late[^]*last/))
  },
  ONE,
)

inGroup(
  'a restore repeats no position of a feed, although an earlier one had a clock that was ahead',
  async (fleet, a) => {
    const positions: number[] = []
    const restore = async (): Promise<void> => {
      await says(a, 'backup restore --from backups --workload w --in-place --yes', 0)
      positions.push(await call(a, 'push'))
    }
    await startWatch(fleet, a)
    await call(a, 'push')
    await says(a, 'backup run --to backups', 0)
    await wrongFor(fleet, a, DAY_MS, restore)
    await says(a, 'backup run --to backups', 0)
    positions.push(await call(a, 'push'))
    await restore()
    await restore()
    expect(positions).toEqual([...new Set(positions)].sort((one, other) => one - other))
    expect(await leadOf(a)).toBe(0)
  },
  ONE,
)
