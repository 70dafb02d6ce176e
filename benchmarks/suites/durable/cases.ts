import { randomBytes } from 'node:crypto'
import { closeSync, fdatasyncSync, openSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { quantileOf } from '../../harness/statistics.js'
import type { Contender, DataNote, Measurement, Metric, OpenCase } from '../../harness/suite.js'

export const lower = (name: string, unit: string): Metric => ({ name, unit, better: 'lower', exact: false })
export const higher = (name: string, unit: string): Metric => ({ name, unit, better: 'higher', exact: false })

export const alone = (run: () => Promise<Measurement>): Contender[] => [{ name: 'durable', ours: true, run }]

/** The same work without and with `durable`, in that order. */
export const besidePlain = (run: (isDurable: boolean) => Promise<Measurement>): Contender[] => [
  { name: 'not durable', ours: false, run: () => run(false) },
  ...alone(() => run(true)),
]

export function opened(data: DataNote, contenders: readonly Contender[], nodes?: AsyncDisposable): OpenCase {
  return { data, contenders, [Symbol.asyncDispose]: async () => nodes?.[Symbol.asyncDispose]() }
}

/** The median time that it takes to append 200 bytes to a file in this directory and to sync them. */
export function syncMs(directory: string): number {
  const file = openSync(join(directory, 'sync'), 'w')
  const bytes = randomBytes(200)
  const times = Array.from({ length: 200 }, () => {
    const beganMs = performance.now()
    writeSync(file, bytes)
    fdatasyncSync(file)
    return performance.now() - beganMs
  })
  closeSync(file)
  return quantileOf(times, 0.5)
}
