import { every, OwnTime } from '@dwcp/base'
import { systemClock } from '@dwcp/interface'

interface WorkerWatch {
  readonly tickMs: number
  /** Any outcome is a sign of life. */
  readonly ask: () => Promise<unknown>
  readonly limitMs: () => number
  readonly onSilent: (limitMs: number) => void
}

/**
 * Asks a worker again and again, and tells when a question has been open for too long. The stalls of this process do not count. Its being
 * starved puts nothing off, since a program that never returns may be the cause.
 */
export function watchWorker({ ask, limitMs, onSilent, tickMs }: WorkerWatch): Disposable {
  const time = new OwnTime(systemClock)
  const silence = time.stopwatch()
  let isAsked = false
  const onReply = (): void => void (isAsked = false)
  return every(time, tickMs, () => {
    if (isAsked) return silence.elapsedMs >= limitMs() ? onSilent(limitMs()) : undefined
    isAsked = true
    silence.reset()
    ask().then(onReply, onReply)
  })
}
