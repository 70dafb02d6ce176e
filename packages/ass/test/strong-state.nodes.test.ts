import { eventually } from '@dwcp/compliance'
import { ManualClock } from '@dwcp/sim'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { encodeValue } from '../src/crdt/value.ts'
import { Replica } from '../src/replica/replica.ts'
import { spaceOf } from '../src/spaces.ts'
import { encodeWrite, MapMachine, OUTCOME, type StrongWrite } from '../src/strong/map-machine.ts'
import { StrongCopies } from '../src/strong/strong-copies.ts'
import { LazyLog, newDirectory, STRONG, testFleet } from './state-fleet.ts'

/** Opens the members a and b, and the node `out`, which is not in their group. */
async function openGroup() {
  const fleet = testFleet('a', 'b', 'out')
  const log = new LazyLog()
  const member = (id: string) => fleet.open(id, { group: { log: log.member(), members: () => ['a', 'b'] } })
  const states = { a: await member('a'), b: await member('b'), out: await fleet.open('out') }
  const a = states.a.map('m')
  const b = states.b.map('m')
  const out = states.out.map('m')
  const expectEverywhere = (entries: object) =>
    eventually(() => expect([a, b, out].map(Object.fromEntries)).toEqual([entries, entries, entries]))
  return { fleet, log, states, a, b, out, expectEverywhere }
}

test('strong and eventual writes of a key replace each other in their order', async () => {
  const { states, a, b, out, expectEverywhere } = await openGroup()
  out.set('k', 1)
  await states.out.flush()
  expect(await a.get('k', STRONG)).toBe(1)
  const seen: unknown[] = []
  out.onChange((change) => seen.push(change))
  await a.set('k', { x: 2 }, STRONG)
  expect(await b.get('k', STRONG)).toEqual({ x: 2 })
  await expectEverywhere({ k: { x: 2 } })
  expect(seen[0]).toEqual({ key: 'k', value: { x: 2 }, author: 'a' })
  out.update('k', { y: 3 })
  await states.out.flush()
  expect(await b.entries(STRONG)).toEqual([['k', { x: 2, y: 3 }]])
  await b.delete('k', STRONG)
  await expectEverywhere({})
  expect(states.a.maps()).toEqual([])
})

test('a switch is one entry of the log, and keeps the writes of a node that was cut off', async () => {
  const { fleet, log, states, a, b, out, expectEverywhere } = await openGroup()
  b.set('before', 1)
  await states.b.flush()
  fleet.cut('out')
  await a.setConsistency('strong')
  await b.setConsistency('strong')
  expect(log.commands).toHaveLength(1)
  expect(await a.get('before', STRONG)).toBe(1)
  b.set('both', 'strong')
  expect(b.get('both')).toBe('strong')
  await states.b.flush({ copies: 0 })
  const nowMs = Date.now()
  await eventually(() => expect(Date.now()).toBeGreaterThan(nowMs))
  out.set('late', 2)
  out.set('both', 'eventual')
  fleet.heal('out')
  await expectEverywhere({ before: 1, late: 2, both: 'strong' })
  expect(a.conflicts('both').map(({ author }) => author)).toEqual(['b', 'out'])
  await eventually(() => expect(out.consistency).toBe('strong'))
  expect(() => out.set('k', 1)).toThrow('the map "m" is strong')
  await a.setConsistency('eventual')
  await eventually(() => expect(out.consistency).toBe('eventual'))
  expect(await b.get('both', STRONG)).toBe('strong')
  out.delete('both')
  await expectEverywhere({ before: 1, late: 2 })
})

test('writes of a strong map wait for the log in their order, and are applied once', async () => {
  const { log, states, a, b, expectEverywhere } = await openGroup()
  await a.setConsistency('strong')
  await b.set('k', { old: true }, STRONG)
  log.fate = 'refused'
  for (const x of [1, 2, 3]) a.update('k', { x, old: undefined })
  b.update('k', { y: 1 })
  await expect(states.a.flush({ signal: AbortSignal.timeout(5) })).rejects.toThrow('timeout')
  await expect(a.set('never', 1, { ...STRONG, signal: AbortSignal.timeout(5) })).rejects.toThrow('timeout')
  log.fate = 'unanswered'
  await Promise.all([states.a.flush(), states.b.flush()])
  expect(log.commands).toHaveLength(4)
  await Promise.all([a.get('k', STRONG), b.get('k', STRONG)])
  await expectEverywhere({ k: { x: 3, y: 1 } })
})

test('flush reports a write that the log has refused, and limits refuse at once', async () => {
  const { states, a, b } = await openGroup()
  const large = new Uint8Array(200_000)
  await a.setConsistency('strong')
  await b.get('k', STRONG)
  expect(() => a.set('k', [large, large])).toThrow('at most 262144 bytes')
  a.update('k', { x: large })
  b.update('k', { y: large })
  await expect(states.b.flush()).rejects.toMatchObject({ code: 'ERR_ASS_TOO_LARGE' })
  expect(Object.keys(b.get('k') as object)).toEqual(['x'])
  expect(() => Array.from({ length: 100 }, () => a.set('k', large))).toThrow('await flush() first')
})

const write = (key: string, value: Uint8Array): StrongWrite => ({ map: 'm', key, value, rank: 0, author: 'dead', timeMs: 1, fields: [] })

test('proposes nothing while a member may lack the machine', async () => {
  const refused = async (version: number, outdated: string[], reason: string) => {
    const log = Object.assign(new LazyLog(), { version })
    const clock = new ManualClock(Date.now())
    const state = await testFleet('a').open('a', { clock, group: { log: log.member(), members: () => [], outdated: () => outdated } })
    await Promise.all([expect(state.map('m').set('k', 1, STRONG)).rejects.toThrow(reason), clock.advance(10_000)])
    expect(log.commands).toEqual([])
  }
  await Promise.all([refused(1, [], 'start those that are down'), refused(2, ['old'], 'upgrade old')])
})

test('another member passes on a strong write whose author has died', async () => {
  const fleet = testFleet('a', 'out')
  const log = new LazyLog()
  const a = await fleet.open('a', { group: { log: log.member(), members: () => [] } })
  const out = await fleet.open('out')
  log.commands.push(encodeWrite(write('k', encodeValue(1))))
  expect(await a.map('m').get('k', STRONG)).toBe(1)
  await eventually(() => expect(out.map('m').get('k')).toBe(1))
})

test('a late copy replaces nothing, and the highest rank that a liar can claim is soon overtaken', () => {
  let nowMs = Date.now()
  const copies = new StrongCopies(new Replica({ node: 'a', fleet: 'f', now: () => nowMs++ }))
  copies.supersede('m', 'k', Number.MAX_SAFE_INTEGER)
  const entry = { rank: copies.get('m', 'k').rank + 1, author: 'a', timeMs: 1, value: encodeValue(1) }
  copies.copy('m', 'k', entry)
  copies.copy('m', 'k', { ...entry, rank: 1 })
  expect(copies.get('m', 'k').entry).toEqual(entry)
})

test('the machine has a limit, and continues from a snapshot as it would have', async () => {
  const machine = new MapMachine(() => undefined)
  const restored = new MapMachine(() => undefined)
  const put = (to: MapMachine, key: number, bytes = 256 * 1024) =>
    to.apply({ command: encodeWrite(write(`${key}`, new Uint8Array(bytes))) })[0]
  for (let key = 0; key < 127; key += 1) expect(put(machine, key)).toBe(OUTCOME.applied)
  machine.skipAhead()
  await restored.restore(machine.snapshot())
  for (const each of [machine, restored]) {
    expect([put(each, 127), put(each, 0, 0), put(each, 127)]).toEqual([OUTCOME.full, OUTCOME.applied, OUTCOME.applied])
    expect(each.maps.get('m')?.get('127')?.rank).toBe(2 ** 32 + 129)
  }
})

test('a mutated command never stops the machine', async () => {
  const whole = encodeWrite({ ...write('k', encodeValue({ x: [1, 'two'] })), fields: ['x'] })
  const changes = fc.array(fc.tuple(fc.nat(whole.length - 1), fc.nat(255)), { maxLength: 3 })
  await fc.assert(
    fc.property(changes, (bytes) => {
      const machine = new MapMachine(() => undefined)
      const mutated = bytes.reduce((command, [at, byte]) => command.with(at, byte), whole)
      return [whole, mutated, whole].map((command) => machine.apply({ command }))[2]?.[0] === OUTCOME.applied
    }),
    { numRuns: process.env['DWCP_WHOLE'] ? 1_000_000 : 500 },
  )
}, 600_000)

test('a fleet that succeeds another one begins with its values, once', async () => {
  const fleet = testFleet('a', 'b')
  const formerDirectory = newDirectory()
  const directory = newDirectory()
  const a = await fleet.open('a', { directory: formerDirectory })
  const lost = await fleet.open('b', { group: { log: new LazyLog().member(), members: () => [] } })
  for (const key of ['strong', 'plain']) await lost.map('m').set(key, 1, STRONG)
  lost.map('m').set('plain', 2)
  lost.counter('c').increment(3)
  lost.ownedMap('o').set('k', 4)
  await lost.flush()
  await Promise.all([a.close(), lost.close()])
  const successor = { fleet: 'next', directory, formerDirectory }
  await (await fleet.open('a', successor)).close()
  const again = await fleet.open('a', successor)
  const b = await fleet.open('b', { fleet: 'next' })
  expect(again.counter('c').get()).toBe(3)
  await eventually(() => expect(Object.fromEntries(b.map('m'))).toEqual({ strong: 1, plain: 2 }))
})

test('a member whose log lags writes through it once gossip has told it of the switch', async () => {
  const { states, a, b } = await openGroup()
  for (const consistency of ['strong', 'eventual'] as const) await b.setConsistency(consistency)
  await a.setConsistency('strong')
  await a.set('k', 1, STRONG)
  await states.a.flush()
  b.set('k', 2)
  await states.b.flush()
  expect(await a.get('k', STRONG)).toBe(2)
})

test('a full machine forgets its oldest deletions, with their copies and the values below them', async () => {
  const replica = new Replica({ node: 'a', fleet: 'f', now: () => 1 })
  const copies = new StrongCopies(replica)
  const machine = new MapMachine(
    (entry) => void (['old', 'live'].includes(entry.key) && copies.copy(entry.map, entry.key, entry)),
    (entry) => copies.forget(entry.map, entry.key, entry),
  )
  const apply = (key: string, lengthBytes: number, version: number) => {
    const command = encodeWrite({ map: 'm', key, rank: 0, author: 'a', timeMs: 5, value: new Uint8Array(lengthBytes), fields: [] })
    return machine.apply({ command, version })[0]
  }
  replica.set(spaceOf('map', 'm'), 'old', 'eventual')
  apply('live', 1, 2)
  apply('old', 0, 2)
  expect(machine.wantedVersion).toBe(2)
  const forgotten: string[] = []
  const lagging = new MapMachine(
    () => undefined,
    ({ key }) => void forgotten.push(key),
  )
  await lagging.restore(machine.snapshot())
  for (let key = 0; apply(String(key).padEnd(1000), 0, 2) === OUTCOME.applied;) key++
  expect([machine.wantedVersion, apply('new', 2000, 2), apply('new', 2000, 3)]).toEqual([3, OUTCOME.full, OUTCOME.applied])
  expect(['old', 'live'].map((key) => machine.maps.get('m')?.has(key))).toEqual([false, true])
  expect([copies.keys('m'), replica.keys(spaceOf('map', 'm'))]).toEqual([['live'], []])
  await lagging.restore(machine.snapshot())
  expect(forgotten).toEqual(['old'])
})

test('a number finds nothing, since keys are strings', async () => {
  const { a, states } = await openGroup()
  const one = 1 as never
  a.set('1', 'one')
  const found = [a.get(one), await a.get(one, STRONG), a.has(one), states.a.set('s').has(one), states.a.ownedMap('o').get(one, one)]
  expect(found).toEqual([undefined, undefined, false, false, undefined])
})
