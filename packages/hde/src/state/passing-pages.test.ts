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

test('a chunk of some MiB that passes the image takes one frame, which is packed alike at a low forecast', async () => {
  const bytes = Buffer.from(Array.from({ length: 500_000 }, (_, index) => (index * 7919) % 1_000_003).join()).subarray(0, 3 << 20)
  const large = [{ pageBytes: 4096, lengthBytes: bytes.length, maxLengthBytes: bytes.length }]
  const lengthsAt = async (rate: number): Promise<number[]> => {
    const encoder = createCodec({ shareBytesPerSecond: () => rate }).encoder({ workload: 'w', regions: large })
    const pages = new Uint32Array(768).map((_, index) => index)
    const frames = await encoder.encode({ kind: 'pages', region: 0, pages, bytes, isPassing: true })
    encoder.close()
    return frames.slice(1).map(({ length }) => length)
  }
  const lengths = await lengthsAt(10e6)
  expect(lengths).toHaveLength(1)
  expect(await lengthsAt(0.5e6)).toEqual(lengths)
})
