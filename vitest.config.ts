import { availableParallelism } from 'node:os'
import { configDefaults, defineConfig } from 'vitest/config'
import { BaseSequencer, type TestSpecification } from 'vitest/node'
import { ALONE, project } from './vitest.shared.ts'

/** Files that take longest. They begin first, so that no core waits for one of them in the end. */
const SLOWEST = [
  'cli/test/group.test.ts',
  'cli/test/machines/linux-guest.test.ts',
  'cli/test/machines/demo.test.ts',
  'dwcp/test/group/ownership.test.ts',
  'native-rdma/test/core.test.ts',
  'migration/test/engine.test.ts',
  'cli/test/demo.test.ts',
  'cli/test/transfer.test.ts',
  'wan/live.test.ts',
  'scripts/manual.test.ts',
  'hde/test/encoding.test.ts',
  'scripts/examples.test.ts',
]

class SlowestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rankOf = ({ moduleId }: TestSpecification): number => {
      const place = SLOWEST.findIndex((end) => moduleId.endsWith(end))
      return place < 0 ? SLOWEST.length : place
    }
    return (await super.sort(files)).toSorted((one, other) => rankOf(one) - rankOf(other))
  }
}

const alone = project('alone')

export default defineConfig({
  test: {
    projects: [
      'packages/*/vitest.config.ts',
      '{benchmarks,scripts}/vitest.config.ts',
      {
        ...alone,
        test: {
          ...alone.test,
          include: [ALONE],
          exclude: configDefaults.exclude,
          fileParallelism: false,
          // They come after all others, which have the default order 0.
          sequence: { groupOrder: 1 },
          globalSetup: ['benchmarks/vitest.build.ts'],
        },
      },
    ],
    sequence: { sequencer: SlowestFirst },
    // Many tests wait for timers and processes: one more than there are cores keeps those busy.
    maxWorkers: availableParallelism() + 1,
    coverage: {
      provider: 'v8',
      include: ['packages/*/src/**/*.ts'],
      reporter: ['json'],
      reportOnFailure: true,
      reportsDirectory: 'coverage',
    },
  },
})
