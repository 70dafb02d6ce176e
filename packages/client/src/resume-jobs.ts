// Sees a job through whatever cuts its call short. It lies above the transports, so it serves all of them alike.
// This file is also bundled for pages, which may lack `Symbol.dispose` and `crypto.randomUUID`.
import { isRecord, messageOf, unlessAborted } from '@dwcp/base'
import { DwcpError, isDwcpError } from '@dwcp/interface'
import type { Transport } from './call.js'
import { isTooNew, isUnproven, uniformError } from './errors.js'
import { JOBS } from './operations.js'
import { pause } from './pause.js'

type Options = Parameters<Transport>[2]

/** For how long a call asks again while no node answers. */
const PATIENCE_MS = 60_000
const PAUSE_MS = 250
/** A call that has lasted this long had been admitted. Nodes check the token of a stream once in this time. */
const ADMITTED_MS = 900
/** How often in a row a token may be refused at once. A function that caches it may renew it a moment late. */
const TOKEN_REFUSALS = 4
/** How often in a row a call that was cut short may meet a node of 3.4.0, which knows no job. */
const OLDER_REFUSALS = 12
/** For how long a cancellation tries to reach its job, and for how much of that the caller waits, who may then end its process. */
const CANCEL_MS = { tries: 30_000, waits: 1000 } as const
const ABOUT_JOBS: readonly string[] = ['jobs.wait', 'jobs.cancel']

/**
 * Gives each job a key, and repeats its call until the job has ended. When the call's signal aborts, any call rejects, and the job is
 * cancelled unless `keepsJob`.
 */
export function resumingJobs(transport: Transport, keepsJob = false): Transport {
  return async (name, json, options) => {
    const plain = (): Promise<unknown> => unlessAborted(options.signal, transport(name, json, options))
    if (ABOUT_JOBS.includes(name)) return untilAnswered(plain, options.signal, {})
    const args: unknown = JOBS.some((one) => one === name) ? JSON.parse(json) : undefined
    if (!isRecord(args) || args['dryRun'] === true) return plain()
    const { key = randomKey(), workload } = args
    const chosen = JSON.stringify({ key, workload })
    // The call stays open after a cancellation, which may arrive before it and then has to be sent again.
    const over = new AbortController()
    let sends = 0
    const send = (): Promise<unknown> => {
      options.signal.throwIfAborted()
      sends++
      return transport(name, JSON.stringify({ ...args, key }), { ...options, signal: over.signal })
    }
    const answer = untilAnswered(send, options.signal, { key })
    try {
      return await unlessAborted(options.signal, answer)
    } catch (error) {
      if (options.signal.aborted && keepsJob) over.abort()
      else if (options.signal.aborted)
        await atMost(
          CANCEL_MS.waits,
          cancel(transport, chosen, answer).then(() => over.abort()),
        )
      if (options.signal.aborted || key === args['key'] || sends > 1 || !(await isKeyRefused(error, transport, chosen, options)))
        throw error
    }
    // A node of 3.4.0 has no jobs, and cancels a call when its connection ends.
    return await plain()
  }
}

async function untilAnswered(send: () => Promise<unknown>, signal: AbortSignal, details: object): Promise<unknown> {
  let heardMs: number | undefined
  let refusals = 0
  let olderRefusals = 0
  // Bounded by PATIENCE_MS and TOKEN_REFUSALS while no node answers, and otherwise by the job.
  for (;;) {
    const sentMs = performance.now()
    try {
      return await send()
    } catch (error) {
      signal.throwIfAborted()
      const isToken = isDwcpError(error, 'ERR_GATEWAY_TOKEN')
      const isUnreachable = isDwcpError(error, 'ERR_CLIENT_UNREACHABLE')
      const wasAdmitted = performance.now() - sentMs >= ADMITTED_MS
      const isCut = isDwcpError(error, 'ERR_CLIENT_OUTCOME_UNKNOWN') || (isToken && wasAdmitted)
      // Until a call was cut short, a refusal says that nothing has begun. Afterwards it says nothing of the job.
      const isRefusal = isToken || isUnreachable || isDwcpError(error, 'ERR_GATEWAY_RATE') || isUnproven(error) || isTooNew(error)
      if (!isCut && !(isRefusal && heardMs !== undefined)) throw error
      if (isCut && wasAdmitted) heardMs = performance.now()
      heardMs ??= performance.now()
      refusals = isToken && !isCut ? refusals + 1 : 0
      olderRefusals = isTooNew(error) ? olderRefusals + 1 : 0
      if (olderRefusals === OLDER_REFUSALS) {
        const message = 'the answer is lost, and the nodes that answer now have a version without jobs. The call may have been carried out'
        throw new DwcpError('ERR_CLIENT_OUTCOME_UNKNOWN', message, { cause: error, details: { ...details } })
      }
      const message = `${messageOf(error)}. The job is not cancelled: repeat the call with its key, or look it up in the jobs`
      if (refusals === TOKEN_REFUSALS) throw new DwcpError('ERR_GATEWAY_TOKEN', message, { cause: error, details: { ...details } })
      if (performance.now() - heardMs > PATIENCE_MS)
        throw new DwcpError('ERR_CLIENT_TIMEOUT', message, { cause: error, details: { ...details } })
    }
    await pause(PAUSE_MS, signal)
  }
}

/** Never rejects, since nobody waits for it to the end. The state of the job says whether it has worked. */
async function cancel(transport: Transport, chosen: string, answer: Promise<unknown>): Promise<void> {
  const over = new AbortController()
  const timer = setTimeout(() => over.abort(), CANCEL_MS.tries)
  let isOpen = true
  void Promise.allSettled([answer]).then(() => (isOpen = false))
  const send = (): Promise<unknown> => transport('jobs.cancel', chosen, { signal: over.signal, onEvent: undefined, isRead: false })
  // Bounded by the timer.
  for (let isDue = true; isDue;) {
    const wasOpen = isOpen
    const error = await untilAnswered(send, over.signal, {}).then(() => undefined, uniformError)
    isDue = (isUnproven(error) || (wasOpen && error?.code === 'ERR_CORE_UNKNOWN_JOB')) && !over.signal.aborted
    if (isDue) await pause(PAUSE_MS / 5, undefined)
  }
  clearTimeout(timer)
}

/** Whether a call was refused as wrong, and has begun no job. */
async function isKeyRefused(error: unknown, transport: Transport, chosen: string, { signal }: Options): Promise<boolean> {
  if (uniformError(error).code !== 'ERR_CORE_OPERATION') return false
  const refusal = await transport('jobs.get', chosen, { signal, onEvent: undefined, isRead: true }).then(() => undefined, uniformError)
  return refusal?.code === 'ERR_CORE_OPERATION' || refusal?.code === 'ERR_CORE_UNKNOWN_JOB'
}

const randomKey = (): string => Array.from(crypto.getRandomValues(new Uint32Array(4)), (word) => word.toString(36)).join('-')

async function atMost(withinMs: number, work: Promise<void>): Promise<void> {
  const over = new AbortController()
  await Promise.race([work, pause(withinMs, over.signal).catch(() => undefined)])
  over.abort()
}
