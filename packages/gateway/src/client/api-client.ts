// This file runs in browsers too, so it uses only what they have.
import type { Operations, PreviewedOperation, WorkloadCalls } from '@dwcp/client'
import { callOperation, callsOver, holdLock, noAnswer, openApi, resumingJobs, workloadCalls } from '@dwcp/client/internal/transport'
import type { DryRun } from '@dwcp/core'
import { isDwcpError } from '@dwcp/interface'
import { gatewayError } from '../errors.js'

/** The arguments and the result of each operation, as `@dwcp/client` has them. */
export type ApiOperations = {
  [Name in keyof Operations]: {
    args: LooseArguments<Operations[Name]['args']>
    result: Name extends 'spec.list' | 'spec.history' | 'kv.range' | 'kv.changes'
      ? LooseResult<Operations[Name]['result']>
      : Operations[Name]['result']
  }
}

/** Programs of 3.4.0 may give any record as a spec, and a variable as `dryRun`. */
type LooseArguments<Args> = string extends keyof Args
  ? Record<string, unknown>
  : {
      [Key in keyof Args]: Key extends 'dryRun' ? boolean | undefined : Key extends 'specs' ? readonly Record<string, unknown>[] : Args[Key]
    }

/** They may also read any field of a spec, and of a key's entry. */
type LooseResult<Value> = Value extends { readonly createRevision: number }
  ? Record<string, unknown>
  : { [Key in keyof Value]: Key extends 'spec' ? Record<string, unknown> : LooseResult<Value[Key]> }

/** How a client reaches the API. */
export interface ApiClientOptions {
  /** The token, or a function that gives the current one. */
  readonly token?: string | (() => string | Promise<string>) | undefined
}

/** The options of a call to an operation. */
export interface ApiCallOptions {
  /** Cancels the operation. */
  readonly signal?: AbortSignal | undefined
  /** Lets a job go on when the signal aborts, which then ends only the call. @defaultValue false */
  readonly keepsJob?: boolean | undefined
  /** Gets the operation's events. The next one is read when the promise that it returns has settled. */
  readonly onEvent?: ((event: Readonly<Record<string, unknown>>) => unknown) | undefined
}

/** A client of the HTTP API. Each method throws the node's error with its code, `ERR_GATEWAY_UNREACHABLE`, or `signal.reason`. */
export interface ApiClient extends WorkloadCalls {
  /** Says what an operation would destroy. */
  call<Name extends PreviewedOperation>(
    name: Name,
    args: ApiOperations[Name]['args'] & { readonly dryRun: true },
    options?: ApiCallOptions,
  ): Promise<DryRun>
  /** Calls an operation. Those that an application has added have no types here. */
  call<Name extends keyof ApiOperations | (string & {})>(
    name: Name,
    args: Name extends keyof ApiOperations ? ApiOperations[Name]['args'] : object,
    options?: ApiCallOptions,
  ): Promise<Name extends keyof ApiOperations ? ApiOperations[Name]['result'] : unknown>
}

/** Creates a client of the API at `url`, on the transport of `@dwcp/client`. @throws RangeError if the token would leave this machine without TLS. */
export function createApiClient(url: string, options: ApiClientOptions = {}): ApiClient {
  if (typeof url !== 'string' || typeof options !== 'object' || options === null)
    throw new TypeError('give a URL as text, and an object of options')
  const failure = (message: string, cause: unknown): Error =>
    isDwcpError(cause) ? cause : gatewayError('ERR_GATEWAY_UNREACHABLE', message, cause)
  const access = { token: options.token, probes: false }
  // A job needs to know whether its call may have arrived.
  const api = openApi([url], { ...access, failure: noAnswer })
  const isLost = (error: unknown): error is Error =>
    isDwcpError(error, 'ERR_CLIENT_UNREACHABLE') || isDwcpError(error, 'ERR_CLIENT_OUTCOME_UNKNOWN')
  const strictly = callsOver((name, json, given) => callOperation(api, `strict/${name}`, json, given), new AbortController().signal)
  return {
    ...workloadCalls(openApi([url], { ...access, failure })),
    async call(operation: string, args: object, given: ApiCallOptions = {}): Promise<ReturnType<typeof JSON.parse>> {
      if (typeof operation !== 'string' || typeof (args ?? {}) !== 'object') throw new TypeError('give a name, and an object of arguments')
      const send = resumingJobs((called, json, { signal }) => {
        const onEvent = called === operation ? given.onEvent : undefined
        return callOperation(api, `strict/${encodeURIComponent(called)}`, json, { onEvent, signal })
      }, given.keepsJob)
      const { signal = new AbortController().signal } = given
      const answer =
        operation === 'kv.lock'
          ? holdLock(strictly, args, { signal, onEvent: given.onEvent })
          : send(operation, JSON.stringify(args ?? {}), { signal, onEvent: undefined, isRead: false })
      return answer.catch((error: unknown) => Promise.reject(isLost(error) ? failure(error.message, error.cause) : error))
    },
  }
}
