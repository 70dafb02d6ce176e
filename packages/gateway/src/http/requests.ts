import type { IncomingMessage } from 'node:http'
import { gatewayError } from '../errors.js'

/** The most that a workload takes in one request. */
export const MAX_CALL_BYTES: number = 2 ** 20

const NOTHING = Buffer.alloc(0)
const UTF8 = new TextDecoder('utf-8', { fatal: true })
const TRACEPARENT = /^[\da-f]{2}-[\da-f]{32}-[\da-f]{16}-[\da-f]{2}$/

/**
 * Reads a body. It does not destroy the request of one that is too large, as `readStreamLimited` would, so that the caller gets the
 * refusal. @throws `ERR_GATEWAY_TOO_LARGE`
 */
export function readBody(request: IncomingMessage, maxBytes: number): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const { 'content-length': length, 'transfer-encoding': encoding } = request.headers
    const refuse = (): void => reject(gatewayError('ERR_GATEWAY_TOO_LARGE', `the body is larger than the limit of ${maxBytes} bytes`))
    const lose = (): void => reject(gatewayError('ERR_GATEWAY_REQUEST', 'the caller has left before the end of the body'))
    if (length === undefined && encoding === undefined) return resolve(NOTHING)
    if (Number(length) > maxBytes) return refuse()
    if (request.destroyed) return lose()
    const parts: Buffer[] = []
    let bytes = 0
    request.on('data', (part: Buffer) => {
      bytes += part.length
      if (bytes <= maxBytes) parts.push(part)
      else if (bytes - part.length <= maxBytes) refuse()
    })
    request.on('end', () => resolve(parts.length === 1 && parts[0] ? parts[0] : Buffer.concat(parts))).on('error', lose)
  })
}

/** An empty body gives undefined. @throws `ERR_GATEWAY_REQUEST`, which never repeats the body, since that may hold a secret. */
export function parseBody(body: Buffer): unknown {
  try {
    return body.length === 0 ? undefined : JSON.parse(UTF8.decode(body))
  } catch {
    throw gatewayError('ERR_GATEWAY_REQUEST', 'the body is not JSON in UTF-8')
  }
}

/** The `traceparent` of W3C Trace Context. One that is malformed is ignored, as that standard asks. */
export function traceOf({ headers: { traceparent } }: IncomingMessage): string | undefined {
  return typeof traceparent === 'string' && TRACEPARENT.test(traceparent) ? traceparent : undefined
}
