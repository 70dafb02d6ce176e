import { Notifier } from '@dwcp/base'
import { DwcpError, isDwcpError, systemClock } from '@dwcp/interface'
import type { Call, Cancellable } from './call.js'
import { WORKLOAD_STATUSES, type WorkloadStatusName } from './described.js'
import { checkOptions, checkTimeout, refusal } from './errors.js'
import { FleetChanges, type FleetEvent } from './fleet-changes.js'
import type { FleetState } from './fleet-state.js'
import { linkedTo } from './linked-to.js'
import { pause } from './pause.js'
import { watchFleet } from './shared-watch.js'

/** A status to wait for. A workload that has finished is in no list, and so counts as `ended`. */
export type AwaitedStatus = Exclude<WorkloadStatusName, 'finished'>

/** How long to wait for a status. */
export interface WaitOptions extends Cancellable {
  /** @defaultValue no limit */
  readonly timeoutMs?: number | undefined
}

/** The pause before the nodes are tried again, and between two looks at a workload that is missing. */
const RETRY_MS = 250
const IDLE_MS = 60_000

/** Gives the state of a fleet, and then its changes. Once it has begun, it outlasts the loss of any node. */
export async function* followFleet(call: Call, options: Cancellable = {}): AsyncGenerator<FleetEvent, void, undefined> {
  checkOptions('events', options, ['signal'])
  let last: FleetEvent | undefined
  // Ends when the caller cancels or leaves.
  for (;;) {
    try {
      for await (last of followNode(call, options.signal)) yield last
    } catch (error) {
      if (last === undefined || !isDwcpError(error) || !error.retryable || options.signal?.aborted) throw error
      if (last.kind !== 'gap') yield (last = { kind: 'gap', error })
    }
    await pause(RETRY_MS, options.signal)
  }
}

/** Only the latest state is kept, so a slow reader gets the sum of several changes, and costs no memory. */
async function* followNode(call: Call, signal: AbortSignal | undefined): AsyncGenerator<FleetEvent, void, undefined> {
  using left = linkedTo(signal)
  const news = new Notifier()
  let latest: FleetState | undefined
  let changes: FleetChanges | undefined
  using _watching = watchFleet(call, {
    onState(state) {
      latest = state
      news.notify()
    },
    onError: (error) => left.abort(error),
  })
  // Ends with the watch, or when the reader leaves.
  for (let shown: FleetState | undefined; ;) {
    await news.until(() => latest !== shown, systemClock, changes?.isWaiting ? RETRY_MS : IDLE_MS, left.signal)
    left.signal.throwIfAborted()
    shown = latest
    if (shown === undefined) continue
    if (changes === undefined) {
      changes = new FleetChanges(shown)
      yield { kind: 'state', ...shown }
    } else yield* changes.next(shown, performance.now())
  }
}

/** @throws `ERR_CLIENT_TIMEOUT`; `ERR_CORE_UNKNOWN_WORKLOAD` if the workload ends meanwhile. */
export async function waitForStatus(
  call: Call,
  workload: string,
  awaited: AwaitedStatus | readonly AwaitedStatus[],
  options: WaitOptions = {},
): Promise<AwaitedStatus> {
  checkOptions('waitFor', options, ['signal', 'timeoutMs'])
  checkTimeout(options.timeoutMs)
  const wanted = [awaited].flat()
  const known: readonly string[] = WORKLOAD_STATUSES.filter((one) => one !== 'finished')
  if (wanted.length === 0 || !wanted.every((one) => known.includes(one))) throw refusal(`waitFor takes some of ${known.join(', ')}`)
  let status: WorkloadStatusName | undefined
  using late = linkedTo(options.signal)
  if (options.timeoutMs !== undefined)
    late.abortAfter(systemClock, options.timeoutMs, () => {
      const message = `${workload} has not become ${wanted.join(' or ')} within ${options.timeoutMs} ms: its status is ${status ?? 'not known'}`
      return new DwcpError('ERR_CLIENT_TIMEOUT', message, { details: { workload, status } })
    })
  for await (const event of followFleet(call, { signal: late.signal })) {
    const wasListed = status !== undefined
    if (event.kind === 'state') status = event.workloads.find(({ id }) => id === workload)?.status
    else if (!('workload' in event) || event.workload !== workload) continue
    else if ('status' in event) status = event.status
    else if (event.kind === 'workload-removed') status = undefined
    const reached = wanted.find((one) => one === (status ?? 'ended'))
    if (reached !== undefined) return reached
    if (wasListed && status === undefined) break
  }
  throw new DwcpError('ERR_CORE_UNKNOWN_WORKLOAD', `${workload} has ended before it was ${wanted.join(' or ')}`, {
    details: { workload, reason: 'ended' },
  })
}
