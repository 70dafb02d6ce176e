import { withoutUndefined } from '@dwcp/base'
import { DwcpError, type HostedWorkload } from '@dwcp/interface'
import type { Caller } from './caller.js'
import { outlineOf } from './owned-programs.js'
import { stoppedError } from './stopped.js'

export type Answering = Required<Pick<HostedWorkload, 'request'>> & Pick<HostedWorkload, 'module' | 'outline'>

const takesRequests = (workload: HostedWorkload): workload is HostedWorkload & Answering => workload.request !== undefined

/** The workload itself, or else what tells callers why it takes no requests. */
export function answeringOf(workload: HostedWorkload, kindOf: (id: string) => string | undefined): Answering {
  const { id } = workload
  const stoppedBy = workload.stoppedBy
  if (stoppedBy !== undefined)
    return { ...withoutUndefined({ module: outlineOf(workload) }), request: () => Promise.reject(stoppedError(id, stoppedBy)) }
  if (takesRequests(workload)) return workload
  const message = `${id} takes no requests, since it is of the kind ${kindOf(id)}`
  return { request: () => Promise.reject(new DwcpError('ERR_CORE_UNSUPPORTED', message, { details: { workload: id } })) }
}

/** A client that is owed the result of a request, under the sequence of its own call. */
export interface Waiter {
  readonly caller: Caller
  readonly sequence: number
}

interface HeldCall {
  readonly sequence: number
  readonly waiters: Waiter[]
}

/** The requests that programs hold. These last long, so a repetition joins the one wait that there is. */
export class HeldCalls {
  readonly #calls = new WeakMap<Answering, Map<string, HeldCall>>()

  /** Those who wait for a request, if it is held. Whoever is added gets its result too. */
  waitersOf(workload: Answering, client: string, sequence: number): Waiter[] | undefined {
    const call = this.#calls.get(workload)?.get(client)
    if (call?.sequence !== sequence) return undefined
    const { waiters } = call
    waiters.push(...waiters.splice(0).filter(({ caller }) => caller.isOpen))
    return waiters
  }

  add(workload: Answering, client: string, call: HeldCall): void {
    const calls = this.#calls.get(workload) ?? new Map<string, HeldCall>()
    this.#calls.set(workload, calls.set(client, call))
  }

  delete(workload: Answering, client: string, waiters: Waiter[]): void {
    const calls = this.#calls.get(workload)
    if (calls?.get(client)?.waiters === waiters) calls.delete(client)
  }
}
