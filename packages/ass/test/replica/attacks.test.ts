import { describe, expect, it } from 'vitest'
import { type Batch, MAX_RECORD_BYTES } from '../../src/batch/batch.js'
import { encodeProof } from '../../src/batch/proof.js'
import type { ReplicaOptions } from '../../src/replica/replica-types.js'
import { after, contentOf, exchange, idsOf, liarOf, MAP, NOW_MS, nth, replicaOf, restored, STAMP, send, writeOf } from './replicas.js'

const liar = liarOf()
const first = liar.sign([writeOf('k', 'one')])
const twin = liar.sign([writeOf('k', 'two')])

function honest(node: string, batches: readonly Batch[] = [], options: Partial<ReplicaOptions> = {}) {
  const replica = replicaOf(node, options)
  for (const { bytes } of [liar.claim, ...batches]) replica.receive(bytes)
  return replica
}

describe('forgery', () => {
  it('refuses a batch that another key has signed, and convicts nobody for it', () => {
    const replica = honest('a', [first])
    expect(replica.receive(liarOf().sign([writeOf('k', 2)], { author: liar.claim.author }).bytes).status).toBe('refused')
    expect(contentOf(replica)).toEqual({ k: 'one' })
  })

  it('takes neither an author nor a proof before the endorsement is verified', () => {
    const replica = replicaOf('a', { needsEndorsement: true })
    for (const bytes of [liar.claim.bytes, encodeProof(liar.claim, first, twin)]) {
      expect(replica.receive(bytes)).toMatchObject({ status: 'unendorsed', item: { signer: 'liar', message: liar.claim.bytes } })
    }
    expect(replica.receive(first.bytes).status).toBe('unknown-author')
    expect(replica.snapshot()).toEqual([])
  })

  it('refuses an author of another fleet', () => {
    expect(replicaOf('a').receive(liarOf('b', 1, 'other').claim.bytes).status).toBe('refused')
  })

  it("lets nobody write a node's own entries, or replace its batches", () => {
    const owner = honest('a')
    const space = { name: 'load', owner: 'a' }
    owner.set(space, 'cpu', 1)
    const stamp = STAMP + 99
    const late = liarOf('liar', stamp)
    const write = writeOf('cpu', 2, { space, stamp, context: new Map([['a', stamp - 1]]) })
    const batch = late.sign([write], { stamp, opensCheckpoint: true }, new Map([[nth(owner.seal(), 0).author, 9]]))
    for (const { bytes } of [late.claim, batch]) owner.receive(bytes)
    expect(owner.get(space, 'cpu')).toBe(1)
    expect(owner.owners('load')).toEqual(['a', 'liar'])
    expect(() => replicaOf('b').set(space, 'cpu', 3)).toThrow(expect.objectContaining({ code: 'ERR_ASS_NOT_OWNER' }))
  })
})

describe('equivocation', () => {
  it.each([
    ['one sequence number', first, twin],
    ['a link to another batch', first, liar.sign([], after(twin))],
    ['a batch that a held one does not link to', liar.sign([], { ...after(twin), opensCheckpoint: true }), first],
  ])('is proved by %s, also to a stranger and after a restart', (_, held, other) => {
    const witness = honest('a', [held])
    const stranger = replicaOf('b')
    expect(witness.receive(other.bytes).status).toBe('convicted')
    send(witness, stranger)
    const restarted = restored('b', stranger.snapshot())
    expect([...restarted.excluded().keys()]).toEqual(['liar'])
    expect(restarted.receive(liarOf().claim.bytes).status).toBe('known')
  })

  it('leaves honest replicas equal, and brings back nothing that one of them has deleted', () => {
    const a = honest('a')
    const b = honest('b')
    for (const key of ['kept', 'deleted']) a.set(MAP, key, 'honest')
    send(a, b)
    const changes = { stamp: STAMP + 99, context: new Map([['a', STAMP + 98]]) }
    b.receive(liar.sign([writeOf('kept', 'lie', changes), writeOf('deleted', 'lie', changes)], changes).bytes)
    b.delete(MAP, 'deleted')
    expect(contentOf(b)).toEqual({ kept: 'lie' })
    const changed: string[] = []
    b.onChange((_, key) => changed.push(key))
    a.receive(twin.bytes)
    exchange(a, b)
    expect([a, b].map(contentOf)).toEqual([{ kept: 'honest' }, { kept: 'honest' }])
    expect(idsOf(a)).toEqual(idsOf(b))
    expect(changed).toEqual(['kept'])
  })

  it.each([
    ['one batch twice', first],
    ['two links of one chain', liar.sign([], after(first))],
    ['links that are apart', liar.sign([], { ...after(twin), sequence: 3 })],
    ['two runs of a node', liarOf().sign([])],
    ['a forged header', liarOf().sign([], { author: liar.claim.author })],
  ])('is not proved by %s', (_, other) => {
    expect(replicaOf('a').receive(encodeProof(liar.claim, first, other)).status).toBe('refused')
  })

  it('stops the writes of the convicted node', () => {
    const replica = replicaOf('liar')
    replica.set(MAP, 'k', 1)
    replica.receive(encodeProof(liar.claim, first, twin))
    expect([replica.seal(), replica.compact(), replica.keys(MAP)]).toEqual([[], [], []])
    expect(() => replica.set(MAP, 'k', 1)).toThrow(expect.objectContaining({ code: 'ERR_ASS_EXCLUDED' }))
  })

  it('survives one dot with two values', () => {
    const other = liarOf()
    const a = honest('a', [first])
    const b = restored('b', [other.claim.bytes, other.sign([writeOf('k', 'two')]).bytes])
    exchange(a, b)
    expect(contentOf(a)).toEqual(contentOf(b))
  })

  it('survives a checkpoint that only some replicas see', () => {
    const later = liarOf('liar', 2)
    const hidden = later.sign([], { opensCheckpoint: true }, new Map([[liar.claim.author, 1]]))
    const shown = later.sign([], { ...after(hidden), opensCheckpoint: true }, new Map())
    const a = honest('a', [first, liar.sign([writeOf('tail', 1)], after(first))])
    const b = honest('b', [first])
    for (const { bytes } of [later.claim, hidden, shown]) a.receive(bytes)
    exchange(a, b)
    expect([contentOf(a), idsOf(a)]).toEqual([contentOf(b), idsOf(b)])
  })
})

describe('limits', () => {
  it('keeps no batch whose predecessor is missing, and bounds the gap', () => {
    const replica = honest('a', [first], { limits: { maxGapBatches: 5 } })
    expect([7, 8].map((sequence) => replica.receive(liar.sign([], { ...after(first), sequence }).bytes).status)).toEqual([
      'orphan',
      'deferred',
    ])
    expect(replica.records()).toHaveLength(1)
  })

  it('defers a batch from the future until its time has come', () => {
    let now = NOW_MS - 501
    const replica = honest('a', [], { now: () => now, limits: { maxDriftMs: 500 } })
    expect(replica.receive(first.bytes).status).toBe('deferred')
    now += 1
    expect(replica.receive(first.bytes).status).toBe('applied')
    replica.set(MAP, 'k', 'later')
    expect(replica.versions(MAP, 'k')).toMatchObject([{ value: 'later' }])
  })

  it.each([
    ['a list of four billion items', [7, 255, 255, 255, 255, 15]],
    ['endless nesting', Array.from({ length: 20_000 }, (_, at) => (at % 2 ? 1 : 7))],
    ['a number that is not one', [4, 255, 255, 0, 0, 0, 0, 0, 0]],
    ['broken text', [5, 1, 255]],
  ])('applies nothing of a signed batch with %s', (_, bytes) => {
    const replica = honest('a')
    expect(replica.receive(liar.sign([writeOf('good', 1), writeOf('bad', 0, { bytes: new Uint8Array(bytes) })]).bytes).status).toBe(
      'refused',
    )
    expect([replica.records(), replica.keys(MAP)]).toEqual([[], []])
  })

  it('takes a record of the largest size, and no larger one', () => {
    const sized = (bytes: number) => liar.sign([writeOf('k', new Uint8Array(bytes))]).bytes
    const room = MAX_RECORD_BYTES - (sized(100_000).length - 100_000)
    expect([room, room + 1].map((bytes) => honest('a').receive(sized(bytes)).status)).toEqual(['applied', 'refused'])
  })

  it("bounds a node's bytes, under however many keys it writes", () => {
    const replica = replicaOf('a', { limits: { maxNodeBytes: 1000 } })
    const statuses = [liarOf(), liarOf(), liarOf()].map((author) => {
      replica.receive(author.claim.bytes)
      return replica.receive(author.sign([writeOf('k', new Uint8Array(500_000))]).bytes).status
    })
    expect(statuses).toEqual(['applied', 'applied', 'deferred'])
  })

  it("bounds a node's authors, but does not let replayed introductions fill their places", () => {
    const authors = Array.from({ length: 128 }, () => liarOf())
    const introductions = authors.map(({ claim }) => claim.bytes)
    expect(restored('a', introductions).receive(liar.claim.bytes).status).toBe('introduced')
    expect(restored('a', [...introductions, ...authors.map((author) => author.sign([]).bytes)]).receive(liar.claim.bytes).status).toBe(
      'deferred',
    )
  })
})
