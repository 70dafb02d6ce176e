import { once } from 'node:events'
import type { ServerResponse } from 'node:http'
import type { ProgramResponse } from '@dwcp/core'
import type { Clock } from '@dwcp/interface'

/** The longest time between two reads. A class gives up on a reader that has not asked for a minute. */
const READ_MS = 55_000
/**
 * How many pieces may wait for a visitor. A socket takes more only when a third of its buffer is free, which Linux lets grow to 4 MiB. So
 * a visitor who reads steadily can seem to stand still for the time of six pieces.
 */
const MAX_WAITING_PIECES = 8

/**
 * Sends a body whose head is written. It asks for the next piece when the visitor has taken the last one, and cancels `rest` when the
 * visitor leaves. If `rest` fails it throws, and the connection is cut, so that nobody takes a part of the body for all of it.
 */
export async function sendPieces(
  response: ServerResponse,
  { body, rest, lengthBytes }: Pick<ProgramResponse, 'body' | 'lengthBytes'> & { readonly rest: ReadableStream<Uint8Array> },
  clock: Clock,
): Promise<void> {
  const reader = rest.getReader()
  const left = new AbortController()
  const waiting: Promise<Uint8Array | undefined>[] = []
  let nextRead: Disposable | undefined
  const leave = (): void => {
    left.abort()
    nextRead?.[Symbol.dispose]()
    reader.cancel().catch(() => undefined)
  }
  const planRead = (): void => {
    if (left.signal.aborted) return
    nextRead = clock.after(READ_MS, () => (waiting.length < MAX_WAITING_PIECES ? void waiting.push(read()) : reset(response)))
  }
  const read = (): Promise<Uint8Array | undefined> => {
    nextRead?.[Symbol.dispose]()
    const piece = reader.read().then(({ value }) => value)
    piece.then(planRead, planRead)
    return piece
  }
  response.once('close', leave)
  if (response.destroyed) leave()
  // Unlike `flushHeaders`, this sends the head as Latin-1.
  if (body.length === 0) response.write(body)
  planRead()
  let sentBytes = 0
  try {
    for (let piece: Uint8Array | undefined = body; piece !== undefined; piece = await (waiting.shift() ?? read())) {
      sentBytes += piece.length
      if (sentBytes > (lengthBytes ?? sentBytes)) break
      if (piece.length > 0 && !response.write(piece)) await once(response, 'drain', { signal: left.signal }).catch(leave)
    }
    // A download that the class passes on may have been repeated, and have got another body.
    if (sentBytes !== (lengthBytes ?? sentBytes) && !left.signal.aborted)
      throw new Error(`the response does not have the ${lengthBytes} bytes that were announced`)
    response.end()
  } catch (error) {
    // Unlike `destroy`, this lets out what has been written.
    if (response.socket !== null && (response.chunkedEncoding || lengthBytes !== undefined)) response.socket.destroySoon()
    else reset(response)
    throw error
  } finally {
    leave()
  }
}

/** Without chunks or a length, as in the HTTP/1.0 of nginx's default, an orderly close would mark the body as whole. */
function reset(response: ServerResponse): void {
  try {
    response.socket?.resetAndDestroy()
  } catch {
    // Only plain TCP can be reset. TLS that is destroyed lacks its closing message.
  }
  response.destroy()
}
