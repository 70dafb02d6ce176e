import { messageOf } from '@dwcp/base'
import { useEffect, useState } from 'preact/hooks'

/** The last answer to a repeated question, and why there is no newer one. */
export interface Polled<T> {
  readonly value?: T
  readonly failure?: string
}

const POLL_MS = 2000
/** The pause after a question is at least this many times its duration, so that the page does not keep a large fleet's node busy. */
const PAUSE_RATIO = 2
/** Without a majority, the store does not answer. */
const TIMEOUT_MS = 8000
const refreshes = new EventTarget()

/** Repeats all questions at once, since an order has changed their answers. */
export const refresh = (): void => void refreshes.dispatchEvent(new Event('refresh'))
document.addEventListener('visibilitychange', refresh)

/**
 * Asks again and again while `isWanted` and the page is visible. After a failure it keeps the last answer, which `ask` gets too.
 * `ask` is read again only when `subject` changes, so a component that asks about something else needs another subject or key.
 */
export function usePolled<T>(
  ask: (options: { readonly signal: AbortSignal }, last?: T) => Promise<T>,
  isWanted: boolean,
  pauseMs: number = POLL_MS,
  subject = '',
): Polled<T> {
  const [polled, setPolled] = useState<Polled<T>>({})
  useEffect(() => {
    if (!isWanted) return undefined
    let { value } = polled
    let round = new AbortController()
    let timer: number | undefined
    const poll = async (cancel: AbortSignal): Promise<void> => {
      const startedMs = performance.now()
      const late = AbortSignal.timeout(TIMEOUT_MS)
      let failure: string | undefined
      try {
        value = await ask({ signal: AbortSignal.any([cancel, late]) }, value)
      } catch (error) {
        failure = late.aborted ? 'the node gives no answer' : messageOf(error)
      }
      if (cancel.aborted) return
      setPolled({ ...(value !== undefined && { value }), ...(failure !== undefined && { failure }) })
      timer = window.setTimeout(begin, Math.max(pauseMs, Math.min(TIMEOUT_MS, PAUSE_RATIO * (performance.now() - startedMs))))
    }
    const end = (): void => {
      clearTimeout(timer)
      round.abort()
    }
    const begin = (): void => {
      end()
      round = new AbortController()
      if (!document.hidden) void poll(round.signal)
    }
    refreshes.addEventListener('refresh', begin)
    begin()
    return () => {
      refreshes.removeEventListener('refresh', begin)
      end()
    }
  }, [isWanted, subject])
  return polled
}
