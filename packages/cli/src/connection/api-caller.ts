import { errorRecord, LinkedAbort } from '@dwcp/base'
import type { ProgramCalls, WorkloadClient, WorkloadRequestOptions } from '@dwcp/core'
import { type ApiClient, createApiClient } from '@dwcp/gateway/client'
import { DwcpError, isDwcpError, systemClock } from '@dwcp/interface'
import { cliError, usageError } from '../errors.js'
import type { ControlCaller } from './call.js'

const CONNECT_MS = 10_000

/** A client of the API with the token of the environment, where no list of processes shows it. @throws `ERR_CLI_USAGE` */
function apiClient(url: string): ApiClient {
  const token = process.env['DWCP_TOKEN']?.trim()
  if (!token) throw usageError(`--api needs a token in DWCP_TOKEN: make one on the node's machine with dwcp token create`)
  try {
    return createApiClient(url, { token })
  } catch (error) {
    throw usageError(`--api: ${errorRecord(error).message}`, error)
  }
}

/** Calls a node over its HTTP API, with the errors of its control socket. @throws `ERR_GATEWAY_UNREACHABLE`, `ERR_GATEWAY_TOKEN` */
export async function callApi(url: string): Promise<ControlCaller> {
  const client = apiClient(url)
  const closed = new AbortController()
  const call: ControlCaller['call'] = async (name, args = {}, { signal, onEvent } = {}) => {
    using ended = new LinkedAbort(closed.signal, signal)
    try {
      // As with a socket, only the call's own signal cancels a job, and closing does not.
      return await client.call(name, args, { signal: ended.signal, keepsJob: signal === undefined, onEvent })
    } catch (error) {
      if (signal?.aborted) throw cliError('ERR_CLI_INTERRUPTED', 'the call was cancelled', error)
      const { code, message } = errorRecord(error)
      throw new DwcpError(isDwcpError(error, 'ERR_GATEWAY_REQUEST') ? 'ERR_CLI_USAGE' : code, message, {
        details: isDwcpError(error) ? error.details : {},
      })
    }
  }
  // As with a socket, a node that cannot be asked is reported when it is reached.
  using _late = systemClock.after(CONNECT_MS, () => closed.abort(cliError('ERR_CLI_NO_ANSWER', `the API at ${url} does not answer`)))
  await call('status').catch(unlessDenied)
  return { call, close: () => closed.abort(cliError('ERR_CLI_CONTROL', `the connection to ${url} was closed here`)) }
}

/** A tenant may not ask how a node or its fleet does, and its commands do without. */
const unlessDenied = (error: unknown): undefined => {
  if (!isDwcpError(error, 'ERR_CORE_DENIED')) throw error
}

/** What the commands need of a client. */
export interface WorkloadCaller extends Pick<WorkloadClient, 'request'>, AsyncDisposable {
  readonly programs: Pick<ProgramCalls, 'call' | 'follow'>
}

/** Sends requests to workloads through the API. It does not tell which node has answered, so an answer names the URL. */
export function workloadsAt(url: string): WorkloadCaller {
  const client = apiClient(url)
  const limited = ({ signal, timeoutMs = 30_000 }: WorkloadRequestOptions = {}): LinkedAbort =>
    new LinkedAbort(signal).abortAfter(systemClock, timeoutMs, () =>
      cliError('ERR_CLI_NO_ANSWER', `${url} gave no answer within ${timeoutMs} ms; the request may have been carried out`),
    )
  return {
    async request(workload, bytes, options) {
      using limit = limited(options)
      const startedMs = performance.now()
      const payload = await client.request(workload, bytes, { signal: limit.signal })
      return { payload, node: url, sends: 1, ms: performance.now() - startedMs }
    },
    programs: {
      async call({ workload, object }, method, args, options) {
        using limit = limited(options)
        return await client.invoke(workload, method, args, { object, signal: limit.signal })
      },
      follow: ({ workload, object }, feed, options) => client.follow(workload, feed, { ...options, object }),
    },
    [Symbol.asyncDispose]: async () => undefined,
  }
}
