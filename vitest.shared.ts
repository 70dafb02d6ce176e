import { fileURLToPath } from 'node:url'
import { configDefaults, defineConfig, type ViteUserConfig } from 'vitest/config'

/** Where V8 writes what ran in the threads and processes that tests start; set by scripts/test.mjs. */
const coverageDirectory = process.env['DWCP_COVERAGE_DIRECTORY']
/** The packages that mostly run there. For the others it would only cost time, since their tests run them in this process too. */
const RUN_ELSEWHERE = ['@dwcp/cli', '@dwcp/itp', '@dwcp/migration', '@dwcp/pba']

/** Tests that measure times or rates of the machine: they run one at a time, when all others are done. */
export const ALONE = '**/*.alone.test.ts'

/** The settings every package's tests share: siblings are read from source, so that no test needs a built sibling. */
export function project(name: string): ViteUserConfig {
  return defineConfig({
    ssr: { resolve: { conditions: ['@dwcp/source', 'node', 'import', 'module', 'default'] } },
    test: {
      name,
      include: ['src/**/*.test.ts', 'test/**/*.test.ts'],
      exclude: [...configDefaults.exclude, ALONE],
      testTimeout: 30_000,
      // Test files share a process, which saves a quarter of their time. A file that mocks modules or loads them anew resets them.
      isolate: false,
      // The release is built below node_modules. Node itself would load it with the conditions above, and fail at its TypeScript.
      server: { deps: { inline: [/dwcp-released-\w+\/packages\//] } },
      setupFiles: [fileURLToPath(new URL('vitest.setup.ts', import.meta.url))],
      env: coverageDirectory === undefined || !RUN_ELSEWHERE.includes(name) ? {} : { NODE_V8_COVERAGE: coverageDirectory },
    },
  })
}
