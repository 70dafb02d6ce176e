import { isDwcpError } from '@dwcp/interface'
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { SeededRandom } from '../seeded-random.ts'
import { checkLinearizable } from './check-linearizable.ts'
import type { Operation } from './history.ts'
import { type KeyValueInput, type KeyValueOutput, keyValueModel } from './key-value-model.ts'

type Op = Operation<KeyValueInput, KeyValueOutput>

const put = (calledMs: number, returnedMs: number, value: number, key = 'x'): Op => ({
  client: 'c',
  input: { kind: 'put', key, value },
  output: undefined,
  calledMs,
  returnedMs,
})
const get = (calledMs: number, returnedMs: number, output: KeyValueOutput, key = 'x'): Op => ({
  client: 'c',
  input: { kind: 'get', key },
  output,
  calledMs,
  returnedMs,
})
const swap = (calledMs: number, returnedMs: number, expected: number | undefined, value: number, output: boolean): Op => ({
  client: 'c',
  input: { kind: 'swap', key: 'x', expected, value },
  output,
  calledMs,
  returnedMs,
})

describe('accepts', () => {
  test.each<[string, Op[]]>([
    ['nothing', []],
    ['a read of a key that was never written', [get(0, 1, undefined)]],
    ['old and new value while a write is under way', [put(0, 1, 1), put(2, 9, 2), get(3, 4, 1), get(5, 6, 2)]],
    ['a write that outlasts two others', [put(0, 20, 1), put(1, 2, 2), get(3, 4, 2), put(5, 6, 3), get(7, 8, 3), get(9, 10, 1)]],
    ['a write of unknown outcome that takes effect late', [put(0, 1, 1), put(2, Infinity, 2), get(3, 4, 1), put(5, 6, 3), get(7, 8, 2)]],
    ['a write of unknown outcome that never does', [put(0, 1, 1), put(2, Infinity, 2), get(3, 4, 1)]],
    ['one of two swaps of the same value', [swap(0, 5, undefined, 1, true), swap(1, 6, undefined, 2, false), get(7, 8, 1)]],
    [
      'a put of the value that is there, before another one',
      [put(0, 1, 3), put(2, 9, 3), swap(3, 4, 3, 4, true), swap(10, 11, 3, 5, true)],
    ],
    ['keys that only together have no order', [put(0, 9, 1, 'x'), put(0, 9, 1, 'y'), get(1, 2, 1, 'x'), get(3, 4, undefined, 'y')]],
  ])('%s', (_name, history) => {
    expect(checkLinearizable(history, keyValueModel)).toEqual({ isLinearizable: true })
  })
})

describe('refuses', () => {
  test.each<[string, Op[], number, KeyValueOutput]>([
    ['a stale read', [put(0, 1, 1), put(2, 3, 2), get(4, 5, 1)], 2, 2],
    ['a value that comes and goes', [put(0, 1, 1), put(2, 9, 2), get(3, 4, 2), get(5, 6, 1)], 3, 2],
    ['a value that nobody wrote', [put(0, 1, 1), get(2, 3, 7)], 1, 1],
    ['two swaps of the same value', [swap(0, 5, undefined, 1, true), swap(1, 6, undefined, 2, true)], 1, false],
    [
      'a write of unknown outcome that takes effect twice',
      [put(0, Infinity, 2), get(1, 2, 2), put(3, 4, 3), get(5, 6, 3), get(7, 8, 2)],
      4,
      3,
    ],
    ['an effect before the call', [get(0, 1, 1), put(2, 3, 1)], 0, undefined],
  ])('%s', (_name, history, culprit, expected) => {
    const report = checkLinearizable(history, keyValueModel)
    expect(report).toMatchObject({ isLinearizable: false, key: 'x', culprit: history[culprit] })
    if (!report.isLinearizable) expect(report.expected).toBe(expected)
  })
})

test('shows the operations around the answer that has no place', () => {
  const history = [...Array.from({ length: 50 }, (_, i) => put(10 * i, 10 * i + 1, i)), get(500, 501, 3), get(502, 503, 49)]
  const report = checkLinearizable(history, keyValueModel)
  if (report.isLinearizable) throw new Error('a stale read was accepted')
  expect(report.window).toHaveLength(7)
  expect(report.explanation.split('\n').at(-1)).toBe('→ 500.000 to 501.000 ms  c  {"kind":"get","key":"x"}  3, not 49')
})

test('gives up at its limit, and not before', () => {
  const history = Array.from({ length: 10 }, (_, i) => put(2 * i, 2 * i + 1, i))
  expect(checkLinearizable(history, keyValueModel, { configurationsMax: 10 }).isLinearizable).toBe(true)
  const refused = ((): unknown => {
    try {
      return checkLinearizable(history, keyValueModel, { configurationsMax: 9 })
    } catch (error) {
      return error
    }
  })()
  expect(isDwcpError(refused, 'ERR_SIM_SEARCH_LIMIT')).toBe(true)
})

test('agrees with trying every order, on small histories of any answers', async () => {
  const verdicts = { good: 0, bad: 0 }
  await fc.assert(
    fc.property(fc.array(anyOperation, { minLength: 2, maxLength: 6 }), (history) => {
      const report = checkLinearizable(history, keyValueModel)
      expect(report.isLinearizable).toBe(hasOrder(history))
      verdicts[report.isLinearizable ? 'good' : 'bad'] += 1
      if (report.isLinearizable) return
      // The culprit is the first wrong answer. The operations that returned before it have an order, but with it there is none.
      const { returnedMs } = report.culprit
      const upTo = (ms: number): Op[] =>
        history.filter((op) => op.calledMs <= ms).map((op) => (op.returnedMs <= ms ? op : { ...op, returnedMs: Infinity }))
      expect([hasOrder(upTo(returnedMs - 0.5)), hasOrder(upTo(returnedMs))]).toEqual([true, false])
    }),
    { numRuns: 3_000 },
  )
  expect(Math.min(verdicts.good, verdicts.bad)).toBeGreaterThan(300)
})

test.each([0, 0.02, 0.2])(
  'accepts what a real object answered, and finds one wrong answer in it: %d of the outcomes unknown',
  (unknownRatio) => {
    for (let seed = 0; seed < 3; seed++) {
      const random = new SeededRandom(seed)
      const history = realHistory(random, 1_000, unknownRatio)
      expect(checkLinearizable(history, keyValueModel).isLinearizable, `seed ${seed}`).toBe(true)
      const read = random.pick(history.filter((op) => op.input.kind === 'get' && op.returnedMs < Infinity))
      const changed = history.map((op) => (op === read ? { ...op, output: -1 } : op))
      expect(checkLinearizable(changed, keyValueModel), `seed ${seed}`).toMatchObject({ culprit: { ...read, output: -1 } })
    }
  },
)

/** One of a few overlapping operations on one key, with any answer or an unknown outcome. */
const anyOperation: fc.Arbitrary<Op> = fc
  .record({
    calledMs: fc.nat(12),
    lastsMs: fc.oneof({ weight: 3, arbitrary: fc.nat(8) }, { weight: 1, arbitrary: fc.constant(Infinity) }),
    kind: fc.constantFrom('get', 'put', 'swap'),
    held: fc.constantFrom(undefined, 0, 1, 2),
    value: fc.nat(2),
    isSwapped: fc.boolean(),
  })
  .map(({ calledMs, lastsMs, kind, held, value, isSwapped }) => {
    if (kind === 'get') return get(calledMs, calledMs + lastsMs, held)
    if (kind === 'put') return put(calledMs, calledMs + lastsMs, value)
    return swap(calledMs, calledMs + lastsMs, held, value, isSwapped)
  })

/** The history of ten clients of a store that executes each operation at one moment between its call and its return. */
function realHistory(random: SeededRandom, length: number, unknownRatio: number): Op[] {
  const freeMs = Array.from({ length: 10 }, () => 0)
  const calls = Array.from({ length }, (_, i) => {
    const client = random.below(freeMs.length)
    const calledMs = (freeMs[client] ?? 0) + random.unit()
    const returnedMs = calledMs + random.unit() * 10
    freeMs[client] = returnedMs
    const key = `key ${random.below(5)}`
    const input: KeyValueInput | undefined = random.pick([
      { kind: 'get', key },
      { kind: 'put', key, value: i },
      { kind: 'swap', key, expected: i - random.below(20), value: i },
    ])
    if (input === undefined) throw new Error('nothing to pick from')
    return { client: `client ${client}`, input, calledMs, returnedMs, effectMs: calledMs + random.unit() * (returnedMs - calledMs) }
  })
  const store = new Map<string, string | number | undefined>()
  return calls
    .sort((a, b) => a.effectMs - b.effectMs)
    .map(({ effectMs: _effectMs, ...call }) => {
      const isUnknown = random.chance(unknownRatio)
      if (isUnknown && random.chance(0.5)) return { ...call, returnedMs: Infinity }
      const [state, output] = keyValueModel.apply(store.get(call.input.key), call.input)
      store.set(call.input.key, state)
      return isUnknown ? { ...call, returnedMs: Infinity } : { ...call, output }
    })
}

/**
 * The definition of linearizability itself: there is an order of all answered and some of the other operations in which each comes after
 * all that had returned before its call.
 */
function hasOrder(rest: readonly Op[], state?: string | number): boolean {
  if (rest.every((op) => op.returnedMs === Infinity)) return true
  return rest.some((op) => {
    if (rest.some((other) => other.returnedMs < op.calledMs)) return false
    const [after, output] = keyValueModel.apply(state, op.input)
    if (op.returnedMs < Infinity && output !== op.output) return false
    return hasOrder(
      rest.filter((other) => other !== op),
      after,
    )
  })
}
