import { disposable, OwnTime } from '@dwcp/base'
import type { Clock } from '@dwcp/interface'
import type { FindProblems, ReportedProblem } from '../workloads/health-types.js'

/** How often the process looks whether it stalls. It looks more often from a late look on, until it is calm again. */
const LOOK_MS = { calm: 5000, busy: 250 }
/** A period ends at the first look after this time, so one long stall fills only one. */
const PERIOD_MS = 10_000
/** The problem begins and ends only after so many periods in a row. */
const PERIODS = 3
/** The share of a period in stalls above which it begins, and below which it ends. The gap keeps it from flapping. */
const STALLED_RATIO = { begins: 0.5, ends: 0.25 }
/** It has no figures, since each new text would go to every node. */
export const STARVED: ReportedProblem = {
  kind: 'processor',
  message: 'the node is starved of processor time, and is slow to answer and to notice failures: give it more, or take load off its host',
}

/** Reports a process that has stood still for most of the last 30 s, because it was busy or waited for a core. */
export function watchStarvation(clock: Clock, report: (find: FindProblems) => Disposable): Disposable {
  const time = new OwnTime(clock)
  let reported: Disposable | undefined
  /** Undefined while the process is calm. */
  let period: { readonly startMs: number; readonly stalledMs: number } | undefined
  /** How many periods in a row have spoken for a change. */
  let periods = 0
  const beginPeriod = (): typeof period => ({ startMs: clock.monotonicMs(), stalledMs: time.stalledMs })
  const endPeriod = (stalledRatio: number): void => {
    const isChange = reported ? stalledRatio < STALLED_RATIO.ends : stalledRatio > STALLED_RATIO.begins
    periods = isChange ? periods + 1 : 0
    if (periods === PERIODS) {
      reported?.[Symbol.dispose]()
      reported = reported ? undefined : report(() => [STARVED])
      periods = 0
    }
    period = reported || stalledRatio >= STALLED_RATIO.ends ? beginPeriod() : undefined
  }
  const look = (): void => {
    if (period === undefined && time.isStarved) period = beginPeriod()
    const lengthMs = period === undefined ? 0 : clock.monotonicMs() - period.startMs
    if (period !== undefined && lengthMs >= PERIOD_MS) endPeriod((time.stalledMs - period.stalledMs) / lengthMs)
    timer = time.after(period === undefined ? LOOK_MS.calm : LOOK_MS.busy, look)
  }
  let timer = time.after(LOOK_MS.calm, look)
  return disposable(() => timer[Symbol.dispose]())
}
