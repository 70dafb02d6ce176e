import { silentLogger, systemClock } from '@dwcp/interface'
import { expect, test, vi } from 'vitest'
import { collect, contentOf, exchange, MAP, NOW_MS, replicaOf, restored } from './replica/replicas.ts'
import { newDirectory, testFleet } from './state-fleet.ts'

const HOUR_MS = 3_600_000
const OFFSETS_MS = [2 * HOUR_MS, -2 * HOUR_MS, 4000 * HOUR_MS, -4000 * HOUR_MS]

test.each(OFFSETS_MS)('writes count while a clock is off by %i ms, and after it is set right', (wrongMs) => {
  let nowMs = NOW_MS
  let offsetMs = wrongMs
  const a = replicaOf('a', { now: () => nowMs })
  const b = replicaOf('b', { now: () => nowMs + offsetMs })
  const takeTurns = (one: typeof a, other: typeof a, key: string): void => {
    for (const [value, writer] of [one, other, one, other].entries()) {
      writer.set(MAP, key, { value })
      writer.update(MAP, key, { by: writer.node })
      collect(one, other)
      for (const reader of [one, other]) expect(reader.get(MAP, key)).toEqual({ value, by: writer.node })
    }
  }
  takeTurns(a, b, 'shared')
  b.set(MAP, 'own', 1)
  b.seal()
  offsetMs = 0
  for (const restarts of [false, true]) {
    const healed = restarts ? restored('b', b.snapshot(), { now: () => nowMs }) : b
    takeTurns(healed, a, 'shared')
    healed.delete(MAP, 'own')
    // Neither node has kept the wrong time, so the later of two concurrent writes wins again.
    for (const [first, second] of [
      [a, healed],
      [healed, a],
    ] as const) {
      for (const writer of [first, second]) {
        nowMs += 1000
        writer.set(MAP, `race ${first.node}`, writer.node)
      }
      exchange(a, healed)
    }
    healed.compact()
    collect(a, healed)
    expect(contentOf(a)).toEqual({ shared: { value: 3, by: 'a' }, 'race a': 'b', 'race b': 'a' })
    expect(a.versions(MAP, 'race b').map(({ timeMs }) => nowMs - timeMs)).toEqual([0, 1000])
    expect(new Set(a.records().flatMap(({ node, author }) => (node === 'b' ? author : []))).size).toBe(1)
  }
})

test('a fleet goes on after all of its clocks were ahead, and each log names the clock', async () => {
  const fleet = testFleet('a', 'b')
  const directory = newDirectory()
  const ahead = await fleet.open('a', { directory, clock: { ...systemClock, nowMs: () => Date.now() + 2 * HOUR_MS } })
  ahead.map('m').set('k', 'early')
  await ahead.close()
  const warn = vi.fn<(fields: object, message: string) => void>()
  const logger = { ...silentLogger, warn }
  const a = await fleet.open('a', { directory, logger })
  const b = await fleet.open('b', { logger })
  a.map('m').set('k', 'late')
  expect(await a.flush()).toEqual({ copies: 1 })
  expect(b.map('m').get('k')).toBe('late')
  expect(warn.mock.calls.map(([, message]) => message)).toEqual([
    expect.stringMatching(/writes of a is 7\d+ s ahead .*that clock is wrong, or was/),
    expect.stringContaining('one of the two clocks'),
  ])
})
