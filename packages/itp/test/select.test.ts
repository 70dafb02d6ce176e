import { expect, test } from 'vitest'
import { createSelector, type Fleet } from '../src/index.js'
import { node, task } from './made-up.js'

const selector = createSelector({ objectives: { spread: 1, balance: 1, latency: 1 } })

/** Makes a fleet whose nodes are in the regions that their names begin with. */
function fleetOf(ids: readonly string[]): Fleet {
  const fleet = selector.fleet()
  for (const id of ids) fleet.upsert(node(id, { location: { region: id.slice(0, 1), jurisdiction: '', latitude: 0, longitude: 0 } }))
  return fleet
}

test('tasks of a service go to other nodes first, and then to other zones, however full those are', () => {
  const fleet = fleetOf(['a1', 'a2', 'a3', 'b1'])
  fleet.assign(task('big', { demand: { cpuMilli: 12_000, memoryBytes: 0 } }), 'b1')
  const chosen = [0, 1, 2, 3, 4].map((at) => {
    const wanted = task(`w${at}`, { service: 'w' })
    const id = selector.select(wanted, fleet, { batch: 'w' })?.node ?? ''
    fleet.assign(wanted, id)
    return id
  })
  expect(chosen).toEqual(['a1', 'b1', 'a2', 'a3', 'b1'])
  fleet.release('w3')
  expect(selector.select(task('again', { service: 'w' }), fleet, { batch: 'w' })?.node).toBe('a3')
})

test('a selection reserves nothing, obeys the caller, counts the time of a move, and follows the fleet', () => {
  const fleet = fleetOf(['a1', 'a2', 'a3'])
  const select = (options = {}): string | undefined => selector.select(task('t'), fleet, options)?.node
  expect([select(), select(), fleet.nodeOf('t')]).toEqual(['a1', 'a1', undefined])
  expect(select({ accepts: (id: string) => id !== 'a1' })).toBe('a2')
  expect([select({ among: ['a3', 'unknown'] }), select({ accepts: () => false })]).toEqual(['a3', undefined])
  expect(select({ moveMs: (id: string) => (id === 'a3' ? 100 : 5000) })).toBe('a3')
  fleet.remove('a1')
  expect(select()).toBe('a2')
  expect(createSelector({ objectives: { packing: 1 } }).select(task('t'), fleet)?.node).toBe('a2')
})

test('ten times the nodes and tasks take about ten times the questions, for many services and for one', () => {
  const questions = (nodeCount: number, serviceOf: (at: number) => string): number => {
    const fleet = fleetOf(Array.from({ length: nodeCount }, (_, at) => `${'abc'[at % 3]}${at}`))
    let count = 0
    for (let at = 0; at < 3 * nodeCount; at++) {
      const wanted = task(`t${at}`, { service: serviceOf(at), demand: { cpuMilli: 100 + at, memoryBytes: 0 } })
      fleet.assign(wanted, selector.select(wanted, fleet, { accepts: () => ++count > 0, batch: wanted.service })?.node ?? '')
    }
    return count
  }
  for (const serviceOf of [(at: number) => `s${at >> 2}`, () => 's'])
    expect(questions(300, serviceOf) / questions(30, serviceOf)).toBeLessThan(15)
})
