import { IS_WHOLE } from '@dwcp/sim'
import { afterAll, expect, test, vi } from 'vitest'
import { thereAndBack } from './there-and-back.ts'

// This comes before the imports, so that they find no addon. Workers inherit the variable.
vi.hoisted(() => void vi.stubEnv('DWCP_NATIVE', 'off').resetModules())
afterAll(() => void vi.unstubAllEnvs().resetModules())

test.each<'plaintext' | 'tls'>(IS_WHOLE ? ['plaintext', 'tls'] : ['tls'])(
  'without the addon a workload goes there and back whole: %s',
  { timeout: 120_000 },
  async (security) => {
    const reports = await thereAndBack(security)
    expect(reports).toHaveLength(3)
    for (const { encoding } of reports) expect(encoding).toHaveProperty('backends.pages', expect.stringContaining('DWCP_NATIVE=off'))
  },
)
