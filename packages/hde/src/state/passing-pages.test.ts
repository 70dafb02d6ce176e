import { randomBytes } from 'node:crypto'
import type { StateChunk } from '@dwcp/interface'
import { expect, test } from 'vitest'
import { createCodec } from './codec.ts'

const regions = [{ pageBytes: 4096, lengthBytes: 65536, maxLengthBytes: 65536 }]

test('pages that pass the image arrive, leave later differences right, and leave no baseline', async () => {
  const source = createCodec()
  const target = createCodec()
  const encoder = source.encoder({ workload: 'w', regions })
  const decoder = target.decoder({ workload: 'w', regions })
  const first = randomBytes(4096)
  const second = randomBytes(4096)
  const carry = async (bytes: Uint8Array, isPassing: boolean): Promise<number> => {
    const frames = await encoder.encode({ kind: 'pages', region: 0, pages: Uint32Array.of(3), bytes, isPassing })
    const chunks: StateChunk[] = []
    for (const frame of frames) chunks.push(...(await decoder.decode(frame)))
    expect(chunks.map((chunk) => chunk.kind === 'pages' && [Buffer.compare(chunk.bytes, bytes), chunk.isPassing ?? false])).toEqual([
      [0, isPassing],
    ])
    return Buffer.concat(frames).length
  }
  await carry(first, false)
  await carry(second, true)
  expect(await carry(second, true)).toBeGreaterThan(4096)
  expect(await carry(Buffer.from(first).fill(1, 0, 8), false)).toBeLessThan(200)
  for (const end of [encoder, decoder]) end.close('sha-256:00ff')
  expect([source.baselines('w'), target.baselines('w')]).toEqual([[], []])
})
