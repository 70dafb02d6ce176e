// The routes below `/v1/workloads/`. This file is also bundled for pages, so it uses only what browsers have.
import type { Api, ApiRequest, Exchange } from './api.js'
import { answersTo, eventsOf } from './api-answers.js'
import { refusal } from './errors.js'

/** The options of a call to a workload. */
export interface ApiWorkloadOptions {
  readonly signal?: AbortSignal | undefined
  /** A call with this key is carried out once, at whichever node. So the client repeats it if its answer is lost. */
  readonly idempotencyKey?: string | undefined
  /** The name of one of a program's many objects. */
  readonly object?: string | undefined
}

/** What JSON makes of a value that a class returns. */
export type AsJson<Value> = unknown extends Value
  ? Value
  : Value extends string | number | boolean | null
    ? Value
    : Value extends bigint | RegExp | { toJSON(): string }
      ? string
      : Value extends ArrayBuffer | ArrayBufferView
        ? number[]
        : Value extends ReadonlySet<infer Item>
          ? AsJson<Item>[]
          : Value extends ReadonlyMap<infer Key, infer Item>
            ? [Key] extends [string | number]
              ? Record<string, AsJson<Item>>
              : unknown
            : Value extends object
              ? {
                  [Key in keyof Value]: undefined extends Value[Key]
                    ? AsJson<Exclude<Value[Key], undefined>> | undefined
                    : AsJson<Value[Key]>
                }
              : null

/** What a parameter takes. JSON makes text of a `Date`, so a method that wants one cannot be called. */
type Sent<Value> = Value extends { toJSON(): unknown }
  ? never
  : Value extends readonly (infer Item)[]
    ? Item[] extends Value
      ? readonly Sent<Item>[]
      : AllSent<Value>
    : Value extends object
      ? AllSent<Value>
      : Value
type AllSent<Values> = { readonly [Key in keyof Values]: Sent<Values[Key]> }

/** The names of the methods of a class that can be called from outside. */
export type MethodOf<Class> = {
  [Name in keyof Class]: Class[Name] extends (...args: never) => unknown ? Exclude<Name, `_${string}` | 'upgraded' | 'fetch'> : never
}[keyof Class] &
  string

/** The name of a method, its arguments, and the options. */
export type Invocation<Class, Method extends keyof Class> = {
  [Name in Method]: Class[Name] extends (...args: infer Args) => unknown
    ? [] extends Args
      ? [method: Name, args?: AllSent<Args>, options?: ApiWorkloadOptions]
      : [method: Name, args: AllSent<Args>, options?: ApiWorkloadOptions]
    : never
}[Method]

/** What a call of a method gives. */
export type Invoked<Method> = Method extends (...args: never) => infer Result ? AsJson<Awaited<Result>> : never

/** The calls to workloads over HTTP. They need the role `caller`. */
export interface WorkloadCalls {
  /** Sends bytes to a workload, and gives its answer. */
  request(workload: string, payload: Uint8Array, options?: Omit<ApiWorkloadOptions, 'object'>): Promise<Uint8Array>
  /** Calls a method of a class, as in `invoke<Cart, 'add'>('cart', 'add', ['tea'])`. Without the second type, the result is that of any method. */
  invoke<Class extends object = never, Method extends MethodOf<Class> = MethodOf<Class>>(
    workload: [Class] extends [never] ? never : string,
    ...invocation: NoInfer<Invocation<Class, Method>>
  ): Promise<Invoked<Class[Method]>>
  /** Calls a method of a class. Arguments and result are JSON. @throws `ERR_CORE_OPERATION` for an argument that JSON would lose. */
  invoke(workload: string, method: string, args?: readonly unknown[], options?: ApiWorkloadOptions): Promise<unknown>
  /** Reads a feed of a class, by default from its oldest event. If the connection breaks or the token expires, it goes on in a new one. */
  follow(
    workload: string,
    feed: string,
    options?: Omit<ApiWorkloadOptions, 'idempotencyKey'> & { readonly from?: number | 'oldest' | 'next' },
  ): AsyncIterable<{ readonly position: number; readonly event: unknown }>
}

/** Makes the calls to workloads. */
export function workloadCalls(api: Api): WorkloadCalls {
  const toWorkload = (workload: string, rest: string): string => `workloads/${encodeURIComponent(workload)}/${rest}`
  async function ask<T>(
    request: ApiRequest,
    type: string,
    given: ApiWorkloadOptions,
    read: (response: Response) => Promise<T>,
  ): Promise<T> {
    const { idempotencyKey: key, signal } = given
    const headers = { 'content-type': type, ...(key !== undefined && { 'idempotency-key': key }) }
    const whole = async function* ({ response, inTime }: Exchange): AsyncIterable<T> {
      yield await inTime(read(response))
    }
    for await (const answer of answersTo(api, () => ({ ...request, headers, signal, hasKey: key !== undefined }), whole)) return answer
    throw new Error('an answer was read, and is missing')
  }
  return {
    request(workload, payload, given = {}) {
      const request = { path: toWorkload(workload, 'requests'), body: Uint8Array.from(payload) }
      return ask(request, 'application/octet-stream', given, async (response) => new Uint8Array(await response.arrayBuffer()))
    },
    async invoke(workload: string, method: string, args: readonly unknown[] = [], given: ApiWorkloadOptions = {}) {
      const query = given.object === undefined ? '' : `?object=${encodeURIComponent(given.object)}`
      const request = { path: toWorkload(workload, `calls/${encodeURIComponent(method)}${query}`), body: jsonOf(args) }
      return ask(request, 'application/json', given, async (response) => JSON.parse(await response.text()))
    },
    follow(workload, feed, { object = '', from: first = 'oldest', signal } = {}) {
      let from = first
      const path = (): string => toWorkload(workload, `feeds/${encodeURIComponent(feed)}?from=${from}&object=${encodeURIComponent(object)}`)
      return answersTo(
        api,
        () => ({ path: path(), signal, isRead: true, isStream: true }),
        async function* (exchange) {
          for await (const { id, data } of eventsOf(exchange)) {
            if (id !== undefined) from = Number(id) + 1
            if (data !== undefined) yield { position: Number(id), event: JSON.parse(data) }
          }
          throw new Error('it has ended the feed')
        },
      )
    },
  }
}

function jsonOf(args: readonly unknown[]): string {
  if (!Array.isArray(args)) throw refusal('the arguments of invoke must be an array')
  // JSON would make null of an argument that is left out, and the default of its parameter would not apply.
  return JSON.stringify(
    args.slice(0, args.findLastIndex((one) => one !== undefined) + 1),
    function check(this: Readonly<Record<string, unknown>>, key, value) {
      if (value === undefined && Array.isArray(this))
        throw refusal('the arguments of invoke travel as JSON, whose lists have no undefined: give a value')
      // A Buffer has a `toJSON`, which makes an object of it.
      const given = ArrayBuffer.isView(this[key]) ? this[key] : value
      const kind = typeof given === 'number' && !Number.isFinite(given) ? String(given) : Object.prototype.toString.call(given).slice(8, -1)
      if (/^(Object|Array|String|Number|Boolean|Null|Undefined)$/.test(kind)) return value
      throw refusal(`the arguments of invoke travel as JSON, which has no ${kind}: convert it, as bytes to base64`)
    },
  )
}
