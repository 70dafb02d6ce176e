// Answers the readers of feeds. Each says where it is, so nothing is kept for it between its requests.
import { MAX_ANSWER_LENGTH } from '@dwcp/interface/internal'
import { Feed } from '../src/feed.js'
import { answer, type Held, Refusal, refuse } from './calls.js'
import { passOn } from './sockets/links.js'
import { addTimer, dropTimer } from './timers.js'

/** A reader that has gone away is forgotten after this time. */
export const LONGEST_WAIT_MS = 20_000

export const onPush: ((feed: Feed<never>) => void)[] = []
const readers = new Map<Feed<never>, Set<() => void>>()

// The readers are answered after the code that pushes, so that they get its events together.
Feed.onPush = (feed) => {
  passOn(feed)
  for (const hear of onPush) hear(feed)
  const waiting = readers.get(feed)
  if (waiting === undefined) return
  readers.delete(feed)
  for (const serve of waiting) queueMicrotask(serve)
}

export function readFeed(held: Held, feed: Feed<never>, position: unknown): void {
  Feed.renumber(feed)
  const from = position === 'oldest' ? oldestOf(feed) : position === 'next' ? feed.next : position
  if (typeof from !== 'number' || !Number.isSafeInteger(from))
    throw new Refusal('ERR_PROGRAM_BAD_REQUEST', 'a feed is read from a whole number')
  if (position !== feed.next) return send(held, feed, from)
  if (held.ticket === -1) throw new Refusal('ERR_PROGRAM_BAD_REQUEST', 'too many calls and readers wait; ask again later', { isFull: true })
  const waiting = readers.get(feed) ?? new Set()
  const serve = (): void => {
    dropTimer(timer.id)
    waiting.delete(serve)
    if (readers.get(feed)?.size === 0) readers.delete(feed)
    send(held, feed, from)
  }
  const timer = addTimer(serve, { owner: 'runtime', dueMs: Date.now() + LONGEST_WAIT_MS })
  readers.set(feed, waiting.add(serve))
}

/** Answers one reader without events, so that the node has room to hold a call. The reader asks again. False if none waits. */
export function dismissReader(): boolean {
  const [waiting = []] = readers.values()
  const [serve] = waiting
  serve?.()
  return serve !== undefined
}

/** Gives a feed room for more events. */
export function widenFeed(feed: Feed<never>, keep: number): void {
  const first = oldestOf(feed)
  const texts = feed.texts.splice(0)
  for (let number = first; number < feed.next; number++) feed.texts[number % keep] = texts[number % feed.keep] ?? 'J'
  Object.assign(feed, { keep, first })
}

export function oldestOf(feed: Feed<never>): number {
  return Math.max(feed.first ?? 0, feed.next - feed.keep)
}

function send(held: Held, feed: Feed<never>, from: number): void {
  const oldest = oldestOf(feed)
  const next = feed.next
  if (from < oldest || from > next) {
    const message = `the feed has no event ${from}: ${whyMissing(feed, from)}`
    return refuse(held, new Refusal('ERR_PROGRAM_FEED_GAP', message, { oldest, next }))
  }
  answer(held, `F${JSON.stringify([from, textsFrom(feed, from)])}`)
}

function whyMissing(feed: Feed<never>, from: number): string {
  const { first = 0, keep, next } = feed
  if (from > next) return `the next will be ${next}`
  if (from < first) return `it has begun anew at ${first}, as it does after its object was deleted or the workload was reverted`
  return `the reader has fallen behind, and the oldest is ${oldestOf(feed)} (keep: ${keep})`
}

/** As many events as one answer holds. */
export function textsFrom(feed: Feed<never>, from: number): string[] {
  const texts: string[] = []
  for (let number = from, length = 0; number < feed.next; number++) {
    const text = feed.texts[number % feed.keep] ?? 'J'
    length += text.length + 1
    if (length > MAX_ANSWER_LENGTH) break
    texts.push(text)
  }
  return texts
}
