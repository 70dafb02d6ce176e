// Reads the answers of the HTTP API. This file is also bundled for pages, so it uses only what browsers have.
import type { Api, ApiRequest, Exchange } from './api.js'
import { errorOf } from './api-errors.js'
import { pause } from './pause.js'

/** One server-sent event. */
interface SentEvent {
  readonly event: string | undefined
  readonly id: string | undefined
  readonly data: string | undefined
}

/** How often in a row a request is sent again because its answer has broken off. */
const REPEATS = 3
/** A stream that has lasted this long or has brought something was in good order, so its end is not counted. */
const SOUND_MS = 1000
const PAUSE_MS = 250

/**
 * Gives what `read` makes of the answer to a request. If that breaks off or its token expires, a request that may be repeated is made
 * anew by `next`. A stream is resumed for as long as its reader stays.
 */
export async function* answersTo<T>(
  api: Api,
  next: () => ApiRequest & { readonly isStream?: boolean },
  read: (exchange: Exchange) => AsyncIterable<T>,
): AsyncGenerator<T, void, undefined> {
  // Bounded by REPEATS, or by the reader of a stream.
  for (let breaks = 0, wasSent = false; ; wasSent = true) {
    const request = next()
    const exchange = await api({ ...request, wasSent })
    const startedMs = performance.now()
    const isBrief = (): boolean => performance.now() - startedMs < SOUND_MS
    try {
      for await (const item of read(exchange)) {
        breaks = 0
        yield item
      }
      return
    } catch (cause) {
      const { error, mayRepeat } = exchange.failure(cause)
      breaks = request.isStream && !isBrief() ? 0 : breaks + 1
      if (!mayRepeat || breaks > REPEATS) throw error
    } finally {
      exchange.end()
    }
    if (isBrief()) await pause(PAUSE_MS, request.signal)
  }
}

/** Reads events as the gateway writes them, each with at most one line of data, and throws one that is an error. */
export async function* eventsOf({ response, inTime }: Exchange): AsyncIterable<SentEvent> {
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader()
  if (reader === undefined) return
  let rest = ''
  try {
    for (let part = await inTime(reader.read()); !part.done; part = await inTime(reader.read())) {
      const events = (rest + part.value).split('\n\n')
      rest = events.pop() ?? ''
      for (const text of events) {
        const [, event, id, data] = /^(?:retry: \d+\n)?(?:event: (\w+)\n)?(?:id: (-?\d+)\n?)?(?:data: (.*))?$/s.exec(text) ?? []
        if (event === 'error') throw errorOf(data ?? '') ?? new Error('its answer is not one of this API')
        yield { event, id, data }
      }
    }
  } finally {
    await reader.cancel().catch(() => undefined)
  }
}
