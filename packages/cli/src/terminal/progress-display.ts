import type { MigrationProgress } from '@dwcp/core'
import { harmless } from './harmless.js'
import { phaseText } from './migration-text.js'
import type { Output } from './output.js'
import { formatByteRate, formatBytes, formatDuration } from './units.js'

/** A progress line that disappears at the end. It draws nothing if no person is watching. */
export interface ProgressDisplay extends Disposable {
  begin(title: string): void
  migration(progress: MigrationProgress): void
  /**
   * Shows an amount of bytes. If the total is known, it also shows the time that is left at the mean speed. `movedBytes` are those of
   * `doneBytes` that were transferred now and did not exist before; only they count for the speed.
   */
  amount(doneBytes: number, ofBytes: number | undefined, movedBytes?: number): void
  /** Shows how many of several things are done. */
  count(finished: number, total: number): void
  note(text: string): void
  end(): void
}

const FORMAT = '  {title}  {bar}  {state}'
const BAR_COLUMNS = 24
const TITLE_COLUMNS = 24
const FRAMES_PER_SECOND = 15

export async function createProgressDisplay(
  output: Output,
  screen: NodeJS.WritableStream = process.stdout,
  nowMs: () => number = () => performance.now(),
): Promise<ProgressDisplay> {
  if (!output.live) return noDisplay
  const { SingleBar } = (await import('cli-progress')).default
  const { cyan, dim } = output.palette
  const bar = new SingleBar({
    format: FORMAT,
    stream: screen,
    barsize: BAR_COLUMNS,
    fps: FRAMES_PER_SECOND,
    clearOnComplete: true,
    hideCursor: true,
    // The command handles interruptions itself, and ends the display then.
    gracefulExit: false,
    formatBar: (done) => {
      const full = Math.round(Math.min(1, Math.max(0, done)) * BAR_COLUMNS)
      return cyan('━'.repeat(full)) + dim('━'.repeat(BAR_COLUMNS - full))
    },
  })
  let state = ''
  let extra = ''
  const draw = (done: number): void => bar.update(done, { state: extra === '' ? state : `${state}  ${dim(extra)}` })
  let done = 0
  let begunMs = 0
  return {
    begin(title) {
      state = ''
      done = 0
      begunMs = nowMs()
      bar.start(1, 0, { title: harmless(title).padEnd(TITLE_COLUMNS), state })
    },
    migration(progress) {
      done = shareDone(progress)
      state = `${phaseText(progress)}, ${formatBytes(progress.wireBytes)} sent`
      draw(done)
    },
    amount(doneBytes, ofBytes, movedBytes = doneBytes) {
      if (ofBytes === undefined) {
        state = formatBytes(doneBytes)
        return draw(done)
      }
      done = ofBytes > 0 ? doneBytes / ofBytes : 1
      const perMs = movedBytes / (nowMs() - begunMs)
      const left = ofBytes > doneBytes ? `, ${formatDuration((ofBytes - doneBytes) / perMs)} left` : ''
      state = `${formatBytes(doneBytes)} of ${formatBytes(ofBytes)}${perMs > 0 ? `, ${formatByteRate(perMs * 1000)}${left}` : ''}`
      draw(done)
    },
    count(finished, total) {
      done = total > 0 ? finished / total : 1
      state = `${finished} of ${total}`
      draw(done)
    },
    note(text) {
      extra = harmless(text)
      draw(done)
    },
    end: () => bar.stop(),
    [Symbol.dispose]: () => bar.stop(),
  }
}

/** The part of the present round that is done. It is complete once the workload is stopped, since only the rest is left. */
function shareDone({ phase, rawBytes, roundRawBytes, pendingBytes = 0 }: MigrationProgress): number {
  if (phase === 'preparing') return 0
  if (phase === 'copying' && pendingBytes > 0) return rawBytes / (rawBytes + pendingBytes)
  return phase === 'copying' && roundRawBytes > 0 ? rawBytes / roundRawBytes : 1
}

const noop = (): void => undefined
const noDisplay: ProgressDisplay = {
  begin: noop,
  migration: noop,
  amount: noop,
  count: noop,
  note: noop,
  end: noop,
  [Symbol.dispose]: noop,
}
