import { once } from 'node:events'
import type { ServerResponse } from 'node:http'
import type { Clock } from '@dwcp/interface'

/** How long a visitor may need to take one piece. The class gives up on its reader a little later. */
const STALL_MS = 60_000

/**
 * Sends a body whose head is written. It asks for the next piece when the visitor has taken the last one, and cancels `rest` when the
 * visitor leaves. If `rest` fails it throws, and the connection is cut, so that nobody takes a part of the body for all of it.
 */
export async function sendPieces(
  response: ServerResponse,
  { body, rest }: { readonly body: Uint8Array; readonly rest: ReadableStream<Uint8Array> },
  clock: Clock,
): Promise<void> {
  const reader = rest.getReader()
  const left = new AbortController()
  const leave = (): void => {
    left.abort()
    reader.cancel().catch(() => undefined)
  }
  response.once('close', leave)
  if (response.destroyed) leave()
  if (body.length === 0) response.flushHeaders()
  try {
    for (let piece: Uint8Array | undefined = body; piece !== undefined; piece = (await reader.read()).value) {
      if (piece.length === 0 || response.write(piece)) continue
      using _stalled = clock.after(STALL_MS, () => reset(response))
      await once(response, 'drain', { signal: left.signal }).catch(leave)
    }
    response.end()
  } catch (error) {
    // Unlike `destroy`, this lets out what has been written.
    if (response.socket !== null && response.chunkedEncoding) response.socket.destroySoon()
    else reset(response)
    throw error
  }
}

/** Without chunks, as in the HTTP/1.0 of nginx's default, an orderly close would mark the body as whole. */
function reset(response: ServerResponse): void {
  try {
    response.socket?.resetAndDestroy()
  } catch {
    // Only plain TCP can be reset. TLS that is destroyed lacks its closing message.
  }
  response.destroy()
}
