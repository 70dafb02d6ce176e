// The buttons of a machine. None of them ends QEMU, whatever state the guest is in, but a guest may answer the power button by shutting down.
import { once } from 'node:events'
import { LinkedAbort } from '@dwcp/base'
import { systemClock } from '@dwcp/interface'
import type { MachineDefinition } from '../definition.js'
import { machineError } from '../errors.js'
import type { Qmp } from '../qmp.js'
import { startGuest } from './guest-pause.js'

/** A guest cannot go on from these states. */
const NEEDS_RESET = ['internal-error', 'guest-panicked', 'shutdown']
const NO_REBOOT = /^--?no-reboot$|(^|,)reboot=shutdown(,|$)/

/** Lets a guest that stands still go on. @throws `ERR_MACHINE_STATE` if it cannot */
export async function resumeGuest(qmp: Qmp): Promise<void> {
  const status = await qmp.status()
  if (NEEDS_RESET.includes(status)) throw machineError('ERR_MACHINE_STATE', `a guest cannot resume from the state ${status}: reboot it`)
  if (status !== 'running' && status !== 'suspended') await startGuest(qmp)
  // A guest that was paused in its sleep goes back to sleep.
  if ((await qmp.status()) === 'suspended') await qmp.call('system_wakeup')
}

/** Asks the guest to shut down, and wakes it so that it can. @returns false if it is in a state in which it cannot hear that */
export async function pressPowerButton(qmp: Qmp): Promise<boolean> {
  if (NEEDS_RESET.includes(await qmp.status())) return false
  await resumeGuest(qmp)
  await qmp.call('system_powerdown')
  return true
}

/**
 * Asks the guest to shut down, and resets the machine when it has, or after `timeoutMs`. If `signal` aborts the wait, a guest that has
 * begun to shut down stays off.
 *
 * @param insist - Is tried after the time-out, before the reset.
 * @returns whether the guest had shut down
 * @throws `ERR_MACHINE_STATE` if its arguments turn a reset into a shutdown
 */
export async function rebootGuest(
  qmp: Qmp,
  definition: MachineDefinition,
  timeoutMs: number,
  signal: AbortSignal,
  insist?: (signal: AbortSignal) => Promise<unknown>,
): Promise<boolean> {
  // A firmware such as SeaBIOS answers a reset with one of its own, which would turn the machine off.
  if (definition.args.some((argument) => NO_REBOOT.test(argument)))
    throw machineError(
      'ERR_MACHINE_STATE',
      `the "args" of ${definition.file} turn a reset into a shutdown, as -no-reboot does: stop the machine, and start it again`,
    )
  await qmp.call('set-action', { shutdown: 'pause', reboot: 'reset' })
  try {
    using late = new LinkedAbort(signal, qmp.closed).abortAfter(systemClock, timeoutMs, () => undefined)
    const shutdown = once(qmp.events, 'SHUTDOWN', { signal: late.signal }).catch(() => undefined)
    if (timeoutMs > 0 && (await pressPowerButton(qmp))) await shutdown
    late.abort()
    if (timeoutMs > 0 && !signal.aborted) await insist?.(signal)
    const isClean = (await qmp.status()) === 'shutdown'
    if (!isClean) signal.throwIfAborted()
    // QEMU resets the machine after it has answered, and a guest that needs the reset cannot be started before.
    await Promise.all([once(qmp.events, 'RESET', { signal: qmp.closed }), qmp.call('system_reset')])
    await resumeGuest(qmp)
    return isClean
  } finally {
    await restoreActions(qmp, definition)
  }
}

/** Makes QEMU answer a guest's shutdown and reboot as its arguments say. A node may have been killed during a reboot. */
export async function restoreActions(qmp: Qmp, { args }: MachineDefinition): Promise<void> {
  const has = (pattern: RegExp): boolean => args.some((argument) => pattern.test(argument))
  await qmp.call('set-action', {
    shutdown: has(/^--?no-shutdown$|(^|,)shutdown=pause(,|$)/) ? 'pause' : 'poweroff',
    reboot: has(NO_REBOOT) ? 'shutdown' : 'reset',
  })
}
