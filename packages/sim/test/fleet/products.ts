import { loadProduct, type Product } from '../../src/bundle/load-product.ts'
import { type RunOptions, type RunReport, runSchedule } from '../../src/fleet/run-schedule.ts'
import { printSchedule, type Schedule } from '../../src/fleet/schedule.ts'

/** A run takes some processor seconds, and the first one of a file may have to wait for its bundle. */
export const RUN_MS = 600_000

let loaded: Promise<Product> | undefined

export const today = (): Promise<Product> => (loaded ??= loadProduct())

/** Runs a schedule, and throws the end of its story if it fails. */
export async function passes(schedule: Schedule, options: Partial<RunOptions> = {}): Promise<RunReport> {
  const report = await runSchedule(schedule, { products: { today: await today() }, ...options })
  const { failure, story } = report
  if (failure === undefined) return report
  const again = `npm run simulate -- ${options.seed ?? 1} --schedule FILE tells the whole story, if FILE has this:`
  throw new Error([failure.message, ...story.slice(-60), again, printSchedule(schedule)].join('\n'), { cause: failure.cause })
}
