// The host's side of the messages. class-protocol.ts of @dwcp/interface defines them.
import { BODY_METHOD, CLASS_REQUEST, DwcpError, type FeedWaits, nodeRequestHead } from '@dwcp/interface/internal'
import { type Failure, failureOf } from './failure.js'
import { ProgramError } from './program-error.js'
import { readValue, toJson, writeValue } from './values.js'

/** A call of a method. @public */
export interface Call {
  /** The name of the object. @defaultValue `''`, the main object */
  readonly object?: string | undefined
  readonly method: string
  readonly args: readonly unknown[]
  /** `typed` carries `Date`, `Map`, `Set`, `BigInt` and bytes as they are, in both directions. @defaultValue 'typed' */
  readonly encoding?: 'typed' | 'json' | undefined
}

/** A request for the events of a feed. A number that has no event yet is answered when it has one, or with none after 20 s. @public */
export interface FeedRead {
  readonly object?: string | undefined
  readonly feed: string
  readonly from: number | 'oldest' | 'next'
}

/** Events of a feed, of which the first has the number `from`. @public */
export interface FeedEvents {
  readonly from: number
  readonly events: readonly unknown[]
}

/** An HTTP request with its whole body. @public */
export interface HttpRequest {
  readonly method: string
  readonly url: string
  readonly headers: [string, string][]
  readonly body?: Uint8Array | undefined
}

/** An HTTP response with its whole body. @public */
export interface HttpResponse {
  readonly status: number
  readonly statusText?: string
  readonly headers: [string, string][]
  readonly body: Uint8Array
  /** Where the response came from, after redirects. */
  readonly url?: string
}

/** What a program wants done outside of itself. @public */
export type Effect = {
  /** Counts from 1. */
  readonly id: number
  /** Is random, and is chosen when the workload starts. */
  readonly incarnation: string
  /** Is the same in each repetition of this effect, and in no other effect. */
  readonly key: string
} & (
  | (HttpRequest & {
      readonly kind: 'fetch'
      readonly body: Uint8Array
      readonly redirect: 'follow' | 'manual' | 'error'
      /** The program's name for this request, if it can take the response in pieces. */
      readonly stream?: string
    })
  | { readonly kind: 'function'; readonly name: string; readonly args: unknown[] }
  | {
      readonly kind: 'call'
      readonly workload: string
      readonly object: string
      /** A small number from 1 that no other unfinished call of this program has. */
      readonly lane: number
      readonly request: Uint8Array
    }
)

/** The request that calls a method. @public @throws TypeError if an argument is not data. */
export function encodeCall({ object = '', method, args, encoding = 'typed' }: Call): Uint8Array {
  const list = [object, method, ...args]
  return frame(encoding === 'json' ? CLASS_REQUEST.jsonCall + toJson(list) : writeValue(list).replace(/^J/, CLASS_REQUEST.plainCall))
}

/** The result of a call. @public @throws {@link ProgramError} if the answer is an error. */
export function decodeResult(answer: Uint8Array): unknown {
  return decode(answer, 'JD', (head) => readValue(head))
}

/** The request that reads a feed. @public */
export function encodeFeedRead({ object = '', feed, from }: FeedRead): Uint8Array {
  return frame(CLASS_REQUEST.feedRead + JSON.stringify([object, feed, from]))
}

/** The events that a feed gave. @public @throws {@link ProgramError} if the answer is an error. */
export function decodeFeedEvents(answer: Uint8Array): FeedEvents {
  return decode(answer, 'F', (head) => {
    const [from, texts]: [number, string[]] = JSON.parse(head.slice(1))
    return { from, events: texts.map(readValue) }
  })
}

/** The request with which all readers of a client wait at a shard. Builds of former versions refuse it. @public */
export function encodeFeedWaits(request: FeedWaits): Uint8Array {
  return frame(CLASS_REQUEST.feedWaits + JSON.stringify(request))
}

/**
 * The events for each read that is over, or nothing for one that must be sent alone. Null says that all reads must be sent again.
 *
 * @public
 * @throws {@link ProgramError} if the answer is an error.
 */
export function decodeFeedWaits(answer: Uint8Array): Map<number, unknown[] | undefined> | null {
  return decode(answer, 'W', (head) => {
    const ended: [number, string[]?][] | null = JSON.parse(head.slice(1))
    return ended && new Map(ended.map(([read, texts]) => [read, texts?.map(readValue)]))
  })
}

/**
 * The request that calls the method `fetch` of an object. With `visit`, the method `check` must let it in first. If that names a `feed`,
 * the answer to a visitor who may read it is the status 100. With `streams`, the response may come in pieces: see {@link streamOf}.
 *
 * @public
 */
export function encodeHttpRequest(
  request: HttpRequest & {
    readonly object?: string | undefined
    readonly visit?: { readonly check: string; readonly feed?: string | undefined; readonly from?: number | undefined } | undefined
    readonly streams?: boolean | undefined
  },
): Uint8Array {
  const { object = '', method, url, headers, body, visit, streams } = request
  // Older programs would ignore a further item and let everybody in, so a visit has a letter of its own.
  const more = streams === true ? [visit, true] : visit === undefined ? [] : [visit]
  return frame(CLASS_REQUEST[visit === undefined ? 'http' : 'visit'] + JSON.stringify([object, method, url, headers, ...more]), body)
}

/** The response that `fetch` returned. @public @throws {@link ProgramError} if the answer is an error. */
export function decodeHttpResponse(answer: Uint8Array): Required<HttpResponse> {
  return decode(answer, 'H', (head, body) => {
    const [status, statusText, headers, url]: [number, string, [string, string][], string] = JSON.parse(head.slice(1))
    return { status, statusText, headers: [...headers], body, url }
  })
}

/** The id with which the rest of a response is read, if this answer has only its first piece. @public */
export function streamOf(answer: Uint8Array): string | undefined {
  return decode(answer, 'H', (head): string | undefined => JSON.parse(head.slice(1))[4])
}

/** How many bytes a response in pieces has in all, if the class is certain of that. @public */
export function streamLengthOf(answer: Uint8Array): number | undefined {
  return decode(answer, 'H', (head) => {
    const lengthBytes: unknown = JSON.parse(head.slice(1))[5]
    return Number.isSafeInteger(lengthBytes) ? Number(lengthBytes) : undefined
  })
}

/** The request for the piece of a response that begins at `position`, in bytes. Without a position it cancels the response. @public */
export function encodeBodyRead(object: string | undefined, stream: string, position?: number): Uint8Array {
  return frame(CLASS_REQUEST.plainCall + JSON.stringify([object ?? '', BODY_METHOD, stream, position]))
}

/** A piece of a response. It is empty if none has come for a while. @public @throws {@link ProgramError} if the answer is an error. */
export function decodePiece(answer: Uint8Array): { readonly piece: Uint8Array; readonly isLast: boolean } {
  return decode(answer, 'B', (head, piece) => ({ piece, isLast: JSON.parse(head.slice(1))[0] }))
}

/** The outcome of a read of the response of an outgoing `fetch`. @public */
export function encodePiece(piece: Uint8Array, isLast: boolean): Uint8Array {
  return frame(`B[${isLast}]`, piece)
}

/**
 * The request for the unfinished effects whose id is above `after`. It is answered when there are any. Only a node may send it.
 *
 * @param maxMemoryBytes - What the node grants the program. A shared heap keeps a part of that in reserve.
 * @public
 */
export function encodeEffectsPoll(after: number, maxMemoryBytes?: number): Uint8Array {
  return frame(maxMemoryBytes === undefined ? nodeRequestHead('effects', after) : nodeRequestHead('effects', after, maxMemoryBytes))
}

/** The effects that a program gave, in the order of their ids. @public @throws {@link ProgramError} if the answer is an error. */
export function decodeEffects(answer: Uint8Array): Effect[] {
  return decode(answer, 'X', (head, bodies) => {
    const [incarnation, heads]: [string, [id: number, bodyBytes: number, fields: Effect][]] = JSON.parse(head.slice(1))
    let end = 0
    return heads.map(([id, bodyBytes, fields]): Effect => {
      const body = bodies.subarray(end, end + bodyBytes)
      end += bodyBytes
      const names = { id, incarnation, key: `${incarnation}-${id}` }
      if (fields.kind === 'fetch') return { ...fields, ...names, body }
      if (fields.kind === 'call') return { ...fields, ...names, request: body }
      const args = decodeResult(body)
      return { ...fields, ...names, args: Array.isArray(args) ? args : [] }
    })
  })
}

/**
 * The request that ends an effect. Only a node may send it.
 *
 * @public
 * @param answer - What {@link encodeHttpResponse}, {@link encodeResult} or {@link encodeError} gave, or what the called workload answered.
 */
export function encodeEffectResult(id: number, answer: Uint8Array): Uint8Array {
  return frame(nodeRequestHead('result', id), answer)
}

/** The outcome of an outgoing `fetch`. With `rest`, the body is only the first piece, which needs an effect with `stream`. @public */
export function encodeHttpResponse(
  { status, statusText = '', headers, body, url = '' }: HttpResponse,
  rest?: readonly [token: string, idempotencyKey: string],
): Uint8Array {
  return frame(`H${JSON.stringify([status, statusText, headers, url, ...(rest ? [rest] : [])])}`, body)
}

/** The outcome of a function of the application. @public @throws TypeError if the value is not data. */
export function encodeResult(value: unknown): Uint8Array {
  return frame(writeValue(value))
}

/** The outcome of an effect that has failed. The program gets the error's name, message and simple fields, and not its stack. @public */
export function encodeError(error: unknown): Uint8Array {
  return frame(`E${JSON.stringify(failureOf(error, ''))}`)
}

function frame(head: string, body?: Uint8Array): Uint8Array {
  return body === undefined || body.length === 0 ? Buffer.from(head) : Buffer.concat([Buffer.from(`${head}\0`), body])
}

function decode<Value>(answer: Uint8Array, letters: string, read: (head: string, body: Uint8Array) => Value): Value {
  const bytes = Buffer.from(answer.buffer, answer.byteOffset, answer.length)
  const zero = bytes.indexOf(0)
  const end = zero < 0 ? bytes.length : zero
  const head = bytes.toString('utf8', 0, end)
  let failure: Failure | undefined
  try {
    if (head !== '' && letters.includes(head.charAt(0))) return read(head, answer.subarray(end + 1))
    if (head.startsWith('E{')) failure = JSON.parse(head.slice(1))
  } catch (error) {
    // Text that is no value at all is refused below.
    if (error instanceof RangeError) throw new ProgramError('ERR_PROGRAM_BAD_ANSWER', error.message)
  }
  if (failure?.code === 'ERR_PROGRAM_INTERRUPTED') throw new DwcpError(failure.code, failure.message)
  if (String(failure?.code).startsWith('ERR_PROGRAM_') && failure !== undefined)
    throw new ProgramError(failure.code, failure.message, failure)
  const other = 'is the workload a module with a protocol of its own?'
  const empty = 'a revert has ended this call, or the workload is no class'
  throw new ProgramError(
    'ERR_PROGRAM_BAD_ANSWER',
    answer.length === 0 ? `the answer is empty: ${empty}` : `the answer is not that of a class; ${other}`,
  )
}
