// Serves HTTP requests to objects, also those of visitors whom the class must let in first, and lists the objects' names.
import { MAX_ANSWER_LENGTH } from '@dwcp/interface/internal'
import { answer, type Held, Refusal, whenDone } from './calls.js'
import { log } from './console.js'
import { isHidden } from './hidden-members.js'
import { Received, Request, Response } from './http.js'
import { type Fields, feedOf, isOnTrial, keepObject, methodOf, objects, objectToCall, tryObject } from './objects.js'
import { respond } from './streams/responses.js'

/** Calls `fetch`. */
export function serveHttp(held: Held, list: unknown[], body: Uint8Array | undefined): void {
  callFetch(held, objectToCall(held, list[0], 'fetch', true), requestOf(list, body))
}

/** Asks the class's check, and then calls `fetch` or lets a reader go on to a feed. A new object stays only if all of that succeeds. */
export function serveVisitor(held: Held, list: unknown[], body: Uint8Array | undefined): void {
  const { check, feed, from }: Record<string, unknown> = Object(list[4])
  const object = tryObject(held, list[0])
  const method = methodOf(object, check)
  const refusalFor = (thrown: unknown): Response => {
    if (thrown instanceof Response) return thrown
    const { status }: Record<string, unknown> = Object(thrown)
    if (typeof status === 'number' && status >= 400 && status < 500) return new Response(null, { status })
    log(`${String(check)} has refused a visitor:`, thrown)
    return new Response(null, { status: 403 })
  }
  const decide = (verdict: unknown): void => {
    // The object was deleted meanwhile, and the visitor has been told.
    if (held.isAnswered) return
    if (verdict instanceof Response) return respond(held, verdict)
    if (verdict !== true) {
      if (verdict !== false) log(`${String(check)} has refused a visitor, since it has returned neither true, false nor a Response`)
      return respond(held, new Response(null, { status: 403 }))
    }
    if (feed === undefined) return callFetch(held, object, requestOf(list, body))
    const { first = 0, next } = feedOf(object, feed)
    if (typeof from === 'number' && (from < first || from > next))
      throw new Refusal('ERR_PROGRAM_FEED_GAP', `the feed has no event ${from}, and its next is ${next}`)
    keepObject(object)
    answer(held, 'H[100,"",[],""]')
  }
  let verdict: unknown
  try {
    verdict = Reflect.apply(method, object, [requestOf(list, undefined)])
  } catch (thrown) {
    verdict = refusalFor(thrown)
  }
  whenDone(held, verdict instanceof Promise ? verdict.catch(refusalFor) : verdict, decide)
}

/** Answers with the first names in their order, and with how many there are from there on. */
export function listObjects(held: Held, [prefix, after, limit]: unknown[]): void {
  const start = String(prefix)
  const found = new Array<string>()
  objects.forEach((object, name) => {
    if (name > String(after) && name.startsWith(start) && !isOnTrial(object)) found.push(name)
  })
  const names = found.toSorted().slice(0, Number(limit))
  let length = 0
  const fitting = names.filter((name) => (length += JSON.stringify(name).length + 1) <= MAX_ANSWER_LENGTH)
  answer(held, `J${JSON.stringify({ names: fitting, count: found.length })}`)
}

export function requestOf([, method, url, pairs]: unknown[], body: Uint8Array | undefined): Request {
  const hasBody = method !== 'GET' && method !== 'HEAD'
  return new Request(url, { method: String(method), body: new Received(Array.isArray(pairs) ? pairs : [], (hasBody && body) || null) })
}

function callFetch(held: Held, object: Fields, request: Request): void {
  const fetch = isHidden(object, 'fetch') ? undefined : object['fetch']
  if (typeof fetch !== 'function') throw new Refusal('ERR_PROGRAM_NO_MEMBER', 'the program has no method fetch(request)', { what: 'fetch' })
  whenDone(held, Reflect.apply(fetch, object, [request]), (response) => {
    if (!(response instanceof Response)) throw new TypeError('fetch(request) must return a Response')
    if (response.status < 400) keepObject(object)
    respond(held, response)
  })
}
