import { type StateChunk, silentLogger, systemClock } from '@dwcp/interface'
import { expect, test } from 'vitest'
import { MIGRATION_LIMITS } from './migration-context.ts'
import { StateSender, type StateSenderOptions } from './state-sender.ts'

const FRAME_BYTES = 100_000

test('a frame is freed once the transport has released it, and forgotten if that has only acknowledged it', async () => {
  const freed: number[] = []
  const chunks: StateChunk[] = [1, 2, 3].map((fill) => ({ kind: 'opaque', bytes: Buffer.alloc(FRAME_BYTES, fill) }))
  const sender = new StateSender({
    context: { clock: systemClock, logger: silentLogger, limits: MIGRATION_LIMITS },
    workload: { export: () => [...chunks, { kind: 'final', digest: '' }] },
    encoder: {
      encode: async (chunk: StateChunk) => ('bytes' in chunk ? [chunk.bytes] : []),
      release: ([fill]: Uint8Array) => freed.push(fill as number),
      stats: () => ({}),
    },
    options: { downtimeMs: 100, maxRounds: 1, exceedDowntime: false },
    signal: new AbortController().signal,
    migration: 'm',
  } as unknown as StateSenderOptions)
  await sender.finished
  const { wireBytes } = sender.progress
  sender.onProgress({ ackedBytes: wireBytes - 1, releasedBytes: wireBytes - FRAME_BYTES - 100 })
  expect(freed).toEqual([1])
  sender.onProgress({ ackedBytes: wireBytes, releasedBytes: wireBytes })
  expect(freed).toEqual([1, 3])
})
