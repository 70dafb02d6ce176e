import { CoreLife } from './core-life.ts'
import { DriverLife } from './driver-life.ts'
import { reseed } from './substitutes.ts'
import type { Course } from './timeline.ts'

/** Runs one life of 20 switches. @throws if a command is lost, doubled or reordered, a member stops, or the group stands still. */
export async function simulate(kind: 'driver' | 'cores', seed: number): Promise<Course> {
  const { stackTraceLimit } = Error
  // Every seal makes errors, and their stacks would take much of the time.
  Error.stackTraceLimit = 0
  reseed(seed)
  try {
    return await (kind === 'driver' ? new DriverLife(seed) : new CoreLife(seed)).run()
  } catch (error) {
    throw new Error(`seed ${seed}: ${error instanceof Error ? error.message : String(error)}`, { cause: error })
  } finally {
    Error.stackTraceLimit = stackTraceLimit
  }
}
