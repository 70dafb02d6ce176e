import { expect, test } from 'vitest'
import { readBytes, readCores, readDuration } from './amounts.ts'

const MINUTE = 60_000

test('durations are read as Go, Prometheus and systemd write them', () => {
  const read = { '30m': 30 * MINUTE, '30min': 30 * MINUTE, '1h30m': 90 * MINUTE, '1h 30min': 90 * MINUTE, '2 days': 2880 * MINUTE }
  for (const [text, ms] of Object.entries({ ...read, '1m0s': MINUTE, '1.5s': 1500, '500us': 0.5, '1w': 10_080 * MINUTE, '0s': 0 }))
    expect(readDuration(text), text).toBe(ms)
  for (const text of ['', '30', 'm', '1M', '1y', '-1s', '30m1h', '1h1h', '1h30', '1,5s', '1e3s', '1s x', '999999999999999d'])
    expect(readDuration(text), text).toBeUndefined()
})

test('bytes are read unless their unit has two meanings', () => {
  const read = { '128Mi': 2 ** 27, '128MiB': 2 ** 27, '128 mib': 2 ** 27, '1.5Gi': 1.5 * 2 ** 30, '1Ti': 2 ** 40, '10MB': 1e7, '1KB': 1e3 }
  for (const [text, bytes] of Object.entries({ ...read, '7B': 7, '7': 7 })) expect(readBytes(text), text).toBe(bytes)
  for (const text of ['', '1G', '512m', '10Mb', '8b', '1iB', '-1B', '1e9', '999999999999GiB']) expect(readBytes(text), text).toBeUndefined()
  for (const text of ['1G', '1g', '1GB', '1gb', '1Gi', '1GiB']) expect(readBytes(text, { isBinary: true }), text).toBe(2 ** 30)
})

test('cores are read whole or in thousandths', () => {
  expect(['2', '0.5', '.5', '500m', '500M', '1,5', '', '-1'].map(readCores)).toEqual([2, 0.5, 0.5, 0.5, ...Array(4)])
})
