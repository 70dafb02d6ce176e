// The lives of sessions: how they lose their link, how they end, and how an upgrade carries them.
import { LINK_SILENT_SWEEPS, LINK_SWEEP_MS } from '@dwcp/interface/internal'
import { answer, type Held, Refusal, refuse, runAs, turn, whenDone } from '../calls.js'
import { home, tellShard } from '../home.js'
import { objects, onForget } from '../objects.js'
import { addTimer } from '../timers.js'
import { answerPoll, isOverrun, type Link, links, notify, type Session, unlink } from './links.js'

/** What an upgrade carries. */
export interface CarriedSessions {
  readonly links: readonly Link[]
  readonly sessions: readonly Session[]
  readonly closing: readonly Session[]
}

/** How many sweeps a session outlasts without a link, so that its client can resume. */
const SESSION_SWEEPS = 6

export const sessions: Map<string, Session> = new Map()
const byTarget = new Map<unknown, Session>()
const byName = new Map<string, Set<Session>>()
/** The sessions without a link. */
const loose = new Set<Session>()
/** The sessions that have ended, and whose `closed()` has not run yet. */
const closing = new Set<Session>()
let isSweeping = false

export const isSession = (target: unknown): boolean => byTarget.has(target)

export const sessionsOf = (name: string): ReadonlySet<Session> | undefined => byName.get(name)

export function addSession(session: Session): void {
  sessions.set(session.id, session)
  byTarget.set(session.target, session)
  byName.set(session.name, (byName.get(session.name) ?? new Set<Session>()).add(session))
  if (session.link === undefined) loose.add(session)
  if (home.isOwn) tellShard(['session', session.id, true])
  keepSweeping()
}

export function attach(session: Session, link: Link, slot: number): void {
  if (session.link !== undefined) notify(session.link, ['end', session.slot, 'the session has gone on elsewhere', false])
  unlink(session)
  loose.delete(session)
  Object.assign(session, { link, slot, silentSweeps: 0 })
  link.sessions.set(slot, session)
  links.set(link.id, link)
}

export function detach(session: Session): void {
  unlink(session)
  loose.add(session)
  keepSweeping()
}

export function dropLink(link: Link): void {
  links.delete(link.id)
  answerPoll(link)
  for (const session of link.sessions.values()) {
    detach(session)
    session.silentSweeps = link.silentSweeps
  }
}

/** Ends a session. Its socket is closed after the result of the call that is under way. */
export function endSession(session: Session, reason: string, isHeard = true): void {
  if (!sessions.delete(session.id)) return
  if (home.isOwn) tellShard(['session', session.id, false])
  byTarget.delete(session.target)
  loose.delete(session)
  const others = byName.get(session.name)
  if (others?.delete(session) && others.size === 0) byName.delete(session.name)
  closing.add(session)
  // A timer of its own lets a `closed()` that stops the program fail alone.
  const onDropped = (): void => finish(session, reason)
  const run = (): void => {
    onDropped()
    if (isHeard) callClosed(session)
  }
  addTimer(run, { owner: 'runtime', dueMs: Date.now(), onDropped })
}

function finish(session: Session, reason: string): void {
  closing.delete(session)
  loose.delete(session)
  if (session.link !== undefined) notify(session.link, ['end', session.slot, reason, true])
  unlink(session)
}

function callClosed(session: Session): void {
  const { closed } = session.target
  if (typeof closed !== 'function' || !objects.has(session.name)) return
  const held: Held = { ticket: undefined, method: 'closed', route: 'closed', isAnswered: false }
  beginCall(session, held)
  try {
    whenDone(held, Reflect.apply(closed, session.target, []), () => answer(held, 'J'))
  } catch (thrown) {
    refuse(held, thrown)
  }
}

/** The code that runs next is that of the session's object. */
export function beginCall({ name }: Session, held: Held): void {
  const object = objects.get(name)
  if (object !== undefined) held.object = object
  turn.call = held
  runAs({ name, object, call: held })
}

/** src/disconnect.ts says what it does. */
export function disconnect(target: unknown, reason: unknown = 'the program has ended the session'): void {
  const session = byTarget.get(target)
  if (session !== undefined) endSession(session, String(reason).slice(0, 1000))
}

/** The shard of an own heap watches the links, so an object whose sessions all have one needs no timer. */
export function keepSweeping(): void {
  if (isSweeping || (home.isOwn && loose.size === 0)) return
  isSweeping = true
  addTimer(sweep, { owner: 'runtime', dueMs: Date.now() + LINK_SWEEP_MS })
}

function sweep(): void {
  isSweeping = false
  for (const session of loose) if (++session.silentSweeps > SESSION_SWEEPS) endSession(session, '')
  for (const link of home.isOwn ? [] : links.values()) {
    if (++link.silentSweeps > LINK_SILENT_SWEEPS || isOverrun(link)) dropLink(link)
    else answerPoll(link)
  }
  if (links.size + sessions.size > 0) keepSweeping()
}

/** After a revert, the numbers of calls and notices no longer fit those of clients and gateways. So the clients join again. */
export function endAllSessions(): void {
  for (const link of links.values()) dropLink(link)
  for (const session of sessions.values()) endSession(session, '')
}

export function keepResult(session: Session, number: number, text: string): void {
  session.results ??= new Map()
  session.results.set(number, text)
  session.resultsLength += text.length
  if (session.link !== undefined) notify(session.link, ['result', session.slot, text, number])
}

export function sessionsToCarry(): CarriedSessions | undefined {
  if (sessions.size + closing.size === 0) return undefined
  return { links: [...links.values()], sessions: [...sessions.values()], closing: [...closing] }
}

export function takeSessions(carried: CarriedSessions): void {
  const message = 'an upgrade has ended this call while it waited; what it had done until then stays done'
  const ended = `E${JSON.stringify(new Refusal('ERR_PROGRAM_INTERRUPTED', message).failure)}`
  for (const link of carried.links) links.set(link.id, link)
  for (const session of [...carried.sessions, ...carried.closing]) {
    addSession(session)
    session.results?.forEach((text, number) => text === '' && keepResult(session, number, ended))
  }
  for (const session of carried.closing) endSession(session, 'the program has ended the session')
}

onForget.push((name) => {
  for (const session of byName.get(name) ?? []) endSession(session, 'the object was deleted', false)
})
