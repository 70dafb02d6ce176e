import type { IncomingMessage, ServerResponse } from 'node:http'
import { type Failure, send, sendFailure } from '../http/answers.js'

const PASSING: readonly number[] = [429, 502, 503, 504]
const IS_OVER = /^ERR_CORE_(WORKLOAD_ENDED|WORKLOAD_LOST|HANDED_OVER)$/

/**
 * Answers an `EventSource` that cannot be served now with a stream that ends at once. By the HTML standard it then connects again,
 * while any status but 200 closes it for good. Any other request gets the failure itself.
 */
export function failOrAskToComeBack({ headers, method }: IncomingMessage, response: ServerResponse, failure: Failure): void {
  const { status, error } = failure
  const isEventSource = method === 'GET' && headers.accept === 'text/event-stream'
  if (!isEventSource || response.headersSent || !PASSING.includes(status) || IS_OVER.test(error.code)) sendFailure(response, failure)
  else send(response, 200, `retry: 1000\n: ${error.code}\n\n`, 'text/event-stream')
}
