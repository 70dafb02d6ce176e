import { mistakesOf } from './read-schedule.js'
import type { Schedule, Step } from './schedule.js'

/**
 * Leaves out steps and options for as long as the schedule still fails. A `settle` stays, since the steps behind it may be fair only to
 * a healthy fleet.
 *
 * @param fails - Whether a schedule fails as the first one does.
 */
export async function shrinkSchedule(first: Schedule, fails: (schedule: Schedule) => Promise<boolean>): Promise<Schedule> {
  let best = first
  const attempt = async (smaller: Schedule): Promise<boolean> => {
    const isSmaller = JSON.stringify(smaller) !== JSON.stringify(best) && mistakesOf(smaller).length === 0 && (await fails(smaller))
    if (isSmaller) best = smaller
    return isSmaller
  }
  for (let count = Math.ceil(first.steps.length / 4); count >= 1; count = count === 1 ? 0 : Math.ceil(count / 2))
    for (let end = best.steps.length; end > 0; end -= count) await attempt({ ...best, steps: without(best.steps, end - count, end) })
  for (const name of Object.keys(first.fleet).filter((key) => key !== 'released')) {
    const rest = Object.fromEntries(Object.entries(best.fleet).filter(([key]) => key !== name))
    await attempt({ ...best, fleet: { nodes: 3, ...rest } })
  }
  return best
}

/** The steps that stay keep their times. */
function without(steps: readonly Step[], start: number, end: number): readonly Step[] {
  let carriedMs = 0
  return steps.flatMap((step, index) => {
    const afterMs = carriedMs + (step.afterMs ?? 0)
    const isLeftOut = index >= start && index < end && step.do !== 'settle'
    carriedMs = isLeftOut ? afterMs : 0
    return isLeftOut ? [] : [afterMs > 0 ? { ...step, afterMs } : step]
  })
}
