import { availableParallelism } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import { messageOf } from '@dwcp/base'
import { createCounterDriver, eventually } from '@dwcp/compliance'
import { buildProgram } from '@dwcp/program'
import { ManualClock } from '@dwcp/sim'
import { expect, onTestFinished, test, vi } from 'vitest'
import { Tidier } from '../src/loop/tidy.ts'
import { Members, stateOf } from './members.ts'
import type Ticker from './ticker.ts'

const OPTIONS = { timeout: 180_000 }

test('a full queue wakes a sleeper at once, puts the orders of the loop off, and refuses no other start', OPTIONS, async () => {
  const [program, next] = await Promise.all(['ticker.ts', 'greeter.ts'].map((file) => buildProgram(new URL(file, import.meta.url))))
  const gate = Promise.withResolvers<void>()
  const hanging = { ...createCounterDriver(), run: () => gate.promise.then(() => Promise.reject(new Error('it had its turn'))) }
  const members = new Members('a')
  // The node closes only when its starts are over.
  onTestFinished(() => gate.resolve())
  const a = await members.start('a', { drivers: [hanging], wasm: { sleepAfterMs: 50 } })
  const { control, node } = a
  await control.apply([{ kind: 'workload', name: 'old', program }], { wait: true })
  await eventually(() => expect(node.workload('old')?.sleep).toBeDefined())

  const count = 30 * Math.max(2, availableParallelism())
  const starts = Array.from({ length: count }, (_, at) => node.run({ kind: 'counter' }, { id: `c${at}` }).catch(messageOf))
  await control.apply(['old', 'new'].map((name) => ({ kind: 'workload', name, program: next, upgradePause: '0s' })))
  for (const subject of ['old', 'new'])
    await eventually(async () => expect(JSON.stringify(await control.records({ subject }))).toContain('a has too much work waiting'))
  expect(await node.program<Ticker>('old').add()).toBe(1)

  gate.resolve()
  expect(new Set(await Promise.all(starts))).toEqual(new Set(['it had its turn']))
  for (const name of ['old', 'new']) await eventually(async () => expect(await stateOf(a, name)).toMatch(/^running/))
})

test('a leader plans ever less often while nothing waits or changes, and at once when something does', OPTIONS, async () => {
  const rounds = vi.spyOn(Tidier.prototype, 'takeNotes')
  onTestFinished(() => rounds.mockRestore())
  const program = await buildProgram(new URL('ticker.ts', import.meta.url))
  const tickClock = new ManualClock(0)
  const a = await new Members('a').start('a', {}, { tickClock })
  const passTicks = async (count: number): Promise<void> => {
    for (let tick = 0; tick < count; tick++) {
      tickClock.pass(500)
      // The leader rests for 10 ms of real time between two rounds.
      await sleep(15)
    }
  }
  await a.control.apply([{ kind: 'workload', name: 'w', program }], { wait: true })
  await eventually(async () => {
    rounds.mockClear()
    await passTicks(40)
    // The node goes on publishing in real time, and each change begins the doubling anew.
    expect(rounds.mock.calls.length).toBeLessThanOrEqual(15)
  })
  await a.node.fleet.end('w')
  await eventually(() => expect(a.node.ownership.known('w')?.epoch).toBeGreaterThan(1))
})
