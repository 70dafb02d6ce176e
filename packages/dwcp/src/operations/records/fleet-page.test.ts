import { expect, test } from 'vitest'
import { pageOf } from './fleet-page.ts'

const ROOM = { cpuMilli: 1, memoryBytes: 2 }

function viewOf(count: number) {
  const ids = Array.from({ length: count }, (_, at) => `n${at}`)
  const plain = { isSelf: false, gossips: true, isDraining: false, reputation: 1, capacity: ROOM, free: ROOM }
  return {
    self: 'n9',
    nodes: ids.map((id, at) => ({ ...plain, id, state: at === 150 ? ('gone' as const) : ('alive' as const), labels: { rack: `r${at}.` } })),
    workloads: ids.map((node, at) => ({
      id: `w${at}`,
      node,
      status: at === 160 ? 'failed' : 'running',
      durable: { keepers: [node, `n${at + 1}`] },
    })),
    unloaded: [],
    off: [{ id: 'w0', node: 'n0', status: 'stopped' }],
    down: [{ id: 'lost', node: 'n150', status: 'lost' }],
    links: ids.map((from) => ({ from })),
  }
}

const idsIn = (list: readonly { id: string }[]): string => list.map(({ id }) => id).join(' ')

test('without a limit, and up to 200 nodes, all is listed', () => {
  expect(pageOf(viewOf(201), { match: 'n1' })).toEqual(viewOf(201))
  expect(pageOf(viewOf(200), { limit: 0 })).toEqual({ ...viewOf(200), counts: expect.anything() })
})

test('a page has some of each state, and counts all', () => {
  const page = pageOf(viewOf(201), { limit: 1 })
  expect([idsIn(page.nodes), idsIn(page.workloads), page.links.length, page.isPage]).toEqual(['n0 n9 n150', 'w0 w8 w9 w150 w160', 3, true])
  expect(page.counts).toEqual({
    nodes: [
      {
        count: 200,
        state: 'alive',
        isDraining: false,
        capacity: { cpuMilli: 200, memoryBytes: 400 },
        free: { cpuMilli: 200, memoryBytes: 400 },
      },
      { count: 1, state: 'gone', isDraining: false, capacity: ROOM, free: ROOM },
    ],
    workloads: { running: 200, failed: 1, lost: 1 },
  })
})

test('it also has what matches, and what is named', () => {
  const view = viewOf(300)
  expect(idsIn(pageOf(view, { limit: 1, match: 'ALIVE rack=r77.' }).nodes)).toBe('n0 n9 n77 n150')
  expect(idsIn(pageOf(view, { limit: 1, match: 'w277 running' }).workloads)).toContain('w277')
  const named = pageOf(view, { limit: 0, names: ['w20', 'n30'] })
  expect([idsIn(named.nodes), idsIn(named.workloads)]).toEqual(['n9 n20 n21 n30', 'w8 w9 w20 w21 w29 w30'])
})
