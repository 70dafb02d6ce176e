import { withoutUndefined } from '@dwcp/base'
import type { MigrationProgress } from '@dwcp/core'
import { phaseText } from '../../terminal/migration-text.js'
import type { Output } from '../../terminal/output.js'
import type { ProgressDisplay } from '../../terminal/progress-display.js'
import { formatBytes, formatDuration } from '../../terminal/units.js'

/** What is known of a migration, also of one that another node carries out. */
export type MoveProgress = Pick<MigrationProgress, 'phase' | 'round' | 'ackedBytes'> & Partial<MigrationProgress>

/** How often a line is printed where no progress bar can be drawn, as in a log. */
const LINE_EVERY_MS = 5_000
/** An earlier forecast would rest on the few batches that have filled the queues. */
const FORECAST_AFTER_MS = 1_000

/** Returns a function that shows the progress of a migration, with the time that is left if its driver knows how much is. */
export function showMove(
  workload: string,
  { display, output }: { readonly display: ProgressDisplay; readonly output: Output },
  nowMs: () => number = () => performance.now(),
): (progress: MoveProgress) => void {
  let first: { readonly atMs: number; readonly rawBytes: number } | undefined
  let lineMs = nowMs()
  return (progress) => {
    const { phase, ackedBytes, pendingBytes, rawBytes = 0, roundRawBytes = 0, wireBytes = ackedBytes } = progress
    const atMs = nowMs()
    if (phase === 'copying') first ??= { atMs, rawBytes }
    const bytesPerMs = first && atMs - first.atMs >= FORECAST_AFTER_MS ? (rawBytes - first.rawBytes) / (atMs - first.atMs) : 0
    const leftMs = phase === 'copying' && pendingBytes !== undefined && bytesPerMs > 0 ? Math.round(pendingBytes / bytesPerMs) : undefined
    const left = leftMs === undefined ? '' : `about ${formatDuration(Math.max(1_000, leftMs))} left`
    display.migration({ ...progress, rawBytes, roundRawBytes, wireBytes })
    display.note(left)
    output.record({ event: 'progress', workload, ...progress, ...withoutUndefined({ estimatedLeftMs: leftMs }) })
    if (output.live || atMs - lineMs < LINE_EVERY_MS) return
    lineMs = atMs
    output.line(`${workload}: ${phaseText(progress)}, ${formatBytes(wireBytes)} sent${left && `, ${left}`}`)
  }
}
