import { setTimeout as sleep } from 'node:timers/promises'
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

test.each([
  ['program gets further rounds while much is left', undefined, 9],
  ['machine gets none, since its working set stays', { fixedPauseMs: 1 }, 1],
])('a durable %s', async (_, timing, rounds) => {
  const sender = new StateSender({
    context: { clock: systemClock, logger: silentLogger, limits: MIGRATION_LIMITS },
    workload: {
      timing,
      *export({ stop }: { stop: AbortSignal }) {
        while (!stop.aborted) yield { kind: 'round', remainingBytes: 1 << 20, dirtyBytesPerSecond: 0 }
        yield { kind: 'final', digest: '' }
      },
    },
    encoder: { encode: async () => [], stats: () => ({}) },
    link: { forecast: () => ({ rttMs: 0, slowerRatio: 1 }), waitToStop: async () => false, requestDeadline: () => undefined },
    sync: () => sleep(2),
    isDurable: true,
    options: { downtimeMs: 3_600_000, maxRounds: 30, exceedDowntime: false },
    signal: new AbortController().signal,
    migration: 'm',
  } as unknown as StateSenderOptions)
  sender.onProgress({ ackedBytes: Number.POSITIVE_INFINITY })
  // The policy adds one round of its own, and the last one is listed too.
  expect((await sender.finished).rounds).toHaveLength(rounds + 2)
})
