import { DwcpError, systemClock } from '@dwcp/interface'
import type { Call, Cancellable } from './call.js'
import { WORKLOAD_STATUSES, type WorkloadInfo, type WorkloadStatusName } from './described.js'
import { checkOptions, checkTimeout, isUnproven, refusal } from './errors.js'
import { FleetChanges, type FleetEvent, isAnother } from './fleet-changes.js'
import { linkedTo } from './linked-to.js'
import { watchFleet } from './shared-watch.js'

/** A status to wait for. A workload that has finished is in no list, and so counts as `ended`. */
export type AwaitedStatus = Exclude<WorkloadStatusName, 'finished'>

/** How long to wait for a status. */
export interface WaitOptions extends Cancellable {
  /** @defaultValue no limit */
  readonly timeoutMs?: number | undefined
}

/**
 * Gives the state of a fleet, and then its changes. Once it has begun, it outlasts the loss of any node. Only the latest state is kept, so
 * a slow reader gets the sum of several changes, and costs no memory.
 */
export async function* followFleet(call: Call, options: Cancellable = {}): AsyncGenerator<FleetEvent, void, undefined> {
  checkOptions('events', options, ['signal'])
  using watch = await watchFleet(call, options.signal, true)
  // Each round follows a gap. It ends when the caller cancels or leaves.
  for (;;) {
    let shown = watch.mirror.state
    const changes = new FleetChanges(shown)
    yield { kind: 'state', ...shown }
    let error: Error | undefined
    while (error === undefined) {
      await watch.until(() => watch.mirror.state !== shown || watch.gap() !== undefined)
      error = watch.gap()
      shown = watch.mirror.state
      yield* changes.next(shown)
    }
    yield { kind: 'gap', error }
    // A member without a majority still tells what it sees, such as the problem that it has none.
    while (watch.gap() !== undefined) {
      if (isUnproven(watch.gap())) yield* changes.next((shown = watch.mirror.state))
      await watch.until(() => watch.gap() === undefined || (isUnproven(watch.gap()) && watch.mirror.state !== shown))
    }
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
  if (typeof workload !== 'string') throw refusal('a workload needs a name')
  let info: WorkloadInfo | undefined
  using late = linkedTo(options.signal)
  if (options.timeoutMs !== undefined)
    late.abortAfter(systemClock, options.timeoutMs, () => {
      const status = info?.status
      const message = `${workload} has not become ${wanted.join(' or ')} within ${options.timeoutMs} ms: its status is ${status ?? 'not known'}`
      return new DwcpError('ERR_CLIENT_TIMEOUT', message, { details: { workload, status } })
    })
  using watch = await watchFleet(call, late.signal, false)
  // The watch may not have heard yet of an order that the caller has just given.
  await watch.confirm(workload)
  // Ends with the status, the workload or the caller's signal.
  for (;;) {
    const before = info
    info = watch.mirror.workload(workload)
    const hasEnded = before !== undefined && (info === undefined || isAnother(before, info))
    const status = info === undefined || hasEnded ? 'ended' : info.status
    const reached = wanted.find((one) => one === status)
    if (reached !== undefined) return reached
    if (hasEnded) break
    await watch.until(() => watch.mirror.workload(workload) !== info)
  }
  throw new DwcpError('ERR_CORE_UNKNOWN_WORKLOAD', `${workload} has ended before it was ${wanted.join(' or ')}`, {
    details: { workload, reason: 'ended' },
  })
}
