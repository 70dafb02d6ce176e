import { asError, isSystemError, sleep } from '@dwcp/base'
import type { Clock } from '@dwcp/interface'

interface RoomOptions {
  readonly clock: Clock
  readonly signal?: AbortSignal | undefined
  /** Called when the first attempt has found the disk full. */
  readonly onFull: (error: unknown) => void
}

const RETRY_MS = 500

/** Repeats `write` for as long as it finds the disk full. @throws its other errors, and `signal.reason` */
export async function untilRoom<Result>(write: () => Promise<Result>, { clock, onFull, signal }: RoomOptions): Promise<Result> {
  // Repeats until there is room, or the signal aborts.
  for (let isFirst = true; ; isFirst = false) {
    try {
      return await write()
    } catch (error) {
      if (!isDiskFull(error)) throw error
      if (isFirst) onFull(error)
    }
    await sleep(clock, RETRY_MS, signal)
  }
}

function isDiskFull(error: unknown): boolean {
  const { cause } = asError(error)
  return isSystemError(error, 'ENOSPC', 'EDQUOT') || (cause !== undefined && isDiskFull(cause))
}
