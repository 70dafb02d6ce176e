// Reads a request and carries it out. src/messages/frames.ts is the other side.

import { BODY_METHOD, CLASS_REQUEST, MAX_MESSAGE_BYTES, SOCKETS_METHOD } from '@dwcp/interface/internal'
import { jsonWithin, readValue, writeWithin } from '../src/messages/values.js'
import { textOf } from './bytes.js'
import { answer, countUnderWay, drain, type Held, Refusal, refuse, runAs, turn, waiting, whenDone } from './calls.js'
import { logError } from './console.js'
import { mayHaveToWait, serveEnv, waitsForEnv } from './early-requests.js'
import { waitForFeeds } from './feed-waits.js'
import { dismissReader, readFeed } from './feeds.js'
import { requireRoom } from './full-heap.js'
import { GRANT, HOLD, host, RUN_JOBS } from './host.js'
import { listObjects, serveHttp, serveVisitor } from './object-requests.js'
import { callMethod, feedToRead, objectToCall } from './objects.js'
import { dropEffect, pollEffects, servePoll, settleEffect } from './outbox.js'
import { serveShard } from './shard-requests.js'
import { serveSockets } from './sockets/socket-requests.js'
import { readResponse, resumeResponses } from './streams/responses.js'
import { addTimer, dropTimer } from './timers.js'

/** What the runtime tells itself through a trap, which undoes everything else. */
export interface Note {
  readonly timer?: number
  readonly effect?: number
  readonly message?: string
  readonly stack?: string
}

const LETTERS = Object.values(CLASS_REQUEST).join('')
const UNEXPLAINED = 'the program was stopped because it did not return in time (stopTimeoutMs), as in an endless loop, or has crashed'

/** The node repeats its notice of an upgrade within this time. So the program goes on by itself if the upgrade fails or the node dies. */
const DRAIN_MS = 1000

let drainTimer: number | undefined

export function serveRequest(ticket: number, head: string, body?: Uint8Array): void {
  const held: Held = { ticket, method: '', route: '', isAnswered: false }
  if (head[0] === CLASS_REQUEST.node || !mayHaveToWait() || !waitsForEnv(held, () => serve(held, head, body))) serve(held, head, body)
}

function serve(held: Held, head: string, body: Uint8Array | undefined): void {
  const { ticket = 0 } = held
  const kind = head[0]
  turn.call = kind === CLASS_REQUEST.feedRead || kind === CLASS_REQUEST.feedWaits || kind === CLASS_REQUEST.node ? undefined : held
  turn.cause = undefined
  runAs(undefined)
  try {
    const list = listOf(head)
    if (kind === CLASS_REQUEST.node) return serveShard(held, list) ? undefined : serveNode(held, list, body ?? new Uint8Array(0))
    if (kind === CLASS_REQUEST.feedRead) return readFeed(held, feedToRead(held, list[0], list[1], list[2]), list[2])
    if (kind === CLASS_REQUEST.feedWaits) return waitForFeeds(held, list)
    if (kind === CLASS_REQUEST.names) return listObjects(held, list)
    if (kind === CLASS_REQUEST.jsonCall && list[1] === SOCKETS_METHOD) return serveSockets(held, String(list[0]), Object(list.slice(2)))
    if (kind === CLASS_REQUEST.plainCall && list[1] === BODY_METHOD) return readResponse(held, list[2], list[3] ?? undefined)
    const isHttp = kind === CLASS_REQUEST.http || kind === CLASS_REQUEST.visit
    if (isHttp) held.takesPieces = list[5] === true
    held.method = isHttp ? 'fetch' : String(list[1])
    held.route = isHttp ? `${String(list[1])} ${String(list[2]).split('?', 1).join()}` : held.method
    if (!isHttp && body !== undefined && body.length > 0) held.chainMs = Number(textOf(body)) || 0
    requireRoom(held)
    if (ticket < 0) admit(held)
    if (kind === CLASS_REQUEST.http) serveHttp(held, list, body)
    else if (kind === CLASS_REQUEST.visit) serveVisitor(held, list, body)
    else {
      const isJson = kind === CLASS_REQUEST.jsonCall
      const result = callMethod(objectToCall(held, list[0], list[1]), list[1], list.slice(2))
      whenDone(held, result, (value) =>
        answer(held, isJson && value !== undefined ? `J${jsonWithin(value, MAX_MESSAGE_BYTES)}` : writeWithin(value, MAX_MESSAGE_BYTES)),
      )
    }
    if (held.ticket === -1) answerInThisTurn(held)
  } catch (thrown) {
    refuse(held, thrown)
  }
}

/** Decides on a call that the node has no room to hold. It may be the one that lets the others go, unless it is one more of them. */
function admit(held: Held): void {
  dismissReader()
  held.ticket = host(HOLD)
  if (held.ticket >= 0) return
  for (const { route } of waiting) {
    if (route === held.route)
      throw new Refusal('ERR_PROGRAM_BAD_REQUEST', 'too many calls wait for their answer; this one was not carried out', { isFull: true })
  }
}

function answerInThisTurn(held: Held): void {
  host(RUN_JOBS)
  if (held.isAnswered) return
  // The call may have let others go.
  held.ticket = host(HOLD)
  if (held.ticket >= 0) return
  const message = 'too many calls wait for their answer; this one has begun and continues, but its result cannot be awaited'
  refuse({ ...held }, new Refusal('ERR_PROGRAM_INTERRUPTED', message))
  held.ticket = undefined
}

function listOf(head: string): unknown[] {
  try {
    const list = LETTERS.includes(head.charAt(0)) ? readValue(head) : undefined
    if (Array.isArray(list)) return list
  } catch (thrown) {
    // Text that is no value at all is refused below.
    if (thrown instanceof RangeError) throw new Refusal('ERR_PROGRAM_BAD_REQUEST', thrown.message)
  }
  throw new Refusal('ERR_PROGRAM_BAD_REQUEST', 'this workload is a class, and the request is no call; use client.program or `dwcp call`')
}

function serveNode(held: Held, [what, number, memoryBytes]: unknown[], body: Uint8Array): void {
  if (what === 'effects' && held.ticket === -1) throw new Refusal('ERR_PROGRAM_BAD_REQUEST', 'too many requests of the node wait')
  if (what === 'effects' && typeof memoryBytes === 'number') host(GRANT, memoryBytes)
  if (what === 'effects') return pollEffects(held, Number(number))
  if (what === 'env') return serveEnv(held, number === undefined ? undefined : Object(number))
  if (what === 'result') settleEffect(Number(number), body)
  else if (what === 'drain') setDrain(Number(number))
  else if (what === 'trapped') giveUp(JSON.parse(textOf(body)))
  else throw new Refusal('ERR_PROGRAM_BAD_REQUEST', `the program is older than the request ${JSON.stringify(what)}`)
  answer(held, 'J')
}

function setDrain(stage: number): void {
  dropTimer(drainTimer)
  drain.stage = stage
  countUnderWay(0)
  if (stage === 0) resumeResponses()
  if (stage === 0) servePoll()
  else drainTimer = addTimer(() => setDrain(0), { owner: 'runtime', dueMs: Date.now() + DRAIN_MS }).id
}

/** Drops the timer or the effect that has led to a trap, since it would do so again, and fails the call that waited for it. */
function giveUp({ timer, effect, message = UNEXPLAINED, stack = '' }: Note): void {
  const call = effect === undefined ? dropTimer(timer) : dropEffect(effect)
  const { failure } = new Refusal('ERR_PROGRAM_STOPPED', message)
  if (call?.ticket === undefined || call.isAnswered)
    logError(`${effect === undefined ? 'a timer' : 'the result of an effect'} was dropped: ${message}\n${stack}`)
  if (call !== undefined) answer(call, `E${JSON.stringify({ ...failure, stack })}`)
}
