import type { IncomingMessage, ServerResponse } from 'node:http'
import { Notifier, onAbort } from '@dwcp/base'
import type { FeedEntry, ProgramCalls, ProgramTarget } from '@dwcp/core'
import { DwcpError } from '@dwcp/interface'
import { toJson } from '@dwcp/program/internal/wire'
import { gatewayError } from '../errors.js'
import { EventStream } from '../http/event-stream.js'
import type { ServerParts } from '../http/server.js'

/** How much of a feed's newest events its readers share. One that is further behind asks the program itself. */
const MAX_RECENT_BYTES = 2 ** 20
const MAX_RECENT_EVENTS = 1000

/** The one reader of a feed at its program, and the events that it has brought last. */
class SharedFeed {
  readonly changed: Notifier = new Notifier()
  readonly stop: AbortController = new AbortController()
  readonly recent: Buffer[] = []
  /** The position of the first of `recent`. */
  first: number
  readers = 0

  constructor(from: number, follow: (signal: AbortSignal) => AsyncIterable<FeedEntry>) {
    this.first = from
    void this.#collect(follow).catch((error: unknown) => {
      this.stop.abort(error)
      this.changed.notify()
    })
  }

  async #collect(follow: (signal: AbortSignal) => AsyncIterable<FeedEntry>): Promise<void> {
    let bytes = 0
    for await (const entry of follow(this.stop.signal)) {
      const event = eventOf(entry)
      this.recent.push(event)
      bytes += event.length
      for (; this.recent.length > 1 && (bytes > MAX_RECENT_BYTES || this.recent.length > MAX_RECENT_EVENTS); this.first++)
        bytes -= this.recent.shift()?.length ?? 0
      this.changed.notify()
    }
  }
}

/** Serves feeds as server-sent events. Each is read once from its program, however many read it here. */
export class Feeds {
  readonly #shared = new Map<string, SharedFeed>()
  readonly #programs: ProgramCalls
  readonly #parts: ServerParts

  constructor(programs: ProgramCalls, parts: ServerParts) {
    this.#programs = programs
    this.#parts = parts
  }

  /** Sends events until the reader leaves or the server closes. @throws `ERR_PROGRAM_FEED_GAP`, and the errors of calls */
  async stream(
    request: IncomingMessage,
    response: ServerResponse,
    { target, feed, check }: { readonly target: ProgramTarget; readonly feed: string; readonly check?: () => Promise<unknown> },
  ): Promise<void> {
    const start = startOf(request)
    const bounds = await this.#programs.bounds(target, feed)
    let next = typeof start === 'number' ? start : bounds[start]
    if (next < bounds.oldest || next > bounds.next)
      throw new DwcpError(
        'ERR_PROGRAM_FEED_GAP',
        `${feed} has no event ${next}: it begins at ${bounds.oldest}, and its next is ${bounds.next}`,
      )
    using stream = new EventStream(response, this.#parts, check)
    const { signal } = stream
    using joined = this.#join(target, feed, bounds.next)
    const { shared } = joined
    using _wake = onAbort(signal, () => shared.changed.notify())
    // The id lets a reader resume without a gap, even before its first event.
    await stream.write(`retry: 1000\n${start === 'next' ? `id: ${next - 1}\n` : ''}\n`)
    try {
      while (!signal.aborted) {
        const event = shared.recent[next - shared.first]
        if (event !== undefined) {
          next++
          await stream.write(event)
        } else if (next < shared.first) {
          const from = start === 'oldest' && next === bounds.oldest ? start : next
          for await (const entry of this.#programs.follow(target, feed, { from, signal })) {
            next = entry.position + 1
            await stream.write(eventOf(entry))
            if (next >= shared.first) break
          }
        } else {
          shared.stop.signal.throwIfAborted()
          await shared.changed.wait()
        }
      }
    } catch (error) {
      if (!signal.aborted) throw error
    }
    // The reader connects again, and is told then if it is no longer admitted.
    response.end()
  }

  #join(target: ProgramTarget, feed: string, from: number): Disposable & { readonly shared: SharedFeed } {
    const key = JSON.stringify([target.workload, target.object ?? '', feed])
    const known = this.#shared.get(key)
    const shared =
      known?.stop.signal.aborted === false ? known : new SharedFeed(from, (signal) => this.#programs.follow(target, feed, { from, signal }))
    this.#shared.set(key, shared)
    shared.readers++
    const leave = (): void => {
      if (--shared.readers > 0) return
      shared.stop.abort()
      if (this.#shared.get(key) === shared) this.#shared.delete(key)
    }
    return { shared, [Symbol.dispose]: leave }
  }
}

const eventOf = ({ position, event }: FeedEntry): Buffer => Buffer.from(`id: ${position}\ndata: ${toJson(event)}\n\n`)

/** A browser that reconnects keeps its URL, so the header counts first. */
export function startOf({ headers, url = '' }: IncomingMessage): number | 'oldest' | 'next' {
  const last = String(headers['last-event-id'] ?? '')
  const from = new URLSearchParams(url.split('?')[1]).get('from') ?? 'oldest'
  if (/^(-1|\d{1,16})$/.test(last)) return Number(last) + 1
  if (last === '' && /^\d{1,16}$/.test(from)) return Number(from)
  if (last === '' && (from === 'oldest' || from === 'next')) return from
  throw gatewayError('ERR_GATEWAY_REQUEST', 'Last-Event-ID must be the id of an event, and "from" one of oldest, next or a position')
}
