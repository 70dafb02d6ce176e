// Decides in which order the test files run, and which of them share a process.
import { relative } from 'node:path'
import {
  BaseSequencer,
  ForksPoolWorker,
  type PoolRunnerInitializer,
  type PoolTask,
  type TestSpecification,
  type WorkerRequest,
} from 'vitest/node'
import { root } from './workspace.mjs'

/** The folders that have long files. They begin first, so that no core waits for one of those in the end. */
const SLOWEST_FOLDERS = ['packages/cli', 'scripts', 'packages/dwcp', 'packages/native-rdma', 'benchmarks', 'packages/hde']

const POOL = 'forks-by-package'

/** Keeps the files of a package together, because a process that goes on to another package is replaced. */
export class SlowestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const folders = [...SLOWEST_FOLDERS, ...files.map(({ moduleId }) => folderOf(moduleId)).toSorted()]
    const rankOf = ({ moduleId }: TestSpecification): number => folders.indexOf(folderOf(moduleId))
    return (await super.sort(files)).toSorted((one, other) => rankOf(one) - rankOf(other))
  }
}

/** Runs the files of one package only, so that its mocks, its environment and its heap do not reach the tests of another. */
class PackageProcess extends ForksPoolWorker {
  override readonly name = POOL
  #folder: string | undefined

  override send(message: WorkerRequest): void {
    if (message.type === 'run') this.#folder = folderOf(message.context.files[0]?.filepath)
    super.send(message)
  }

  canReuse({ context }: PoolTask): boolean {
    return this.#folder === folderOf(context.files[0]?.filepath)
  }
}

/** The pool of vitest whose processes each stay with one package. */
export const processPerPackage: PoolRunnerInitializer = { name: POOL, createPoolWorker: (options) => new PackageProcess(options) }

function folderOf(file = root): string {
  return /^(packages\/)?[^/]*/.exec(relative(root, file))?.[0] ?? ''
}
