import { expect, test } from 'vitest'
import { thereAndBack } from './there-and-back.ts'

test.each(['plaintext', 'tls'] as const)(
  'over a fast link a workload that comes back brings what has changed: %s',
  { timeout: 60_000 },
  async (security) => {
    const [there, ...returns] = await thereAndBack(security)
    const isNative = JSON.stringify(there?.encoding).includes('"pages":"native')
    expect(there?.rounds[0]?.rawBytes).toBeGreaterThanOrEqual(16 << 20)
    for (const report of [there, ...returns]) expect(report?.lanes !== undefined).toBe(isNative)
    for (const { rounds } of returns) {
      if (isNative) expect(rounds[0]?.rawBytes).toBeLessThan(4 << 20)
    }
  },
)
