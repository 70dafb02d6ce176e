import { asError, messageOf, unlessAborted } from '@dwcp/base'
import { DwcpError, isDwcpError } from '@dwcp/interface'
import type { TenantRules } from '../../rulebook.js'
import { allowedHosts, namedAddresses } from './allowed-hosts.js'
import { checkedDispatcher } from './checked-dispatcher.js'
import type { FetchEffect, Fetched } from './downloads.js'

interface FetchParts {
  readonly allowFetch: readonly string[]
  readonly isAllowed: (url: URL) => boolean
  readonly tenant: TenantRules | undefined
  readonly idempotencyKey: string
  readonly signal: AbortSignal
}

/** As in the Fetch standard. */
const MAX_REDIRECTS = 20
const REDIRECTS: readonly number[] = [301, 302, 303, 307, 308]
const CREDENTIALS = ['authorization', 'cookie', 'proxy-authorization']
const BODY_HEADERS = ['content-encoding', 'content-language', 'content-location', 'content-type']
/** The codings that Node's `fetch` unpacks. It leaves a body as it is if that has any other. */
const UNPACKED = ['gzip', 'x-gzip', 'deflate', 'br', 'zstd']

/** Carries out the `fetch` of a program. It follows redirects itself, since each must lead to an allowed host. */
export async function fetchFor(effect: FetchEffect, parts: FetchParts): Promise<Fetched> {
  const { allowFetch, isAllowed, idempotencyKey, signal, tenant } = parts
  const isGranted = tenant === undefined ? () => true : allowedHosts(tenant.allowFetch ?? [])
  const headers = new Headers(effect.headers)
  if (!headers.has('idempotency-key')) headers.set('idempotency-key', idempotencyKey)
  // A program often passes on the headers of a request that it got. These two belong to the connection and the body that are made here.
  for (const name of ['host', 'content-length']) headers.delete(name)
  let { method, body } = effect
  let url = new URL(effect.url)
  for (let redirects = 0; redirects <= MAX_REDIRECTS; redirects++) {
    if (!isGranted(url)) throw notAllowed(url, redirects > 0, tenant)
    if (!isAllowed(url)) throw notAllowed(url, redirects > 0)
    const named = namedAddresses(allowFetch, url, (other) => isAllowed(other) && isGranted(other))
    const response = await fetch(url, {
      ...(await unlessAborted(signal, checkedDispatcher(url, named))),
      method,
      headers,
      body: body.length > 0 ? Buffer.from(body) : null,
      redirect: 'manual',
      signal,
    }).catch((error: unknown) => Promise.reject(signal.aborted ? error : failed(url, asError(error).cause ?? error)))
    const location = REDIRECTS.includes(response.status) && effect.redirect !== 'manual' ? response.headers.get('location') : null
    if (location === null) return fetched(response)
    await response.body?.cancel()
    if (effect.redirect === 'error') throw failed(url, 'it redirects, and the request has redirect: "error"')
    const next = new URL(location, url)
    if (next.origin !== url.origin) for (const name of CREDENTIALS) headers.delete(name)
    if (response.status === 303 ? method !== 'HEAD' : response.status < 303 && method === 'POST') {
      method = 'GET'
      body = new Uint8Array(0)
      for (const name of BODY_HEADERS) headers.delete(name)
    }
    url = next
  }
  throw failed(url, `there were more than ${MAX_REDIRECTS} redirects`)
}

async function fetched({ body, headers, status, statusText, url }: Response): Promise<Fetched> {
  const codings = headers.get('content-encoding')?.toLowerCase().split(',')
  const isUnpacked = body !== null && codings?.every((coding) => UNPACKED.includes(coding.trim()))
  if (isUnpacked && status === 206 && !isWholeRange(headers.get('content-range'))) {
    await body.cancel()
    throw failed(
      new URL(url),
      `the response is a part of a body that is packed with ${codings?.join()}, and cannot be unpacked; ask without Range`,
    )
  }
  // These describe the packed body, and would mislead whoever the response is passed on to.
  const dropped = isUnpacked ? ['content-encoding', 'content-length', ...(status === 206 ? ['content-range'] : [])] : []
  return { status, statusText, url, headers: [...headers].filter(([name]) => !dropped.includes(name)), body }
}

function isWholeRange(range: string | null): boolean {
  const [, last, length] = /^bytes 0-(\d+)\/(\d+)$/i.exec(range ?? '') ?? []
  return Number(last) + 1 === Number(length)
}

function notAllowed({ host, protocol }: URL, isRedirect: boolean, tenant?: TenantRules): DwcpError {
  const grant = tenant
    ? `the spec of the tenant ${tenant.name} lacks it in "allowFetch"`
    : `start the node with --allow-fetch ${host}, or with allowFetch`
  const remedy = protocol.startsWith('http') ? grant : 'only http and https are fetched'
  return new DwcpError('ERR_CORE_DENIED', `fetch may not ${isRedirect ? 'follow a redirect to' : 'reach'} ${protocol}//${host}: ${remedy}`)
}

const failed = ({ host }: URL, cause: unknown): Error =>
  isDwcpError(cause, 'ERR_CORE_DENIED') ? cause : new TypeError(`fetch of ${host} failed: ${messageOf(cause)}`)
