import { hash } from 'node:crypto'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { callAsTenant, type DwcpNode, type WorkloadRequestOptions } from '@dwcp/core'
import { KEY_LANE } from '@dwcp/interface/internal'
import { toJson } from '@dwcp/program/internal/wire'
import { gatewayError } from '../errors.js'
import { send } from '../http/answers.js'
import { MAX_CALL_BYTES, parseBody, readBody, traceOf } from '../http/requests.js'
import { sendOn } from '../http/send-on.js'
import type { ServerParts } from '../http/server.js'
import { Feeds } from '../programs/feeds.js'
import type { ApiCaller } from './api-caller.js'
import { KeptAnswers } from './kept-answers.js'

/** nginx decodes the path when it takes a prefix off, so the slash of a tenant's workload may come as it is. */
const ROUTE = /^\/v1\/workloads\/(.+?)\/(?:requests|calls\/([^/]+)|feeds\/([^/]+))$/
/** A workload named `shop/calls` gets bytes at the path of the method `requests` of `shop`, so the type of the body decides. */
const BYTES_ROUTE = /^\/v1\/workloads\/([^/]+\/calls)\/requests$/
const MAX_KEY_LENGTH = 255

interface Admitted {
  readonly path: string
  readonly query: string | undefined
  readonly caller: ApiCaller
  /** Rejects once the caller's token is no longer valid. */
  readonly check: () => Promise<unknown>
}

/** The routes below `/v1/workloads/`. */
export class WorkloadRoutes {
  readonly #node: DwcpNode
  readonly #feeds: Feeds
  readonly #kept = new KeptAnswers()

  constructor(node: DwcpNode, parts: ServerParts) {
    this.#node = node
    this.#feeds = new Feeds(node.programs, parts)
  }

  answer(request: IncomingMessage, response: ServerResponse, admitted: Admitted): Promise<void> {
    const redirect = (error: unknown): Promise<never> => sendOn(error, this.#node.operations, request, ({ gateway }) => gateway)
    return this.#answer(request, response, admitted).catch(redirect)
  }

  async #answer(request: IncomingMessage, response: ServerResponse, { path, query, caller, check }: Admitted): Promise<void> {
    const [, , method, feed] = routeOf(request, path)
    const workload = workloadIn(request, path)
    if (workload === '' || request.method !== (feed === undefined ? 'POST' : 'GET'))
      throw gatewayError('ERR_GATEWAY_NOT_FOUND', 'a workload has the routes POST requests, POST calls/<method> and GET feeds/<name>')
    if (caller.role === 'viewer') throw gatewayError('ERR_GATEWAY_FORBIDDEN', 'a workload needs the role caller, and this is a viewer')
    const target = { workload, object: (query && new URLSearchParams(query).get('object')) || undefined }
    if (feed !== undefined)
      return callAsTenant(caller.tenant, workload, () => this.#feeds.stream(request, response, { target, feed: decode(feed), check }))
    const body = await readBody(request, MAX_CALL_BYTES)
    const ask = async (named?: Pick<WorkloadRequestOptions, 'caller'>): Promise<string | Uint8Array> => {
      const options = { tenant: caller.tenant, traceparent: traceOf(request), ...named }
      if (method === undefined) return (await this.#node.request(workload, body, options)).payload
      const args = parseBody(body) ?? []
      if (!Array.isArray(args)) throw gatewayError('ERR_GATEWAY_REQUEST', 'the body must be a JSON array with the arguments')
      return toJson(await this.#node.programs.call(target, decode(method), args, { ...options, encoding: 'json' }))
    }
    const call: typeof ask = (named) => callAsTenant(caller.tenant, workload, () => ask(named))
    const key = request.headers['idempotency-key']
    const type = method === undefined ? 'application/octet-stream' : undefined
    if (key === undefined) return send(response, 200, await call(), type)
    if (key === '' || key.length > MAX_KEY_LENGTH)
      throw gatewayError('ERR_GATEWAY_REQUEST', `an Idempotency-Key has 1 to ${MAX_KEY_LENGTH} characters`)
    // Each gateway makes the same name, and no other user can, so nobody gets the answer of another.
    const name = hash('sha256', JSON.stringify([caller.user, caller.tenant, target, method && decode(method), key]), 'base64url')
    const named = { caller: { name, sequence: 1, lane: KEY_LANE } }
    send(response, 200, await this.#kept.once(name, hash('sha256', body, 'base64url'), () => call(named)), type)
  }
}

/** The workload that a path below `/v1/workloads/` names. */
export const workloadIn = (request: IncomingMessage, path: string): string => decode(routeOf(request, path)[1] ?? '')

const routeOf = ({ headers }: IncomingMessage, path: string): readonly (string | undefined)[] =>
  (headers['content-type'] === 'application/octet-stream' ? BYTES_ROUTE.exec(path) : null) ?? ROUTE.exec(path) ?? []

function decode(part: string): string {
  try {
    return decodeURIComponent(part)
  } catch {
    throw gatewayError('ERR_GATEWAY_REQUEST', 'the path has a % that begins no character of UTF-8')
  }
}
