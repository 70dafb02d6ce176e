// The routes of the HTTP API. This file is also bundled for pages, so it uses only what browsers have.
import { type Api, type Exchange, errorOf } from './api.js'

/** The options of a call to a workload. */
export interface ApiWorkloadOptions {
  readonly signal?: AbortSignal | undefined
  /** A call that is repeated with this key is carried out once, at whichever node. */
  readonly idempotencyKey?: string | undefined
  /** The name of one of a program's many objects. */
  readonly object?: string | undefined
}

/** The calls to workloads over HTTP. They need the role `caller`. */
export interface WorkloadCalls {
  /** Sends bytes to a workload, and gives its answer. */
  request(workload: string, payload: Uint8Array, options?: Omit<ApiWorkloadOptions, 'object'>): Promise<Uint8Array>
  /** Calls a method of a class. Arguments and result are JSON. */
  invoke(workload: string, method: string, args?: readonly unknown[], options?: ApiWorkloadOptions): Promise<unknown>
  /** Reads a feed of a class, by default from its oldest event. If the connection breaks, it throws: go on after the last `position`. */
  follow(
    workload: string,
    feed: string,
    options?: Omit<ApiWorkloadOptions, 'idempotencyKey'> & { readonly from?: number | 'oldest' | 'next' },
  ): AsyncIterable<{ readonly position: number; readonly event: unknown }>
}

/** The options of {@link callOperation}. */
export interface OperationRequest {
  readonly signal?: AbortSignal | undefined
  readonly onEvent?: ((event: Readonly<Record<string, unknown>>) => unknown) | undefined
  readonly onWarning?: ((warning: string) => void) | undefined
  readonly isRead?: boolean
}

const JSON_BODY = { 'content-type': 'application/json' }

/** Calls the operation at a path below `/v1/`, with arguments in JSON. Gives the parsed result. */
export function callOperation(
  api: Api,
  path: string,
  body: string,
  { signal, onEvent, onWarning, isRead = false }: OperationRequest,
): Promise<ReturnType<typeof JSON.parse>> {
  // The beats of a stream keep a long operation from timing out.
  const request = { path, body, headers: { ...JSON_BODY, accept: 'text/event-stream' }, signal, isRead }
  return ask(api, request, async (exchange) => {
    for (const warning of JSON.parse(exchange.response.headers.get('dwcp-warnings') ?? '[]')) onWarning?.(warning)
    for await (const { event, data } of eventsOf(exchange)) {
      if (event === 'result') return JSON.parse(data)
      await onEvent?.(JSON.parse(data))
    }
    throw new Error('the connection has ended before the result')
  })
}

/** Makes the calls to workloads. */
export function workloadCalls(api: Api): WorkloadCalls {
  const toWorkload = (workload: string, rest: string): string => `workloads/${encodeURIComponent(workload)}/${rest}`
  const keyOf = ({ idempotencyKey }: ApiWorkloadOptions): Record<string, string> =>
    idempotencyKey === undefined ? {} : { 'idempotency-key': idempotencyKey }
  return {
    request(workload, payload, given = {}) {
      const request = {
        path: toWorkload(workload, 'requests'),
        body: Uint8Array.from(payload),
        headers: keyOf(given),
        signal: given.signal,
      }
      return ask(api, request, async ({ response, inTime }) => new Uint8Array(await inTime(response.arrayBuffer())))
    },
    invoke(workload, method, args = [], given = {}) {
      const query = given.object === undefined ? '' : `?object=${encodeURIComponent(given.object)}`
      const path = toWorkload(workload, `calls/${encodeURIComponent(method)}${query}`)
      const request = { path, body: JSON.stringify(args), headers: { ...JSON_BODY, ...keyOf(given) }, signal: given.signal }
      return ask(api, request, ({ response, inTime }) => inTime(response.json()))
    },
    async *follow(workload, feed, { object = '', from = 'oldest', signal } = {}) {
      const path = toWorkload(workload, `feeds/${encodeURIComponent(feed)}?from=${from}&object=${encodeURIComponent(object)}`)
      const exchange = await api({ path, signal, isRead: true })
      try {
        for await (const { id, data } of eventsOf(exchange)) yield { position: Number(id), event: JSON.parse(data) }
        throw new Error('it has ended the feed')
      } catch (cause) {
        throw exchange.failure(cause)
      } finally {
        exchange.end()
      }
    },
  }
}

async function ask<T>(api: Api, request: Parameters<Api>[0], read: (exchange: Exchange) => Promise<T>): Promise<T> {
  const exchange = await api(request)
  try {
    return await read(exchange)
  } catch (cause) {
    throw exchange.failure(cause)
  } finally {
    exchange.end()
  }
}

/** Reads events as the gateway writes them, each with one line of data, and throws one that is an error. */
async function* eventsOf({
  response,
  inTime,
}: Exchange): AsyncIterable<{ event: string | undefined; id: string | undefined; data: string }> {
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader()
  if (reader === undefined) return
  let rest = ''
  try {
    for (let part = await inTime(reader.read()); !part.done; part = await inTime(reader.read())) {
      const events = (rest + part.value).split('\n\n')
      rest = events.pop() ?? ''
      for (const text of events) {
        const [, event, id, data] = /^(?:event: (\w+)\n)?(?:id: (\d+)\n)?data: (.*)$/s.exec(text) ?? []
        if (data === undefined) continue
        if (event === 'error') throw errorOf(data)
        yield { event, id, data }
      }
    }
  } finally {
    await reader.cancel().catch(() => undefined)
  }
}
