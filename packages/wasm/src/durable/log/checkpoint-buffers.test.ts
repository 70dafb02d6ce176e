import { randomBytes } from 'node:crypto'
import { Readable } from 'node:stream'
import { BATCH_PAGES, PAGE_BYTES, pageRange } from '@dwcp/base/moves'
import { expect, test } from 'vitest'
import { decodeParts, lendPart } from './checkpoint-format.ts'

test('the parts of a checkpoint are written and read without a new buffer for each', async () => {
  const parts = [0, 1, 200, 3000].map((batch) => ({
    kind: 'pages' as const,
    pages: pageRange(batch * BATCH_PAGES, BATCH_PAGES),
    bytes: randomBytes(BATCH_PAGES * PAGE_BYTES),
  }))
  for (const part of parts) expect(lendPart(part).at(-1) === part.bytes).toBe(true)
  const buffers = new Set<ArrayBufferLike>()
  for await (const part of decodeParts(Readable.from(parts.flatMap(lendPart)))) {
    const given = parts.shift()
    if (part.kind !== 'pages') throw new Error(`a part of the kind ${part.kind} has come`)
    expect([part.pages, given?.bytes.equals(part.bytes)]).toEqual([given?.pages, true])
    buffers.add(part.bytes.buffer)
  }
  expect([parts.length, buffers.size]).toEqual([0, 1])
})
