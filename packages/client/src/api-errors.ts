// Says why a request has failed: at the node, at a proxy before it, or on the way.
import { DwcpError } from '@dwcp/interface'

/** A proxy has answered by itself, and has not passed the request on. */
export class ForeignRefusal extends Error {}

/** What OpenSSL makes of an answer in plain HTTP, depending on its version. */
const NOT_TLS = ['ERR_SSL_WRONG_VERSION_NUMBER', 'ERR_SSL_PACKET_LENGTH_TOO_LONG']
/** How much of a proxy's own page is quoted. */
const QUOTED_LENGTH = 200

/** Reads an error as the gateway writes it. Any other text gives undefined. */
export function errorOf(text: string): Error | undefined {
  const { code, message, retryable, details: given, ...others } = Object(parsed(text)?.error)
  if (typeof code !== 'string' || typeof retryable !== 'boolean') return undefined
  const details = { ...given, ...others }
  // The stack of what a class has thrown has the lines of its source, which say more than ours.
  const { stack } = details
  return Object.assign(
    new DwcpError(code, message, { retryable, details }),
    code === 'ERR_PROGRAM_THREW' && typeof stack === 'string' && { stack },
  )
}

/** The error for an answer whose status is no success, and whose body is `text`. */
export function refusalOf({ headers, status }: Response, text: string): Error {
  const own = errorOf(text)
  if (own !== undefined) return own
  if (status === 413)
    return new DwcpError('ERR_GATEWAY_TOO_LARGE', 'a proxy has refused the body as too large, with the status 413. Nothing was done')
  const location = headers.get('location')
  const quoted = text
    .replace(/<[^<>]*>|[\s\p{Cc}]/gu, ' ')
    .replace(/ +/g, ' ')
    .trim()
    .slice(0, QUOTED_LENGTH)
  // A browser hides a redirect behind the status 0.
  const what =
    status === 0 ? 'a redirect' : `the status ${status}${location === null ? quoted && ` (${quoted})` : `, and redirects to ${location}`}`
  // Some proxies send 408 when the node has been silent for too long.
  return new (status < 500 && status !== 408 ? ForeignRefusal : Error)(`it has answered with ${what}`)
}

export const systemCodeOf = (error: unknown): string => Object(error).cause?.code ?? Object(error).code ?? ''

export function whyNoAnswer(error: unknown): string {
  if (NOT_TLS.includes(systemCodeOf(error)))
    return 'that port speaks no TLS: on loopback write http://, or start its node with --https-cert'
  return Object(error).cause?.message || (Object(error).message ?? String(error))
}

function parsed(text: string): ReturnType<typeof JSON.parse> {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}
