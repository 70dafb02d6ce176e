// Reads the response of a class in pieces. docs/internals/wire/streams.md has the messages.
import { LinkedAbort, onAbort, sleep } from '@dwcp/base'
import { BODY_POLL_MS, type Clock, isDwcpError } from '@dwcp/interface/internal'
import { decodeHttpResponse, decodePiece, encodeBodyRead, streamLengthOf, streamOf } from '@dwcp/program/internal/wire'
import { RETRY_MS } from '../../limits.js'
import type { ProgramResponse, ProgramTarget } from './program-types.js'
import type { ShardRouter } from './shard-router.js'

interface ReaderParts {
  readonly router: Pick<ShardRouter, 'send'>
  readonly clock: Clock
  readonly target: ProgramTarget
  /** How long the program may be away. */
  readonly timeoutMs: number | undefined
}

const DEFAULT_TIMEOUT_MS = 30_000
const WITHOUT_BODY: readonly number[] = [204, 205, 304]

/** Decodes the answer to an HTTP request. If more follows, `rest` asks for each piece when it is read. */
export function openResponse(answer: Uint8Array, { router, clock, target, timeoutMs = DEFAULT_TIMEOUT_MS }: ReaderParts): ProgramResponse {
  const response = decodeHttpResponse(answer)
  const stream = streamOf(answer)
  if (stream === undefined) return response
  const left = new AbortController()
  const { signal } = left
  let position = response.body.length
  const cancel = (): void => {
    if (signal.aborted) return
    left.abort()
    // Best effort: the class drops a reader that no longer asks.
    router.send(target, encodeBodyRead(target.object, stream), {}).catch(() => undefined)
  }
  const read = async (): Promise<ReturnType<typeof decodePiece>> => {
    // Repeats until there are bytes, which the class's limit of time bounds.
    for (;;) {
      try {
        const request = encodeBodyRead(target.object, stream, position)
        const given = decodePiece(await router.send(target, request, { signal, timeoutMs: BODY_POLL_MS + timeoutMs }))
        if (given.isLast || given.piece.length > 0) return given
      } catch (error) {
        if (!isDwcpError(error) || error.details['isFull'] !== true) throw error
        await sleep(clock, RETRY_MS, signal)
      }
    }
  }
  const pull = async (controller: ReadableStreamDefaultController<Uint8Array>): Promise<void> => {
    try {
      const { piece, isLast } = await read()
      position += piece.length
      if (piece.length > 0) controller.enqueue(new Uint8Array(piece))
      if (isLast) controller.close()
    } catch (error) {
      cancel()
      throw error
    }
  }
  return { ...response, lengthBytes: streamLengthOf(answer), rest: new ReadableStream({ pull, cancel }, { highWaterMark: 0 }) }
}

/** Makes a `Response`. Its body fails when the request or `signal` is aborted, as that of `fetch` does. */
export function toResponse(answer: ProgramResponse, request: Request, signal?: AbortSignal): Response {
  const { body, rest, status } = answer
  if (rest === undefined) return new Response(WITHOUT_BODY.includes(status) ? null : Buffer.from(body), answer)
  const reader = rest.getReader()
  const start = (controller: ReadableStreamDefaultController<Uint8Array>): void => {
    if (body.length > 0) controller.enqueue(new Uint8Array(body))
    const abort = new LinkedAbort(signal, request.signal)
    onAbort(abort.signal, () => {
      // A signal follows the one of its options only while its request is referred to.
      controller.error(request.signal.aborted ? request.signal.reason : abort.signal.reason)
      reader.cancel().catch(() => undefined)
    })
    const unlink = (): void => abort[Symbol.dispose]()
    reader.closed.then(unlink, unlink)
  }
  const pull = async (controller: ReadableStreamDefaultController<Uint8Array>): Promise<void> => {
    const { done, value } = await reader.read()
    if (done) controller.close()
    else controller.enqueue(value)
  }
  return new Response(new ReadableStream({ start, pull, cancel: () => reader.cancel() }, { highWaterMark: 0 }), answer)
}
