// Notices that the field of a session has got another feed than the one which its client reads.
import type { Feed } from '../../src/feed.js'
import { Refusal } from '../calls.js'
import { type Fields, feedOf } from '../objects.js'
import { notify, type Read, type Session, unwatch } from './links.js'

/** A client never says that a reader has left, so only its latest readers are remembered. */
const MAX_READS = 256

const replaced = (field: string): Refusal =>
  new Refusal('ERR_PROGRAM_FEED_GAP', `the session has put another feed into ${field}, whose positions are its own; begin a new loop`)

/** Remembers which feed a reader has got. @throws Refusal if it had another one before, since its position belongs to that. */
export function noteRead(session: Session, read: Read): void {
  const reads = (session.reads ??= [])
  const former = reads.find(({ reader }) => reader === read.reader)
  if (former !== undefined && former.feed !== read.feed) throw replaced(read.field)
  if (former === undefined && reads.push(read) > MAX_READS) reads.shift()
}

/** Ends the readers whose field no longer has their feed. One that does not hear of it now is told when it resumes. */
export function endReplacedReads(session: Session): void {
  const { link, reads, slot, target } = session
  if (reads === undefined) return
  for (let at = 0; at < reads.length; at++) {
    const read = reads[at]
    const feed = read?.feed
    if (read === undefined || feed === undefined || feed === feedIn(target, read.field)) continue
    read.feed = undefined
    const { code, name, message } = replaced(read.field).failure
    if (link !== undefined) notify(link, ['page', slot, `E${JSON.stringify({ code, name, message })}`, read.reader, 0, 0])
    if (!reads.some((other) => other.feed === feed)) unwatch(session, feed)
  }
}

function feedIn(target: Fields, field: string): Feed<never> | undefined {
  try {
    return feedOf(target, field)
  } catch {
    return undefined
  }
}
