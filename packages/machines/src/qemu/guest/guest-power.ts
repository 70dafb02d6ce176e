// The buttons of a machine. None of them ends QEMU, whatever state the guest is in, but a guest may answer the power button by shutting down.
import { once } from 'node:events'
import { LinkedAbort } from '@dwcp/base'
import { systemClock } from '@dwcp/interface'
import { machineError } from '../../errors.js'
import type { MachineDefinition } from '../definition.js'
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

/** Keeps QEMU on when its guest shuts down, until `restoreActions`. @throws `ERR_MACHINE_STATE` if its arguments turn a reset into a shutdown */
export async function holdPower(qmp: Qmp, definition: MachineDefinition): Promise<void> {
  // A firmware such as SeaBIOS answers a reset with one of its own, which would turn the machine off.
  if (definition.args.some((argument) => NO_REBOOT.test(argument)))
    throw machineError(
      'ERR_MACHINE_STATE',
      `the "args" of ${definition.file} turn a reset into a shutdown, as -no-reboot does: stop the machine, and start it again`,
    )
  await qmp.call('set-action', { shutdown: 'pause', reboot: 'reset' })
}

/** Asks a guest whose power is held to shut down, and waits for that, for at most `timeoutMs`. */
export async function awaitShutdown(qmp: Qmp, timeoutMs: number, signal: AbortSignal): Promise<void> {
  using late = new LinkedAbort(signal, qmp.closed).abortAfter(systemClock, timeoutMs, () => undefined)
  const shutdown = once(qmp.events, 'SHUTDOWN', { signal: late.signal }).catch(() => undefined)
  if (await pressPowerButton(qmp)) await shutdown
  late.abort()
}

/** Boots the guest anew. @returns whether it had shut down */
export async function resetGuest(qmp: Qmp): Promise<boolean> {
  const isClean = (await qmp.status()) === 'shutdown'
  // QEMU resets the machine after it has answered, and a guest that needs the reset cannot be started before.
  await Promise.all([once(qmp.events, 'RESET', { signal: qmp.closed }), qmp.call('system_reset')])
  await resumeGuest(qmp)
  return isClean
}

/** What a state of QEMU means for a guest that is to shut down. */
export const powerIn = (status: string): string =>
  status === 'running' ? status : status === 'shutdown' ? 'shut down' : NEEDS_RESET.includes(status) ? 'crashed' : 'paused'

/** Makes QEMU answer a guest's shutdown and reboot as its arguments say. A node may have been killed during a reboot. */
export async function restoreActions(qmp: Qmp, { args }: MachineDefinition): Promise<void> {
  const has = (pattern: RegExp): boolean => args.some((argument) => pattern.test(argument))
  await qmp.call('set-action', {
    shutdown: has(/^--?no-shutdown$|(^|,)shutdown=pause(,|$)/) ? 'pause' : 'poweroff',
    reboot: has(NO_REBOOT) ? 'shutdown' : 'reset',
  })
}
