import { expect, test } from 'vitest'
import { type Body, decodeMessage, encodeMessage } from './messages.ts'

const ID = { workload: 'w', epoch: 300, link: 2 }
const APPEND = { kind: 'append', token: 5, sequence: 6, records: [{ index: 7, term: 8, data: Uint8Array.of(9) }] } as const
const content = { life: 'l', checkpointIndex: 1, checkpointDigest: 'd', ends: [{ index: 2, term: 2 ** 33 }] }

test('an append has the documented bytes', () => {
  expect([...encodeMessage(ID, APPEND)]).toEqual([3, 0, 1, 0x77, 0xac, 2, 2, 5, 6, 1, 7, 8, 1, 9])
})

test.each<Body>([
  APPEND,
  { kind: 'open' },
  { kind: 'checkpoint', token: 2 ** 47, sequence: 1 },
  { kind: 'opened', token: 1, content },
  { kind: 'opened', token: 1, content: undefined },
  { kind: 'synced', sequence: 1 },
  { kind: 'closed', reason: 'why' },
  { kind: 'rest', wakesInMs: 70_000 },
  { kind: 'resting' },
])('$kind is read back, and no shorter, longer or mutated bytes are taken for it', (body) => {
  const bytes = encodeMessage(ID, body)
  expect(decodeMessage(bytes)).toEqual({ ...ID, ...body })
  expect(decodeMessage(Uint8Array.of(...bytes, 0))).toBeUndefined()
  for (const [at, byte] of bytes.entries()) {
    expect(decodeMessage(bytes.subarray(0, at))).toBeUndefined()
    for (let bit = 0; bit < 8; bit += 1) expect(decodeMessage(bytes.with(at, byte ^ (1 << bit)))).not.toEqual({ ...ID, ...body })
  }
})

test('a list has at most 131,072 items', () => {
  const kindOf = (length: number) =>
    decodeMessage(encodeMessage(ID, { ...APPEND, records: Array.from({ length }, () => APPEND.records[0]) }))?.kind
  expect([kindOf(2 ** 17), kindOf(2 ** 17 + 1)]).toEqual(['append', undefined])
})
