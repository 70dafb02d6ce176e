import { writeValue } from './messages/values.js'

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
  /** The number that the next event gets. The first has 0. */
  next = 0
  /** It has no event before this one, even if `keep` has room for it. Feeds of former versions lack it. @internal */
  declare first?: number
  /** Event n is at n % keep. @internal */
  readonly texts: string[] = []

  /** Tells the runtime of a new event. @internal */
  static onPush: ((feed: Feed<never>) => void) | undefined

  constructor({ keep = 1000 }: FeedOptions = {}) {
    if (!Number.isSafeInteger(keep) || keep < 1) throw new RangeError(`keep is ${keep}; it must be a whole number of at least 1`)
    this.keep = keep
  }

  get [Symbol.toStringTag](): 'Feed' {
    return 'Feed'
  }

  /** Adds a copy of the event. @throws TypeError if it is not data, and RangeError if it takes more than 262,144 characters. */
  push(event: Event): void {
    const text = writeValue(event)
    if (text.length > MAX_EVENT_LENGTH) throw new RangeError(`the event takes ${text.length} characters; ${MAX_EVENT_LENGTH} are allowed`)
    this.texts[this.next++ % this.keep] = text
    Feed.onPush?.(this)
  }
}
