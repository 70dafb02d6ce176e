import type { SeededRandom } from '../seeded-random.js'
import type { FileTable } from './file-table.js'
import type { Network } from './network.js'
import type { Pool } from './pool.js'
import type { Thread } from './thread.js'

/** What the built-ins of one thread are made of. */
export interface Context {
  readonly thread: Thread
  readonly random: SeededRandom
  readonly network: Network
  /** These three belong to the process. */
  readonly files: FileTable
  readonly pool: Pool
  /** What the kernel closes when the process ends. */
  readonly resources: Set<{ release(): void }>
  /** Present in a thread that may wait for a sync in the middle of an event. */
  readonly blocking?: BlockingCalls | undefined
}

export interface BlockingCalls {
  /** Makes a call that returns at once. */
  call<Result>(run: () => Result): Result
  /** Makes a call that returns when `done` is called. */
  wait(begin: (done: (error?: Error) => void) => void): void
}

/** Gives an object whose other members end the run when they are called, so that nothing reaches the real system unnoticed. */
export function orMissing<Provided extends object>({ simulation }: Pick<Thread, 'simulation'>, name: string, provided: Provided): Provided {
  const missing = (key: string) =>
    function notSimulated(): never {
      throw simulation.fail('not simulated', `${name}.${key} is not simulated`, new Error('it was called here'))
    }
  const isProbe = (key: string): boolean => key in Object.prototype || ['then', '__esModule', 'toJSON'].includes(key)
  const get = (target: object, key: string | symbol): unknown =>
    typeof key === 'symbol' || isProbe(key) ? Reflect.get(target, key) : missing(key)
  return Object.setPrototypeOf(provided, new Proxy({}, { get }))
}
