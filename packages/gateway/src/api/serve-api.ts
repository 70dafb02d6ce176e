import { channel } from 'node:diagnostics_channel'
import type { IncomingMessage, ServerResponse } from 'node:http'
import {
  checkBoolean,
  checkFields,
  checkObject,
  checkString,
  isRecord,
  numberIn,
  objectOf,
  refuseUnknown,
  similarWord,
  withMethods,
} from '@dwcp/base'
import type { DwcpNode } from '@dwcp/core'
import { DwcpError, isDwcpError, systemClock } from '@dwcp/interface'
import { gatewayError } from '../errors.js'
import { send } from '../http/answers.js'
import { isForwarded } from '../http/own-site.js'
import { errorForTenant } from '../http/public-details.js'
import { RateLimit } from '../http/rate-limit.js'
import { MAX_CALL_BYTES, traceOf } from '../http/requests.js'
import { type Gateway, type GatewayOptions, openServer, type Routes, type ServerParts } from '../http/server.js'
import { findTenant, TenantGate } from '../http/tenant-gate.js'
import { type ApiCaller, type HeldRoles, isAtLeast, joinAnswers, rolesFor } from './api-caller.js'
import { MajorityGate } from './majority-gate.js'
import type { OidcOptions } from './oidc.js'
import { answerOperation } from './operation-route.js'
import { isOwnToken, TokenCheck } from './tokens.js'
import { WorkloadRoutes, workloadIn } from './workload-routes.js'

/** The options of the HTTP API. */
export interface ApiOptions extends GatewayOptions {
  /** Accepts the tokens of an OpenID Connect provider too. @defaultValue none */
  readonly oidc?: OidcOptions
  /** How many requests each token or user may send to this gateway. @defaultValue 10000 */
  readonly requestsPerSecond?: number
  /** The `pages` of a monitor of `@dwcp/telemetry`. @defaultValue none */
  readonly pages?: Readonly<Record<'/metrics' | '/healthz' | '/readyz', () => Promise<{ status: number; type: string; body: string }>>>
  /** Serves `/metrics` without a token, on loopback and without `hosts`. Every user of this host can then read it. @defaultValue false */
  readonly publicMetrics?: boolean
}

const REQUESTS_PER_SECOND = 10_000
/** A token that this member does not know costs a question to the group. */
const UNKNOWN_TOKENS_PER_SECOND = 20
/** These two bound what each address can make the node do without a token. */
const DOCUMENTS_PER_SECOND = 10
const PROBES_PER_SECOND = 200
/** A module of 64 MiB fits in base64. */
const MAX_UPLOAD_BYTES = 96 * 2 ** 20
/** A tenant sends programs in parts. A value of the store fits in base64. */
const MAX_TENANT_UPLOAD_BYTES = 2 * 2 ** 20
const REFUSED = [401, 403, 429]
const refusals = channel('dwcp:refusal')

/**
 * Serves the operations of a node and calls to the workloads of its fleet over HTTP (docs/operating/call-the-api.md). Callers show a token
 * that {@link addTokenOperations} has made, or one of `oidc`. Beyond loopback it needs `tls`.
 *
 * @throws `ERR_GATEWAY_LISTEN`; TypeError or RangeError for an option.
 */
export async function serveApi(node: DwcpNode, options: ApiOptions = {}): Promise<Gateway> {
  checkObject('node', node, 'run')
  checkFields(
    'options',
    options,
    {},
    {
      oidc: objectOf({ issuer: checkString, audience: checkString }, { rolesClaim: checkString }),
      requestsPerSecond: numberIn({ min: 1 }),
      pages: withMethods('/metrics', '/healthz', '/readyz'),
      publicMetrics: checkBoolean,
    },
  )
  refuseUnknown('serveApi', options, ['listen tls postQuantum hosts clock logger oidc requestsPerSecond pages publicMetrics'])
  const checkOidc = options.oidc && (await import('./oidc.js')).oidcCheck(options.oidc, options.clock ?? systemClock)
  return openServer({ ...options, node, needsTls: true }, (parts) => apiRoutes(node, { ...options, ...parts }, checkOidc))
}

function apiRoutes(node: DwcpNode, parts: ApiOptions & ServerParts, checkOidc?: (token: string) => Promise<HeldRoles>): Routes {
  const { clock, closing, isPrivate, pages, requestsPerSecond = REQUESTS_PER_SECOND } = parts
  const tokens = new TokenCheck(node, clock)
  const workloads = new WorkloadRoutes(node, parts)
  const tenants = new TenantGate(node, clock)
  const majority = new MajorityGate(node, parts)
  const rate = new RateLimit(requestsPerSecond, 'requests', clock)
  const misses = new RateLimit(UNKNOWN_TOKENS_PER_SECOND, 'unknown tokens', clock)
  const documents = new RateLimit(DOCUMENTS_PER_SECOND, 'requests for /openapi.json', clock)
  const probes = new RateLimit(PROBES_PER_SECOND, 'requests for health or metrics', clock)

  async function authenticate({ headers, socket }: IncomingMessage): Promise<HeldRoles> {
    const token = /^Bearer +(\S+)$/i.exec(headers.authorization ?? '')?.[1]
    if (token === undefined) throw gatewayError('ERR_GATEWAY_TOKEN', 'send "Authorization: Bearer <token>"; dwcp token create makes one')
    if (checkOidc === undefined || isOwnToken(token)) return [await tokens.callerOf(token, () => misses.take(socket.remoteAddress ?? ''))]
    const held = await checkOidc(token)
    // A role in a tenant that is not declared must not get in the way of the others.
    const counts = await Promise.all(held.map(async ({ tenant }) => tenant === undefined || (await findTenant(node, tenant)) !== undefined))
    const [first = held[0], ...further] = held.filter((_, at) => counts[at])
    return [first, ...further]
  }

  async function requireViewer(request: IncomingMessage): Promise<void> {
    if (isPrivate && !isForwarded(request) && request.headers.authorization === undefined) {
      if (parts.publicMetrics) return
      const other = 'or open them to all users of this host with --public-metrics ("publicMetrics" in a program)'
      throw gatewayError('ERR_GATEWAY_TOKEN', `the metrics name the workloads: send "Authorization: Bearer <token>", ${other}`)
    }
    if ((await authenticate(request))[0].tenant !== undefined)
      throw gatewayError('ERR_GATEWAY_FORBIDDEN', 'the metrics tell of the whole fleet, and are not for tenants')
  }

  async function answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method, url = '' } = request
    const [path = '', query] = url.split('?', 2)
    const isRead = method === 'GET' || method === 'HEAD'
    let who = `unknown@${request.socket.remoteAddress}`
    response.once('finish', () => {
      if (REFUSED.includes(response.statusCode)) refusals.publish({ node: node.id, who, what: `HTTP ${response.statusCode}` })
    })
    if (isRead && path === '/openapi.json') {
      documents.take(request.socket.remoteAddress ?? '')
      return send(response, 200, JSON.stringify((await import('./openapi.js')).openApiOf(node.operations.list())))
    }
    if (isRead && pages && (path === '/metrics' || path === '/healthz' || path === '/readyz')) {
      probes.take(request.socket.remoteAddress ?? '')
      if (path === '/metrics') await requireViewer(request)
      const { status, body, type } = await pages[path]()
      return send(response, status, body, type)
    }
    const held = await authenticate(request)
    who = held[0].user
    const admit = async ({ tenant }: ApiCaller): Promise<Disposable | undefined> =>
      tenant === undefined ? undefined : tenants.admit(tenant)
    // With several roles, only the body tells whose rate the request counts against.
    using _admitted = held.length === 1 ? await admit(held[0]) : undefined
    const inRole = async <T>(caller: ApiCaller, work: () => Promise<T>): Promise<T> => {
      using _late = held.length === 1 ? undefined : await admit(caller)
      return await work().catch((error: unknown) =>
        Promise.reject(caller.tenant === undefined ? error : errorForTenant(error, caller.tenant)),
      )
    }
    rate.take(who)
    const requireMajority = majority.admit(request)
    // A stream ends when its token does, but not when that cannot be checked for a moment.
    const checkToken = (): Promise<unknown> =>
      authenticate(request).catch((error: unknown) => (isDwcpError(error, 'ERR_GATEWAY_BUSY') ? undefined : Promise.reject(error)))
    const check = (): Promise<unknown> => checkToken().then(requireMajority)
    // An order that was given with a valid token cannot be resumed with the next one, so only a revocation cancels it.
    const checkOrder = (): Promise<unknown> =>
      checkToken().catch((error: unknown) =>
        isDwcpError(error) && error.details['reason'] === 'expired' ? undefined : Promise.reject(error),
      )
    if (path.startsWith('/v1/workloads/')) {
      const [caller] = rolesFor(held, 'caller', { workload: workloadIn(request, path) })
      return await inRole(caller, () => workloads.answer(request, response, { path, query, caller, check }))
    }
    const operations = node.operations.list()
    const isStrict = path.startsWith('/v1/strict/')
    const name = path.slice((isStrict ? '/v1/strict/' : '/v1/').length)
    const operation = operations.find((one) => one.name === name)
    if (method !== 'POST' || !path.startsWith('/v1/') || operation === undefined) {
      const meant = similarWord(
        name,
        operations.map((one) => one.name),
      )
      const hint = `${meant === undefined ? '' : `the nearest is POST /v1/${meant}, and `}/openapi.json lists all`
      throw new DwcpError('ERR_GATEWAY_NOT_FOUND', `this node has no route ${method} ${path.slice(0, 80)}: ${hint}`, {
        details: { isUnknownOperation: true },
      })
    }
    const deployer = held.find((one) => isAtLeast(one, 'deployer'))
    const maxBodyBytes =
      deployer === undefined ? MAX_CALL_BYTES : deployer.tenant === undefined ? MAX_UPLOAD_BYTES : MAX_TENANT_UPLOAD_BYTES
    const tenantRoles =
      held.length === 1 ? undefined : Object.fromEntries(held.flatMap(({ role, tenant }) => (tenant ? [[tenant, role]] : [])))
    return await answerOperation(request, response, {
      async call(args, given) {
        const callers = operation.tenants === 'confined' ? rolesFor(held, operation.role ?? 'admin', args) : [held[0]]
        // Without a key, a caller cannot find its job again, and may be a client of 3.4.0, which cancels by closing its connection.
        const keepsJob = (): boolean => args['key'] !== undefined || !response.destroyed
        const ask = (caller: ApiCaller): Promise<unknown> =>
          inRole(caller, () =>
            node.operations.call(name, args, { ...given, ...caller, keepsJob, isStrict, query, trace: traceOf(request) }),
          )
        const result = joinAnswers(await Promise.all(callers.map(ask)))
        return name === 'whoami' && isRecord(result) ? { ...result, tenantRoles } : result
      },
      maxBodyBytes,
      signal: closing,
      // A lock has no end of its own.
      check: operation.isRead ? check : name === 'kv.lock' ? checkToken : checkOrder,
      clock,
    })
  }

  return { answer }
}
