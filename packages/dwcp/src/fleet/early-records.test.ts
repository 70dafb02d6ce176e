import { systemClock } from '@dwcp/interface'
import { expect, test } from 'vitest'
import { EarlyRecords } from './early-records.ts'

/** `shown` is the status that a view would have of the workload of the node `b`. */
function open() {
  const stored = new Map<string, unknown>()
  let onGossip: (change: unknown) => void = () => undefined
  const shared = {
    entries: () => [],
    get: (_: string, key: string) => stored.get(key),
    onChange: (one: typeof onGossip) => (onGossip = one),
  }
  const early = new EarlyRecords(shared as never, systemClock)
  const view = { shown: undefined as unknown }
  early.onChange(({ value }) => (view.shown = (value as ReturnType<typeof recordOf> | undefined)?.workload.status))
  const gossip = (status: string | undefined, number: number | undefined) => {
    for (const [key, value] of [['workloads/w', status && recordOf(status)] as const, ['written', number] as const]) {
      stored.set(key, value)
      onGossip({ owner: 'b', key, value })
    }
    return view.shown
  }
  const tell = (status: string, number: number, id = 'w') => {
    early.take({ node: 'b', number, record: recordOf(status, id) as never })
    return view.shown
  }
  return { early, gossip, tell }
}

const recordOf = (status: string, id = 'w') => ({ workload: { id, status } })

test('the newest of what gossip and the node itself have told is shown, in whatever order they come', () => {
  const { gossip, tell } = open()
  expect(tell('upgrading', 3)).toBe('upgrading')
  expect(tell('starting', 2)).toBe('upgrading')
  expect(gossip('degraded', 1)).toBe('upgrading')
  expect(gossip('running', 5)).toBe('running')
  expect(tell('degraded', 4)).toBe('running')
})

test.each([
  ['has ended before gossip knew it', 2],
  ['is of a node that numbers no writes any more', undefined],
])('a workload that %s is dropped', (_, number) => {
  const { early, gossip, tell } = open()
  tell('running', 1)
  expect(gossip(undefined, number)).toBeUndefined()
  expect(early.since(0)).toEqual([])
})

test('a node that asks again gets only what has changed since', () => {
  const { early, tell } = open()
  for (const id of ['u', 'v', 'w']) tell('starting', 1, id)
  const position = early.since(0).at(-1)?.position ?? 0
  tell('running', 2, 'u')
  expect(early.since(position).map(({ record }) => record)).toEqual([recordOf('running', 'u')])
})
