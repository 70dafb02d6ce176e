import { availableParallelism } from 'node:os'
import { configDefaults, defineConfig } from 'vitest/config'
import { sharedBuilds } from './scripts/shared-builds.ts'
import { SLOW_SCENARIOS } from './scripts/slow-scenarios.ts'
import { processPerPackage, SlowestFirst } from './scripts/test-order.ts'

/** Tests that measure times or rates of the machine: they run one at a time, when all others are done. */
const ALONE = ['**/*.alone.test.ts']
// In its long form this oracle runs 18 nodes against deadlines, and then keeps all cores busy for ten minutes.
if (process.env['DWCP_WHOLE'] === '1') ALONE.push('packages/cli/test/gray/gray-oracle.scenario.test.ts')

/** Tests that start nodes and take seconds. They have a command of their own, `test:nodes`, which ends with those above. */
const NODES = '**/*.nodes.test.ts'

/** Tests that start many processes or virtual machines. They have a command of their own, `test:scenarios`. */
const SCENARIOS = '**/*.scenario.test.ts'
const LEFT_OUT = process.env['DWCP_QUICK'] === '1' ? SLOW_SCENARIOS : []

/** These have commands of their own, `test:manual` and `check:deps`, so that `npm test` keeps its time. */
const MANUAL = ['scripts/manual.test.ts', 'scripts/examples.test.ts', 'scripts/readmes.test.ts']
const GATES = ['deps', 'core-types', 'released', 'api-client', 'operations-reference'].map((name) => `scripts/${name}.test.ts`)
/** These must reach no network, so only `test:kube` and `test:pods` run them. */
const DEPLOY = process.env['DWCP_DEPLOY'] === '1' ? ['scripts/deploy/*.test.ts'] : []

const scripts = { testTimeout: 120_000, isolate: false }

/** Siblings are read from source, so that no test needs a built sibling. */
const ssr = { resolve: { conditions: ['@dwcp/source', 'node', 'import', 'default'] } }

const shared = {
  // These limits only end what hangs. A busy machine must not reach them.
  testTimeout: 60_000,
  hookTimeout: 60_000,
  expect: { poll: { timeout: 20_000 } },
  // The files of a package share a process, which saves a quarter of their time. A file that mocks modules or loads them anew resets them.
  isolate: false,
  pool: processPerPackage,
  // The release is built below node_modules. Node itself would load it with the conditions above, and fail at its TypeScript.
  server: { deps: { inline: [/dwcp-released-\w+\/packages\//] } },
  setupFiles: ['vitest.setup.ts'],
  globalSetup: ['scripts/test-builds.mjs', 'scripts/shared-builds.ts'],
}

export default defineConfig({
  test: {
    projects: [
      // All packages are one project, because each project would transform the sources of its siblings and map their coverage again.
      {
        ssr,
        plugins: [sharedBuilds],
        test: {
          ...shared,
          name: 'packages',
          include: ['packages/*/{src,test,training}/**/*.test.ts', 'benchmarks/{corpora,wanlab,harness,suites}/**/*.test.ts'],
          exclude: [...configDefaults.exclude, ...ALONE, NODES, SCENARIOS],
        },
      },
      {
        ssr,
        plugins: [sharedBuilds],
        test: { ...shared, name: 'nodes', include: [`{packages/*/{src,test},benchmarks/{harness,suites},scripts}/${NODES}`] },
      },
      {
        ssr,
        plugins: [sharedBuilds],
        test: {
          ...shared,
          name: 'scenarios',
          testTimeout: 180_000,
          include: [`{packages/*/test,benchmarks/suites,scripts}/${SCENARIOS}`],
          exclude: [...configDefaults.exclude, ...ALONE, ...LEFT_OUT],
        },
      },
      { test: { ...scripts, name: 'repository', include: ['scripts/*.test.ts'], exclude: [...MANUAL, ...GATES, NODES, SCENARIOS] } },
      { test: { ...scripts, name: 'manual', include: MANUAL } },
      { test: { ...scripts, name: 'gates', include: GATES } },
      { test: { name: 'deploy', include: DEPLOY, testTimeout: 600_000, hookTimeout: 600_000 } },
      // They come after all others, which have the default order 0.
      { ssr, test: { ...shared, name: 'alone', include: ALONE, fileParallelism: false, sequence: { groupOrder: 1 } } },
    ],
    sequence: { sequencer: SlowestFirst },
    // Many tests wait for timers and processes: one more than there are cores keeps those busy.
    maxWorkers: availableParallelism() + 1,
    coverage: {
      provider: 'custom',
      customProviderModule: 'scripts/coverage-provider.mjs',
      include: ['packages/*/src/**/*.ts'],
      reporter: ['json'],
      reportOnFailure: true,
      reportsDirectory: 'coverage',
    },
  },
})
