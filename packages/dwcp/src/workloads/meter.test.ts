import { expect, test } from 'vitest'
import { Meter, POINTS_MAX } from './meter.ts'

const at = (nowMs: number) => ({ nowMs: () => nowMs })

test('counts the calls of each program apart, and takes the same bytes for the same program', () => {
  const meter = new Meter(Uint8Array.of(1), 10)
  meter.count(5, 1)
  meter.follow(Uint8Array.of(1), at(20))
  expect(meter.figures()).toMatchObject({ release: { sinceMs: 10, calls: 5, failures: 1 } })
  expect(meter.figures()).not.toHaveProperty('former')
  meter.follow(Uint8Array.of(2), at(30))
  meter.count(3, 3)
  expect(meter.figures()).toMatchObject({
    calls: 8,
    failures: 4,
    release: { sinceMs: 30, calls: 3, failures: 3 },
    former: { calls: 5, failures: 1 },
  })
})

test('gives each point the calls, the latency and the processor time since the one before', () => {
  const meter = new Meter(undefined, 0)
  meter.measured({ memoryBytes: 7, busyMs: 100 })
  meter.addPoint(1000)
  for (let call = 0; call < 100; call++) meter.time(call < 98 ? 0.7 : 700)
  meter.count(100, 2)
  meter.measured({ memoryBytes: 9, busyMs: 600 })
  meter.addPoint(2000)
  // The time of a new instance begins at 0.
  meter.measured({ memoryBytes: 9, busyMs: 50 })
  meter.addPoint(3000)
  expect(meter.points()).toEqual([
    { atMs: 1000, calls: 0, failures: 0, memoryBytes: 7 },
    { atMs: 2000, calls: 100, failures: 2, medianMs: 0.755, p99Ms: 750, cpuMilli: 500, memoryBytes: 9 },
    { atMs: 3000, calls: 0, failures: 0, cpuMilli: 50, memoryBytes: 9 },
  ])
  expect(meter.figures().cpuMs).toBe(650)
})

test('keeps only the newest points', () => {
  const meter = new Meter(undefined, 0)
  for (let atMs = 1; atMs <= POINTS_MAX + 20; atMs++) {
    meter.count(Math.floor(atMs / 7) % 2, 0)
    meter.addPoint(atMs)
  }
  const expected = Array.from({ length: POINTS_MAX }, (_, index) => ({ atMs: index + 21, calls: Math.floor((index + 21) / 7) % 2 }))
  expect(meter.points()).toMatchObject(expected)
  expect(meter.figures()).toMatchObject({ calls: 98, recentCalls: 91 })
})
