// Carries out what gateways ask for their sockets. class-protocol.ts of @dwcp/interface has the forms.

import { CLASS_ANSWER, isLinkRequest, type SocketOrder, type SocketRequest } from '@dwcp/interface/internal'
import { Feed } from '../../src/feed.js'
import { readValue, writeWithin } from '../../src/messages/values.js'
import { fromBase64 } from '../bytes.js'
import { answer, type Held, Refusal, refuse, turn, whenDone } from '../calls.js'
import { oldestOf, onPush } from '../feeds.js'
import { requireRoom } from '../full-heap.js'
import { home } from '../home.js'
import { host, RUN_JOBS } from '../host.js'
import { Response } from '../http.js'
import { requestOf } from '../object-requests.js'
import { callMethod, type Fields, feedOf, keepObject, objects, tryObject } from '../objects.js'
import { numbering } from '../outbox.js'
import { feedsOf, isOverrun, joins, type Link, links, notify, poll, type Session, together, watch } from './links.js'
import { endReplacedReads, noteRead } from './replaced-feeds.js'
import {
  addSession,
  attach,
  beginCall,
  detach,
  dropLink,
  endSession,
  isSession,
  keepResult,
  keepSweeping,
  sessions,
  sessionsOf,
} from './sessions.js'

const MAX_RESULT_LENGTH = 256 << 10
const MAX_PAGE_LENGTH = 64 << 10
/** Our client has at most 256 calls open, and confirms their results with its next call. */
const MAX_RESULTS = 1024
const MAX_RESULTS_LENGTH = 16 << 20
const STOPPED = 'this call has stopped the program, as in an endless loop or for lack of memory (maxHeapBytes), and was undone'

/** The joins that are under way, and the objects whose sessions are about to be reviewed. */
const joining = new WeakSet<Held>()
const toReview = new Set<string>()

// Any code of the object may have put a new feed into a session. Its first event is the last moment to notice that.
// Most new feeds are those of a join, and looking at all sessions for each would make joins slower with each client.
onPush.push((feed) => {
  if (sessions.size === 0 || feed.next - (feed.first ?? 0) > 1) return
  const { call: held, owner } = turn
  if (owner === undefined || toReview.has(owner.name) || (held !== undefined && joining.has(held))) return
  for (const link of links.values()) if (link.watches.has(feed)) return
  toReview.add(owner.name)
  queueMicrotask(() => {
    toReview.delete(owner.name)
    sessionsOf(owner.name)?.forEach(review)
  })
})

export function serveSockets(held: Held, name: string, request: SocketRequest): void {
  if (request[0] === 'join') return join(held, name, request)
  if (home.isOwn) throw new Refusal('ERR_PROGRAM_BAD_REQUEST', 'this request is for the shard, and not for one object')
  turn.call = undefined
  if (request[0] === 'find')
    return answer(held, sessions.get(request[1])?.name === name ? `J"${numbering.incarnation}"` : CLASS_ANSWER.unknown)
  if (!isLinkRequest(request)) throw new Refusal('ERR_PROGRAM_BAD_REQUEST', 'this is no request of a gateway')
  const link = links.get(request[1]) ?? (request[0] === 'send' && request[2] === 1 ? addLink(request[1]) : undefined)
  if (link !== undefined && isOverrun(link)) dropLink(link)
  if (link === undefined || isOverrun(link)) return answer(held, CLASS_ANSWER.unknown)
  link.silentSweeps = 0
  if (request[0] === 'poll') return poll(held, link, request[2])
  const [, , batch, orders] = request
  // A gateway repeats a batch whose answer it has not got.
  if (batch > link.lastBatch) together(() => orders.forEach((order) => carryOut(link, order)))
  link.lastBatch = Math.max(link.lastBatch, batch)
  answer(held, CLASS_ANSWER.batchDone)
}

/** Carries out one order in an own heap. @param lastWatch - Where its watches begin if the link is new here. No other heap uses those. */
export function serveOrder(id: string, lastWatch: number, order: SocketOrder): void {
  carryOut(links.get(id) ?? newLink(id, lastWatch), order)
}

function newLink(id: string, lastWatch: number): Link {
  return { id, sessions: new Map(), watches: new Map(), notices: [], first: 0, noticesLength: 0, lastBatch: 0, lastWatch, silentSweeps: 0 }
}

function addLink(id: string): Link {
  const link = newLink(id, 0)
  links.set(id, link)
  keepSweeping()
  return link
}

function join(held: Held, name: string, [, id, method, isPlain, url, headers]: SocketRequest & { 0: 'join' }): void {
  if (held.ticket === -1) throw new Refusal('ERR_PROGRAM_BAD_REQUEST', 'too many calls wait for their answer', { isFull: true })
  held.method = held.route = method
  const before = new Map<Feed<never>, number>()
  if (isPlain) joins.add(before)
  joining.add(held)
  held.afterAnswer = [() => joins.delete(before), () => joining.delete(held)]
  const object = tryObject(held, name)
  const request = requestOf([name, 'GET', url, headers], undefined)
  whenDone(held, callMethod(object, method, [request]), (value) => {
    if (held.isAnswered) return
    if (objects.get(name) !== object) throw new Error('the object was deleted')
    if (typeof value !== 'object' || value === null || value === object || isSession(value))
      throw new TypeError(`${method}(request) must return a new object for each client, or throw to refuse it`)
    const target: Fields = Object(value)
    if (value instanceof Response) throw new TypeError(`${method}(request) must throw to refuse`)
    keepObject(object)
    const starts = isPlain ? feedsOf(target).map((feed) => [feed, before.get(feed) ?? feed.next] as const) : undefined
    const counts = { slot: 0, last: 0, resultsLength: 0, silentSweeps: 0 }
    addSession({ id, name, target, isPlain, link: undefined, results: undefined, watched: [], starts, ...counts })
    answer(held, `J"${numbering.incarnation}"`)
  })
}

function carryOut(link: Link, order: SocketOrder): void {
  if (order[0] === 'attach') return begin(link, order[1], sessions.get(order[2]))
  const session = link.sessions.get(order[1])
  if (session === undefined || !sessions.has(session.id)) return
  if (order[0] === 'call') call(session, link, order)
  else if (order[0] === 'message') takeMessage(session, order[3] ? fromBase64(order[2]) : order[2])
  else if (order[0] === 'follow') follow(session, link, order)
  else if (order[0] === 'keep') {
    for (const number of session.results?.keys() ?? []) if (!order[2].includes(number)) dropResult(session, number)
  } else if (order[0] === 'fail') {
    const [, , number, message = STOPPED, received = []] = order
    for (const one of received) dropResult(session, one)
    if (session.isPlain || number !== session.last + 1) endSession(session, message)
    else keepResult(session, ++session.last, errorText({ code: 'ERR_PROGRAM_STOPPED', name: 'ProgramError', message }))
  } else {
    detach(session)
    if (order[2]) endSession(session, '')
  }
}

function begin(link: Link, slot: number, session: Session | undefined): void {
  if (session === undefined) return notify(link, ['end', slot, 'the session has ended', false])
  attach(session, link, slot)
  for (const [feed, start] of session.starts ?? []) sendAll(session, link, feed, Math.max(start, oldestOf(feed)))
  session.starts = undefined
}

function sendAll(session: Session, link: Link, feed: Feed<never>, start: number): void {
  let from = start
  do from = sendPage(session, link, { feed, reader: 0, from })
  while (from < feed.next)
}

/** Follows a change of the feeds in a session's fields. A plain socket cannot ask for a new feed, so it gets it unasked. */
function review(session: Session): void {
  const { isPlain, link, target, watched } = session
  if (!isPlain) endReplacedReads(session)
  else if (link !== undefined) for (const feed of feedsOf(target)) if (!watched.includes(feed)) sendAll(session, link, feed, oldestOf(feed))
}

function call(session: Session, link: Link, order: SocketOrder & { 0: 'call' }): void {
  const number = order[2]
  const received = order[5]
  for (let i = 0; i < received.length; i++) dropResult(session, received[i] ?? 0)
  if (number <= session.last) {
    const kept = session.results?.get(number)
    return kept ? notify(link, ['result', session.slot, kept, number]) : undefined
  }
  if (number !== session.last + 1) return endSession(session, 'a call has overtaken another')
  session.results ??= new Map()
  if (session.results.size >= MAX_RESULTS || session.resultsLength > MAX_RESULTS_LENGTH)
    return endSession(session, 'the client has left too many results unconfirmed')
  session.last = number
  session.results.set(number, '')
  const method = order[3]
  const onAnswer = (text: string): void => {
    review(session)
    keepResult(session, number, text[0] === 'E' ? errorText(JSON.parse(text.slice(1))) : text)
  }
  const held: Held = { ticket: undefined, method, route: method, isAnswered: false, onAnswer }
  beginCall(session, held)
  try {
    requireRoom(held)
    const args = readValue(order[4])
    if (!Array.isArray(args)) throw new Refusal('ERR_PROGRAM_BAD_REQUEST', 'the arguments of a call must be a list')
    if (method === 'closed') throw new Refusal('ERR_PROGRAM_NO_MEMBER', 'a client cannot call closed()')
    whenDone(held, callMethod(session.target, method, args), (value) => {
      const text = writeWithin(value, MAX_RESULT_LENGTH)
      if (text.length > MAX_RESULT_LENGTH)
        throw new RangeError(`the result takes ${text.length} characters; ${MAX_RESULT_LENGTH} are allowed`)
      answer(held, text)
    })
  } catch (thrown) {
    refuse(held, thrown)
  }
  host(RUN_JOBS)
}

function takeMessage(session: Session, data: string | Uint8Array): void {
  const held: Held = { ticket: undefined, method: 'message', route: 'message', isAnswered: false, onAnswer: () => review(session) }
  beginCall(session, held)
  try {
    requireRoom(held)
    whenDone(held, callMethod(session.target, 'message', [data]), () => answer(held, 'J'))
  } catch (thrown) {
    refuse(held, thrown)
  }
  host(RUN_JOBS)
}

function dropResult(session: Session, number: number): void {
  const text = session.results?.get(number)
  if (!text) return
  session.results?.delete(number)
  session.resultsLength -= text.length
}

function follow(session: Session, link: Link, [, slot, reader, name, position]: SocketOrder & { 0: 'follow' }): void {
  try {
    const feed = feedOf(session.target, name)
    noteRead(session, { reader, field: name, feed })
    Feed.renumber(feed)
    const oldest = oldestOf(feed)
    const next = feed.next
    const from = position === 'oldest' ? oldest : position === 'next' ? next : position
    if (from < oldest || from > next)
      throw new Refusal('ERR_PROGRAM_FEED_GAP', `the feed has no event ${from}: it begins at ${oldest}, and its next is ${next}`)
    sendPage(session, link, { feed, reader, from })
  } catch (thrown) {
    const failure = thrown instanceof Refusal ? thrown.failure : { code: 'ERR_PROGRAM_THREW', name: 'Error', message: String(thrown) }
    notify(link, ['page', slot, errorText(failure), reader, 0, 0])
  }
}

/** Gives the position after the page. */
function sendPage(session: Session, link: Link, { feed, reader, from }: { feed: Feed<never>; reader: number; from: number }): number {
  const texts: string[] = []
  for (let length = 0; from + texts.length < feed.next;) {
    const text = feed.texts[(from + texts.length) % feed.keep] ?? 'J'
    length += text.length + 1
    if (length > MAX_PAGE_LENGTH && texts.length > 0) break
    texts.push(text)
  }
  const next = from + texts.length
  notify(link, ['page', session.slot, texts.join('\n'), reader, from, next === feed.next ? watch(session, link, feed) : 0])
  return next
}

/** A client learns nothing of the program's source. The log has the stack. */
function errorText({ code, name, message }: { readonly code: string; readonly name: string; readonly message: string }): string {
  return `E${JSON.stringify({ code, name, message })}`
}
