import type { IncomingMessage, ServerResponse } from 'node:http'
import { checkObject, every, isRecord, LinkedAbort } from '@dwcp/base'
import type { OperationCaller } from '@dwcp/core'
import { type Clock, systemClock } from '@dwcp/interface'
import { gatewayError } from '../errors.js'
import { failureOf, send, sendFailure } from '../http/answers.js'
import { EventStream } from '../http/event-stream.js'
import { MAX_CALL_BYTES, parseBody, readBody } from '../http/requests.js'

const CHECK_MS = 1000

/** An operation for a caller who was admitted. */
export interface OperationRoute {
  call(args: Readonly<Record<string, unknown>>, caller: Pick<OperationCaller, 'signal' | 'onEvent'>): Promise<unknown>
  /** @defaultValue 1 MiB */
  readonly maxBodyBytes?: number
  /** Cancels the operation. */
  readonly signal?: AbortSignal
  /** Is called each second while events are streamed, and ends them by rejecting. */
  readonly check?: () => Promise<unknown>
  readonly clock?: Clock
}

/**
 * Answers `POST /v1/<operation>` as the API does: with JSON, or with a stream of events if the request accepts one. It is for a server
 * that admits its callers in its own way, as the dashboard does. An error is sent to the caller, and not thrown.
 */
export async function answerOperation(request: IncomingMessage, response: ServerResponse, route: OperationRoute): Promise<void> {
  checkObject('request', request, 'on')
  checkObject('response', response, 'writeHead')
  checkObject('route', route, 'call')
  const { maxBodyBytes = MAX_CALL_BYTES, check, clock = systemClock } = route
  using left = new LinkedAbort(route.signal)
  response.once('close', () => response.writableEnded || left.abort())
  try {
    const args = parseBody(await readBody(request, maxBodyBytes)) ?? {}
    if (!isRecord(args)) throw gatewayError('ERR_GATEWAY_REQUEST', 'the body must be a JSON object with the arguments')
    if (!request.headers.accept?.includes('text/event-stream'))
      return send(response, 200, jsonOf(await route.call(args, { signal: left.signal })))
    using stream = new EventStream(response, { clock, closing: left.signal })
    using _checks = check && every(clock, CHECK_MS, () => void check().catch((error: unknown) => left.abort(error)))
    const onEvent: OperationCaller['onEvent'] = (event, { isDroppable }) =>
      isDroppable && stream.isFull ? undefined : stream.write(`data: ${JSON.stringify(event)}\n\n`)
    const result = await route.call(args, { signal: stream.signal, onEvent })
    await stream.write(`event: result\ndata: ${jsonOf(result)}\n\n`)
    response.end()
  } catch (error) {
    sendFailure(response, failureOf(error))
  }
}

const jsonOf = (result: unknown): string => JSON.stringify(result ?? null)
