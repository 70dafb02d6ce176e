import { LinkedAbort, sleep, unlessAborted } from '@dwcp/base'
import { DwcpError, encodeEnding, type HostedWorkload, type WorkloadId } from '@dwcp/interface'
import * as v from 'valibot'
import type { OperationContext } from './operation.js'

interface MachineStop {
  readonly workload: WorkloadId
  readonly timeoutMs: number
  /** Leaves no mark on the disks, so that the control loop starts the machine as soon as its spec allows that. */
  readonly isDeclared?: boolean | undefined
}

type Outcome = 'shut down' | 'plug pulled' | 'was off'

const PRESS_AGAIN_MS = 5_000
const Heard = v.object({ isHeard: v.literal(true) })
const Killed = v.object({ hasShutDown: v.literal(true) })

/** Turns a machine of this node off. */
export async function stopMachine(order: MachineStop, context: OperationContext): Promise<Outcome> {
  const [{ workload }, { local }] = [order, context.fleet.disks]
  if (local.stopping.has(workload))
    throw new DwcpError('ERR_CORE_DISKS', `${workload} is being stopped already: wait for that, or end it`, { retryable: true })
  const stopping = stop(order, context)
  local.stopping.set(workload, stopping)
  const outcome = await stopping.finally(() => local.stopping.delete(workload))
  await local.read(workload)
  return outcome
}

async function stop({ isDeclared, timeoutMs, workload }: MachineStop, context: OperationContext): Promise<Outcome> {
  const { fleet, node, runtime, signal } = context
  const { local } = fleet.disks
  const details = { workload }
  await local.rest(workload)
  const running = runtime.table.find(workload)
  if (runtime.table.has(workload) && running?.orders?.['power-button'] === undefined && !running?.isOff)
    throw new DwcpError('ERR_CORE_UNSUPPORTED', `"stop" is for virtual machines and durable programs, and ${workload} is neither: end it`, {
      details,
    })
  const requireAtRest = (): void => {
    if (runtime.migrator.phase(workload) === undefined && !local.moving.has(workload)) return
    throw new DwcpError('ERR_MIGRATION_IN_PROGRESS', `${workload} is moving: try again when that is over`, { details, retryable: true })
  }
  requireAtRest()
  // This comes first, so that the control loop knows of it when it sees the end.
  const wasKnown = isDeclared || (await local.setStopped(workload, true))
  if (running === undefined && wasKnown) return 'was off'
  if (running === undefined) throw new DwcpError('ERR_CORE_UNKNOWN_WORKLOAD', `${workload} is not on ${node.id}`, { details })
  let isClean = false
  await runtime.table.stop(workload, async () => {
    try {
      requireAtRest()
      isClean = timeoutMs > 0 && (await shutsDown(running, timeoutMs, context))
      if (!isClean) signal.throwIfAborted()
      // A guest that can kill what it runs loses nothing that it has not yet written to its disk.
      isClean ||= v.is(Killed, await running.orders?.['kill']?.({}, context.context.closing).catch(() => undefined))
      if (!isClean) context.context.closing.throwIfAborted()
    } catch (error) {
      if (!isDeclared) await local.setStopped(workload, false)
      throw error
    }
    const how = isClean ? 'it has shut down' : 'its plug was pulled'
    return isDeclared ? encodeEnding('ordered', `its spec says "stopped", and ${how}`) : encodeEnding('stopped', how)
  })
  return isClean ? 'shut down' : 'plug pulled'
}

/** Presses the power button, again and again, since a system that is still booting does not hear it. */
async function shutsDown(workload: HostedWorkload, timeoutMs: number, { context, signal }: OperationContext): Promise<boolean> {
  const { clock, closing } = context
  using late = new LinkedAbort(signal, closing).abortAfter(clock, timeoutMs, () => undefined)
  const press = async (): Promise<void> => {
    while (v.is(Heard, await workload.orders?.['power-button']?.({}, late.signal).catch(() => ({ isHeard: true }))))
      await sleep(clock, PRESS_AGAIN_MS, late.signal)
    late.abort()
  }
  press().catch(() => undefined)
  const end = await unlessAborted(late.signal, workload.finished).catch(() => undefined)
  late.abort()
  closing.throwIfAborted()
  return end?.kind === 'exited'
}
