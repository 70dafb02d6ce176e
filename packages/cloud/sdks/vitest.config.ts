import { networkInterfaces } from 'node:os'
import { defineConfig } from 'vitest/config'

if (Object.keys(networkInterfaces()).join() !== 'lo' || process.env['AWS_EC2_METADATA_DISABLED'] !== 'true')
  throw new Error('these tests may run only in a network that has nothing but loopback: use npm run test:cloud')

export default defineConfig({
  ssr: { resolve: { conditions: ['@dwcp/source', 'node', 'import', 'default'] } },
  test: { include: ['*.test.ts'], testTimeout: 120_000, hookTimeout: 120_000, fileParallelism: false, isolate: false },
})
