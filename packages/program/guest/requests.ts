// Reads a request and carries it out. src/messages/frames.ts is the other side.
import { readValue, toJson, writeValue } from '../src/messages/values.js'
import { textOf } from './bytes.js'
import { answer, type Held, Refusal, refuse, turn, whenDone } from './calls.js'
import { log } from './console.js'
import { readFeed } from './feeds.js'
import { Received, Request, Response } from './http.js'
import { callMethod, feedOf, objectNamed } from './objects.js'
import { dropEffect, pollEffects, settleEffect } from './outbox.js'
import { dropTimer } from './timers.js'

/** What the runtime tells itself through a trap, which undoes everything else. */
export interface Note {
  readonly timer?: number
  readonly effect?: number
  readonly message?: string
  readonly stack?: string
}

const UNEXPLAINED = 'the program was stopped because it did not return in time (stopTimeoutMs), as in an endless loop, or has crashed'

export function serveRequest(ticket: number, head: string, body?: Uint8Array): void {
  const held = { ticket, isAnswered: false }
  const kind = head[0]
  turn.call = kind === 'F' || kind === '!' ? undefined : held
  turn.cause = undefined
  try {
    if (ticket < 0) throw new Refusal('ERR_PROGRAM_BAD_REQUEST', 'too many calls wait for their answer; this one was not carried out')
    const list = listOf(head)
    if (kind === '!') return serveNode(held, list, body ?? new Uint8Array(0))
    if (kind === 'F') return readFeed(held, feedOf(objectNamed(list[0]), list[1]), list[2])
    if (kind === 'H') return serveHttp(held, list, body)
    const result = callMethod(objectNamed(list[0]), list[1], list.slice(2))
    whenDone(held, result, (value) => answer(held, kind === 'J' && value !== undefined ? `J${toJson(value)}` : writeValue(value)))
  } catch (thrown) {
    refuse(held, thrown)
  }
}

function listOf(head: string): unknown[] {
  try {
    const list = 'JPDFH!'.includes(head.charAt(0)) ? readValue(head) : undefined
    if (Array.isArray(list)) return list
  } catch {
    // It is refused below.
  }
  throw new Refusal('ERR_PROGRAM_BAD_REQUEST', 'this workload is a class, and the request is no call; use client.program or `dwcp call`')
}

function serveHttp(held: Held, [name, method, url, pairs]: unknown[], body: Uint8Array | undefined): void {
  const object = objectNamed(name)
  const { fetch } = object
  if (typeof fetch !== 'function') throw new Refusal('ERR_PROGRAM_NO_MEMBER', 'the program has no method fetch(request)', { what: 'fetch' })
  const hasBody = method !== 'GET' && method !== 'HEAD'
  const received = new Received(Array.isArray(pairs) ? pairs : [], (hasBody && body) || null)
  const request = new Request(url, { method: String(method), body: received })
  whenDone(held, Reflect.apply(fetch, object, [request]), (response) => {
    if (!(response instanceof Response)) throw new TypeError('fetch(request) must return a Response')
    const head = `H${JSON.stringify([response.status, response.statusText, Response.pairsOf(response), ''])}`
    const bytes = Response.read(response)
    if (bytes instanceof Uint8Array) answer(held, head, bytes)
    else
      whenDone(
        held,
        bytes.then((whole) => answer(held, head, whole)),
        () => {},
      )
  })
}

function serveNode(held: Held, [what, number]: unknown[], body: Uint8Array): void {
  if (what === 'effects') return pollEffects(held, Number(number))
  if (what === 'result') settleEffect(Number(number), body)
  else if (what === 'trapped') giveUp(JSON.parse(textOf(body)))
  else throw new Refusal('ERR_PROGRAM_BAD_REQUEST', `the program is older than the request ${JSON.stringify(what)}`)
  answer(held, 'J')
}

/** Drops the timer or the effect that has led to a trap, since it would do so again, and fails the call that waited for it. */
function giveUp({ timer, effect, message = UNEXPLAINED, stack = '' }: Note): void {
  const call = effect === undefined ? dropTimer(timer) : dropEffect(effect)
  const { failure } = new Refusal('ERR_PROGRAM_STOPPED', message)
  if (call !== undefined && !call.isAnswered) answer(call, `E${JSON.stringify({ ...failure, stack })}`)
  else log(`${effect === undefined ? 'a timer' : 'the result of an effect'} was dropped: ${message}\n${stack}`)
}
