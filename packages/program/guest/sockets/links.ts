// What a shard has for each gateway. A gateway holds one request, whatever the number of its sockets and feeds, and confirms what it has got.
import { MAX_ANSWER_LENGTH, MAX_UNCONFIRMED_LENGTH, type SocketNotice } from '@dwcp/interface/internal'
import { Feed } from '../../src/feed.js'
import { answer, type Held } from '../calls.js'
import { home, tellShard } from '../home.js'
import { type Fields, isOffered } from '../objects.js'

/** One client. It and its link are plain data, so that an upgrade carries them. */
export interface Session {
  /** The secret with which its client resumes. */
  readonly id: string
  /** The name of its object. */
  readonly name: string
  /** What the class has returned for it. */
  readonly target: Fields
  readonly isPlain: boolean
  link: Link | undefined
  slot: number
  /** The number of its last call. */
  last: number
  /** The results that its client has not confirmed. That of a call which still waits is empty. */
  results: Map<number, string> | undefined
  resultsLength: number
  watched: Feed<never>[]
  /** Where the feeds of a plain socket were when it began to join. */
  starts: (readonly [Feed<never>, number])[] | undefined
  /** The readers of a typed client. It is absent until the first one. */
  reads?: Read[]
  silentSweeps: number
}

export interface Read {
  /** The client's number for it. */
  readonly reader: number
  readonly field: string
  /** Is undefined once the field has got another feed. */
  feed: Feed<never> | undefined
}

export interface Link {
  readonly id: string
  readonly sessions: Map<number, Session>
  readonly watches: Map<Feed<never>, { readonly id: number; next: number; sessions: number }>
  readonly notices: SocketNotice[]
  /** The position of the first of `notices`. */
  first: number
  noticesLength: number
  lastBatch: number
  lastWatch: number
  silentSweeps: number
}

/** What a notice takes beside its text, at most. */
const NOTICE_LENGTH = 40

export const links: Map<string, Link> = new Map()
/** For each join that is under way, where the feeds were that have been pushed to since it began. */
export const joins: Set<Map<Feed<never>, number>> = new Set()
const polls = new Map<string, Held>()
let isFlushDue = false

export const isOverrun = (link: Link): boolean => link.noticesLength > MAX_UNCONFIRMED_LENGTH

export function notify(link: Link, notice: SocketNotice): void {
  if (home.isOwn) return tellShard(['notice', link.id, notice])
  if (link.noticesLength > MAX_UNCONFIRMED_LENGTH) return
  link.notices.push(notice)
  link.noticesLength += notice[2].length + NOTICE_LENGTH
  if (isFlushDue) return
  isFlushDue = true
  queueMicrotask(flush)
}

/** Sends all notices that `run` causes in one answer. */
export function together(run: () => void): void {
  isFlushDue = true
  try {
    run()
  } finally {
    flush()
  }
}

function flush(): void {
  isFlushDue = false
  for (const link of links.values()) if (link.notices.length > 0) answerPoll(link)
}

export function poll(held: Held, link: Link, from: number): void {
  const confirmed = link.notices.splice(0, from - link.first)
  for (let i = 0; i < confirmed.length; i++) link.noticesLength -= (confirmed[i]?.[2].length ?? 0) + NOTICE_LENGTH
  link.first += confirmed.length
  answerPoll(link)
  polls.set(link.id, held)
  if (link.notices.length > 0 || held.ticket === -1) answerPoll(link)
}

export function answerPoll({ id, first, notices, noticesLength }: Link): void {
  const held = polls.get(id)
  if (held === undefined) return
  polls.delete(id)
  let count = noticesLength <= MAX_ANSWER_LENGTH ? notices.length : 0
  for (let length = 0; count < notices.length; count++) {
    length += (notices[count]?.[2].length ?? 0) + NOTICE_LENGTH
    if (length > MAX_ANSWER_LENGTH && count > 0) break
  }
  answer(held, `J${JSON.stringify([first, notices.slice(0, count)])}`)
}

/** From now on the session's link gets each event of the feed. Gives the number under which it does. */
export function watch(session: Session, link: Link, feed: Feed<never>): number {
  const found = link.watches.get(feed) ?? { id: ++link.lastWatch, next: feed.next, sessions: 0 }
  link.watches.set(feed, found)
  if (!session.watched.includes(feed)) {
    session.watched.push(feed)
    found.sessions++
  }
  return found.id
}

export function unwatch({ link, watched }: Session, feed: Feed<never>): void {
  const at = watched.indexOf(feed)
  if (at < 0) return
  watched.splice(at, 1)
  const found = link?.watches.get(feed)
  if (found !== undefined && --found.sessions === 0) link?.watches.delete(feed)
}

export function unlink(session: Session): void {
  const { link } = session
  if (link === undefined) return
  for (const feed of [...session.watched]) unwatch(session, feed)
  link.sessions.delete(session.slot)
  session.link = undefined
  if (home.isOwn && link.sessions.size === 0) links.delete(link.id)
}

/** Passes the newest event of a feed on. It is copied at once, so no burst can outrun a feed's `keep`. */
export function passOn(feed: Feed<never>): void {
  const position = feed.next - 1
  if (joins.size > 0) for (const starts of joins) if (!starts.has(feed)) starts.set(feed, position)
  if (links.size === 0) return
  links.forEach((link) => {
    const found = link.watches.get(feed)
    if (found === undefined || found.next > position) return
    found.next = position + 1
    notify(link, ['event', found.id, feed.texts[position % feed.keep] ?? 'J', position])
  })
}

/** The feeds in the fields of a session that a client may reach. */
export function feedsOf(target: Fields): Feed<never>[] {
  return [...new Set(Object.entries(target).flatMap(([name, value]) => (value instanceof Feed && isOffered(target, name) ? [value] : [])))]
}
