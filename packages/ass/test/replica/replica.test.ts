import { describe, expect, it } from 'vitest'
import { collect, contentOf, exchange, heldWrites, idsOf, MAP, NOW_MS, nth, replicaOf, restored, send } from './replicas.js'

const trio = () => [replicaOf('a'), replicaOf('b'), replicaOf('c')] as const
const withCode = (code: string) => expect.objectContaining({ code })

describe('values', () => {
  it('names concurrent values and their authors until somebody writes again', () => {
    const [a, b] = trio()
    a.set(MAP, 'k', { score: 9 })
    b.set(MAP, 'k', { score: 3 })
    exchange(a, b)
    expect(a.conflicts(MAP, 'k')).toEqual([
      { value: { score: 3 }, author: 'b', timeMs: NOW_MS },
      { value: { score: 9 }, author: 'a', timeMs: NOW_MS },
    ])
    expect([a.get(MAP, 'k'), a.get(MAP, 'k', { score: 'largest' })]).toEqual([{ score: 3 }, { score: 9 }])
    a.set(MAP, 'k', { score: 1 })
    send(a, b)
    expect(b.conflicts(MAP, 'k')).toEqual([])
    a.update(MAP, 'k', { name: 'ann', age: 3 })
    b.update(MAP, 'k', { name: 'bob' })
    exchange(a, b)
    expect(a.conflicts(MAP, 'k')).toMatchObject([
      { field: 'name', author: 'b' },
      { field: 'name', author: 'a' },
    ])
    expect(b.get(MAP, 'k', { name: 'smallest' })).toEqual({ score: 1, name: 'ann', age: 3 })
  })

  it('merges and removes an object with many fields', () => {
    const [a, b] = trio()
    const fields = Object.fromEntries(Array.from({ length: 100 }, (_, at) => [`f${at}`, at]))
    a.set(MAP, 'k', 'not an object')
    for (const replica of [a, a, b]) replica.update(MAP, 'k', fields)
    exchange(a, b)
    a.update(MAP, 'k', { f0: 'new', f99: undefined })
    collect(a, b)
    expect(b.get(MAP, 'k')).toEqual({ ...fields, f0: 'new', f99: undefined })
    b.delete(MAP, 'k')
    for (let round = 0; round < 3; round += 1) collect(a, b)
    expect([heldWrites(a), a.spaces()]).toEqual([0, []])
  })

  it('treats __proto__ and constructor as ordinary fields', () => {
    const [a, b] = trio()
    const text = '{"__proto__":{"__proto__":{"isAdmin":true}},"constructor":1}'
    a.set(MAP, 'whole', JSON.parse(text))
    a.update(MAP, 'fields', JSON.parse(text))
    send(a, b)
    expect(Object.values(contentOf(b)).map((value) => JSON.stringify(value))).toEqual([text, text])
  })

  it.each([Number.NaN, 1n, new Date(0), new Map(), '\ud800', { list: [undefined] }])('refuses %o with the rest of its update', (bad) => {
    const [a] = trio()
    expect(() => a.update(MAP, 'k', { good: 1, bad })).toThrow(TypeError)
    expect([a.hasPending, a.spaces()]).toEqual([false, []])
  })

  it('carries the largest key and value, and refuses larger ones', () => {
    const [a, b] = trio()
    const key = 'é'.repeat(512)
    expect(() => a.set(MAP, `${key}.`, 1)).toThrow(withCode('ERR_ASS_TOO_LARGE'))
    expect(() => a.set(MAP, key, 'v'.repeat(2 ** 20 - 3))).toThrow(withCode('ERR_ASS_TOO_LARGE'))
    a.set(MAP, key, 'v'.repeat(2 ** 20 - 4))
    send(a, b)
    expect(b.get(MAP, key)).toHaveLength(2 ** 20 - 4)
  })

  it('lets a full node overwrite and delete', () => {
    const a = replicaOf('a', { limits: { maxNodeBytes: 1500 } })
    for (const letter of 'xy') a.set(MAP, 'k', letter.repeat(1000))
    expect(() => a.set(MAP, 'more', 'z'.repeat(1000))).toThrow(withCode('ERR_ASS_FULL'))
    a.delete(MAP, 'k')
    a.set(MAP, 'more', 'z'.repeat(1000))
    expect(a.keys(MAP)).toEqual(['more'])
  })
})

describe('checkpoints', () => {
  it('bound the history of a key that is overwritten all the time', () => {
    const [a] = trio()
    for (let round = 0; round < 100; round += 1) {
      a.set(MAP, 'k', new Uint8Array(10_000).fill(round))
      a.seal()
    }
    expect(a.storedBytes).toBeLessThan(200_000)
  })

  it('change nothing that a reader sees, wherever they are cut off', () => {
    const [a, b] = trio()
    for (const key of 'wxyz') a.set(MAP, key, key.repeat(40_000))
    send(a, b)
    const changed: string[] = []
    b.onChange((_, key) => changed.push(key))
    const parts = a.compact()
    expect(parts).toHaveLength(4)
    for (const { bytes } of parts) {
      b.receive(bytes)
      const restarted = restored('a', b.snapshot())
      restarted.compact()
      expect([contentOf(b), contentOf(restarted), heldWrites(restarted)]).toEqual([contentOf(a), contentOf(a), 4])
    }
    expect([changed, idsOf(b)]).toEqual([[], idsOf(a)])
  })

  it('remove deletion marks, and a member that was away brings nothing back', () => {
    const [a, b, away] = trio()
    a.set(MAP, 'k', 1)
    exchange(a, b, away)
    b.delete(MAP, 'k')
    for (let round = 0; round < 2; round += 1) collect(b, a)
    expect(heldWrites(b)).toBe(0)
    away.set(MAP, 'offline', 2)
    exchange(away, a, b)
    for (const replica of [a, b, away]) expect(contentOf(replica)).toEqual({ offline: 2 })
  })

  it("keep a mark while a dead node's batches hold the value", () => {
    const [dead, b, late] = trio()
    dead.set(MAP, 'k', 1)
    send(dead, b)
    b.delete(MAP, 'k')
    b.seal()
    b.compact(b.cut())
    exchange(dead, b, late)
    expect(contentOf(late)).toEqual({})
  })

  it('keep what was written or deleted after the cut', () => {
    const [a] = trio()
    for (const key of 'xy') a.set(MAP, key, 1)
    a.delete(MAP, 'x')
    a.seal()
    const cut = a.cut()
    a.set(MAP, 'x', 2)
    a.delete(MAP, 'y')
    a.compact(cut)
    expect([contentOf(a), heldWrites(a)]).toEqual([{ x: 2 }, 2])
  })
})

describe('runs of a node', () => {
  it.each(['an old copy', 'an empty disk'])('lose nothing and prove nothing after a start from %s', (disk) => {
    const [a, b, late] = trio()
    const counters = { name: 'counters' }
    a.set(MAP, 'before', 1)
    a.increment(counters, 'n', 1)
    a.seal()
    const again = restored('a', disk === 'an old copy' ? a.snapshot() : [], { now: () => NOW_MS + 1 })
    a.set(MAP, 'after', 2)
    a.increment(counters, 'n', 10)
    send(a, b)
    again.set(MAP, 'again', 3)
    again.increment(counters, 'n', 100)
    again.compact()
    exchange(again, b, late)
    for (const replica of [again, b, late])
      expect([contentOf(replica), replica.count(counters, 'n')]).toEqual([{ before: 1, after: 2, again: 3 }, 111])
  })

  it('are merged, so that restarts do not pile up chains', () => {
    let [a] = trio()
    for (let run = 0; run < 32; run += 1) {
      a = restored('a', a.snapshot())
      a.set(MAP, `k${run}`, run)
      a.seal()
    }
    expect([a.snapshot().length, a.keys(MAP).length]).toEqual([2, 32])
  })

  it('need only the new endorsement after the node has replaced its key', () => {
    const a = replicaOf('a', { needsEndorsement: true })
    a.set(MAP, 'k', 1)
    expect(a.seal()).toEqual([])
    a.endorse(Uint8Array.of(1))
    a.seal()
    a.renew()
    const message = a.unendorsed()
    a.endorse(Uint8Array.of(2))
    expect(nth(a.compact(), 0).writes).toBe(1)
    expect(a.endorsements()).toMatchObject([{ signer: 'a', message, signature: Uint8Array.of(2) }])
  })
})
