import { writeWithin } from './messages/values.js'

/** The options of a {@link Feed}. @public */
export interface FeedOptions {
  /** How many of the last events the feed keeps. @defaultValue 1000 */
  readonly keep?: number
}

/** So that an event fits into an answer, whatever its characters. */
const MAX_EVENT_LENGTH = 256 << 10

/**
 * A list of events that clients follow. Put it into a field of the class. A reader gets each event once and in order, and only after the
 * event is durable. The feed knows nothing of connections, so a move breaks none.
 *
 * @public
 * @example
 * ```ts
 * import { Feed } from '@dwcp/program'
 * export default class Room {
 *   said = new Feed<string>()
 *   say(text: string) {
 *     this.said.push(text)
 *   }
 * }
 * ```
 */
export class Feed<Event = unknown> {
  /** How many of the last events the feed keeps. */
  readonly keep: number
  /** The number that the next event gets. The first has 0, unless the workload was reverted or has deleted an object. */
  next = 0
  /** It has no event before this one, even if `keep` has room for it. Feeds of former versions lack it. @internal */
  declare first?: number
  /** Event n is at n % keep. @internal */
  readonly texts: string[] = []

  /** Tells the runtime of a new event. @internal */
  static onPush: ((feed: Feed<never>) => void) | undefined

  /** The lowest position that is not used up. A revert raises it. @internal */
  static firstPosition = 0

  /** Where a new feed begins. Deleting an object raises it, so that the next one of that name repeats no position. @internal */
  static start = 0

  /** The highest `next` that any feed has had. @internal */
  static highest = 0

  /** Moves the events of a feed above the positions that are used up. @internal */
  static renumber(feed: Feed<never>): void {
    const { firstPosition } = Feed
    const { keep, next } = feed
    if (next >= firstPosition) return
    const oldest = Math.max(feed.first ?? 0, next - keep)
    const texts = feed.texts.splice(0)
    for (let at = 0; at < next - oldest; at++) feed.texts[(firstPosition + at) % keep] = texts[(oldest + at) % keep] ?? 'J'
    Object.assign(feed, { first: firstPosition, next: firstPosition + next - oldest })
  }

  constructor({ keep = 1000 }: FeedOptions = {}) {
    if (!Number.isSafeInteger(keep) || keep < 1) throw new RangeError(`keep is ${keep}; it must be a whole number of at least 1`)
    this.keep = keep
    if (Feed.start > 0) this.first = this.next = Feed.start
    Feed.renumber(this)
  }

  get [Symbol.toStringTag](): 'Feed' {
    return 'Feed'
  }

  /** Adds a copy of the event. @throws TypeError if it is not data, and RangeError if it takes more than 262,144 characters. */
  push(event: Event): void {
    const text = writeWithin(event, MAX_EVENT_LENGTH)
    if (text.length > MAX_EVENT_LENGTH) throw new RangeError(`the event takes ${text.length} characters; ${MAX_EVENT_LENGTH} are allowed`)
    Feed.renumber(this)
    this.texts[this.next++ % this.keep] = text
    if (this.next > Feed.highest) Feed.highest = this.next
    Feed.onPush?.(this)
  }
}
