import assert from 'node:assert/strict'
import { disposable, seededRandom } from '@dwcp/base'
import { isDwcpError } from '@dwcp/interface'
import { expect, it } from 'vitest'
import { peekBatch } from '../../src/batch/batch.js'
import { encodeProof } from '../../src/batch/proof.js'
import { decodeValue, encodeValue } from '../../src/crdt/value.js'
import type { Replica } from '../../src/replica/replica.js'
import { IS_WHOLE, liarOf, replicaOf, restored, SEED, STAMP, writeOf } from './replicas.js'

const MUTANTS = IS_WHOLE ? 1_000_000 : Number(process.env['DWCP_MUTATIONS'] ?? 600)
const LONG = { timeout: 3_600_000 }
const VALUE = { list: [null, true, -7, 0.5], text: 'größer', bytes: Uint8Array.of(1, 2) }

const liar = liarOf()
const writes = [
  writeOf('k', VALUE, { stamp: STAMP - 1 }),
  writeOf('k', 3, { field: 'text', context: new Map([['a', STAMP - 9]]) }),
  writeOf('gone', null, { space: { name: 'own', owner: 'liar' }, end: 0 }),
]
const batch = liar.sign(writes, { opensCheckpoint: true }, new Map([[liarOf().claim.author, 3]]))

/** Hands mutants that differ from the original to `check`, and returns its distinct results. */
function outcomesOf(original: Uint8Array, check: (bytes: Uint8Array) => string): string[] {
  // The stack traces of refusals would take most of the time.
  const { stackTraceLimit } = Error
  using _restore = disposable(() => Object.assign(Error, { stackTraceLimit }))
  Error.stackTraceLimit = 0
  const random = seededRandom(SEED)
  const below = (bound: number) => Math.floor(random() * bound)
  const outcomes = new Set<string>()
  for (let done = 0; done < MUTANTS;) {
    const bytes = [...original]
    for (let edits = 1 + below(3); edits > 0; edits -= 1) {
      const at = below(bytes.length)
      const kind = below(8)
      if (kind === 0) bytes.length = at
      else if (kind < 4) bytes.splice(at, below(4), ...Array.from({ length: below(9) }, () => (kind === 1 ? 255 : below(256))))
      else bytes[at] = (bytes[at] ?? 0) ^ (1 << below(8))
    }
    const mutant = new Uint8Array(bytes)
    if (Buffer.compare(mutant, original) === 0) continue
    outcomes.add(check(mutant))
    done += 1
  }
  return [...outcomes].sort()
}

const readAll = (replica: Replica) =>
  replica
    .spaces()
    .flatMap((space) =>
      replica
        .keys(space)
        .map((key) => [replica.get(space, key, { text: 'largest' }), replica.conflicts(space, key), replica.count(space, key)]),
    )

it('decodes a mutated value to one that can be written again, or refuses it', LONG, () => {
  const outcomes = outcomesOf(encodeValue(VALUE), (bytes) => {
    try {
      const value = decodeValue(bytes)
      assert.deepEqual(decodeValue(encodeValue(value)), value)
      return 'decoded'
    } catch (error) {
      return isDwcpError(error) ? error.code : String(error)
    }
  })
  expect(outcomes).toEqual(['ERR_ASS_MALFORMED', 'decoded'])
})

it("never gives an author's batch to another node through a mutated introduction", LONG, () => {
  const outcomes = outcomesOf(liar.claim.bytes, (bytes) => {
    const replica = replicaOf('a')
    const { status } = replica.receive(bytes)
    const receipt = replica.receive(batch.bytes)
    assert(receipt.status === 'applied' ? receipt.record.node === 'liar' : receipt.status === 'unknown-author')
    return status
  })
  expect(outcomes).toEqual(['introduced', 'refused'])
})

it('applies no mutated batch', LONG, () => {
  const replica = restored('a', [liar.claim.bytes])
  const outcomes = outcomesOf(batch.bytes, (bytes) => {
    const { status } = replica.receive(bytes)
    assert(peekBatch(bytes) !== undefined || status === 'refused')
    return status
  })
  expect(outcomes).toEqual(['refused', 'unknown-author'])
})

it('convicts no honest author by a mutated proof', LONG, () => {
  const replica = replicaOf('a')
  outcomesOf(encodeProof(liar.claim, batch, batch), (bytes) => replica.receive(bytes).status)
  expect(replica.excluded().size).toBe(0)
})

it('applies a mutated body behind a valid signature whole or not at all, and can load it again', LONG, () => {
  let replica = restored('a', [liar.claim.bytes])
  const outcomes = outcomesOf(batch.bytes.subarray(batch.bodyStart), (body) => {
    const { status } = replica.receive(liar.signBytes(body, batch).bytes)
    assert.deepEqual(readAll(replica), status === 'applied' ? readAll(restored('a', replica.snapshot())) : [])
    if (status === 'applied') replica = restored('a', [liar.claim.bytes])
    return status
  })
  expect(outcomes).toEqual(['applied', 'refused'])
})
