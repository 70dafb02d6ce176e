// Node's `fetch` pauses its parser for a slow reader, also on the last byte of a body, before it has noted the end. If the server then
// closes the idle connection, as most do after seconds, `fetch` fails the body and drops what its reader has not taken.

interface Controller {
  resume(): void
}

/** The part of undici's handler of a request that is needed here. */
interface Handler {
  onResponseStart(controller: Controller, status: number, headers: Readonly<Record<string, unknown>>, statusText: string): void
  onResponseData(controller: Controller, chunk: Uint8Array): void
}

type Dispatch = (options: object, handler: Handler) => boolean

/** An interceptor of undici that never pauses once all announced bytes have come. A body in chunks ends with bytes of its own. */
export const withoutPauseAtEnd =
  (dispatch: Dispatch): Dispatch =>
  (options, handler) => {
    let leftBytes = Number.NaN
    const watching: Handler = {
      onResponseStart(controller, status, headers, statusText) {
        leftBytes = Number(headers['content-length'])
        handler.onResponseStart.call(this, controller, status, headers, statusText)
      },
      onResponseData(controller, chunk) {
        handler.onResponseData.call(this, controller, chunk)
        leftBytes -= chunk.length
        if (leftBytes === 0) controller.resume()
      },
    }
    return dispatch(options, Object.setPrototypeOf(watching, handler))
  }
