// Compares what is wanted of a machine with what is, and gives the next step. What is wanted is stored before the first step, and each
// step can be repeated. So whichever process has the machine next goes on from wherever the last one has stopped.
import type { EndCause } from '@dwcp/interface'
import type { Order, Wanted } from '../wanted-note.js'

/** A machine that is on. It is looked at only while there is an order. */
export interface Guest {
  readonly power: 'running' | 'paused' | 'crashed' | 'shut down' | 'ended' | 'unknown'
  /** Whether it would stay on when it shuts down, and takes neither a move nor another order. */
  readonly isHeld: boolean
  /** Whether it has yet to boot the version that its disk asks for. */
  readonly isOutdated: boolean
}

/** What is. */
export interface Actual {
  /** Absent while it is off. */
  readonly guest: Guest | undefined
  /** Whether others are at work on it, as in a move or a start. */
  readonly isBusy: boolean
  /** Its last run, as ownership has it. `cause` is absent until the end is recorded. */
  readonly last: { readonly isHere: boolean; readonly cause: EndCause | undefined } | undefined
  /** Whether that run was ended from outside, as by a power cut. */
  readonly wasCutOff: boolean
  /** Whether another node has newer disks. For a machine without any: whether another node runs one of this name. */
  readonly isSuperseded: boolean
  /** Whether it has failed over from a node that was stopping it. */
  readonly wasBeingStopped: boolean
  /** The control loop starts a declared machine. */
  readonly isDeclared: boolean
  /** False until the node has heard what has happened while it was down, and while it drains. */
  readonly mayStart: boolean
}

/** What this process has done. A crash loses it, which costs only time. */
export interface Progress {
  /** Whether it has found the machine at its start, and has not seen it simply run since. */
  readonly isInherited: boolean
  /** For how long it has worked on the order. */
  readonly elapsedMs: number
  readonly pressedAgoMs: number | undefined
  readonly isDeaf: boolean
  readonly hasKilled: boolean
  readonly hasResumed: boolean
  /** When the machine's secrets are to be compared with the stored ones. Absent if it has those. */
  readonly secretsInMs: number | undefined
}

/** The steps that change a machine, or what is stored of it. */
export type Action =
  | 'note-start'
  | 'note-started'
  | 'note-stop'
  | 'give-up'
  | 'boot'
  | 'give-secrets'
  | 'resume'
  | 'hold'
  | 'press'
  | 'kill'
  | 'reset'
  | 'grow'
  | 'finish'
  | 'end'

/** Without an action, the machine is looked at again at its next change, or after `waitMs`. It `isPending` if it is wanted once it is off. */
export interface Step {
  readonly action?: Action
  readonly waitMs?: number | undefined
  readonly isPending?: boolean
}

/** A system that is still booting does not hear the power button. */
const PRESS_AGAIN_MS = 5_000
const POLL_MS = 1_000
/** The ends after which only an operator starts a machine: it was stopped, ended, moved while off, given up with its node, or refused. */
const FINAL: readonly EndCause[] = ['stopped', 'ordered', 'node-dead', 'handed-over', 'not-started']

/** Whether a run has begun here and not ended. An interrupted start leaves a QEMU without one. */
export const isOwn = (last: Actual['last']): boolean => last?.isHere === true && last.cause === undefined

export function nextStep(wanted: Wanted, actual: Actual, progress: Progress): Step {
  const { order } = wanted
  const { guest } = actual
  if (actual.isBusy) return { waitMs: POLL_MS }
  // A start of this process is over by now, whatever has become of it.
  const hasStarted = !progress.isInherited || (guest !== undefined && isOwn(actual.last))
  if (wanted.isToStart && order === undefined && hasStarted) return { action: 'note-started' }
  if (guest === undefined) return whileOff(wanted, actual, progress)
  // A host that shuts down may be gone before the next step.
  if (order?.to === 'stop') return { ...toStop(order.timeoutMs, guest, progress), ...(order.by === 'host' && { isPending: true }) }
  if (guest.power === 'ended') return { waitMs: POLL_MS }
  if (actual.wasBeingStopped) return { action: 'note-stop' }
  if (order?.to === 'grow') return { action: 'grow' }
  // The guest reads them when it boots, so they come before a reboot.
  if (progress.secretsInMs === 0) return { action: 'give-secrets' }
  return order === undefined ? { waitMs: progress.secretsInMs } : toReboot(order, guest, progress)
}

function whileOff({ isStopped, isToStart, order }: Wanted, actual: Actual, { isInherited }: Progress): Step {
  const { last, mayStart, wasCutOff } = actual
  const isParked = order?.to === 'stop' && (order.by === 'host' || order.by === 'restore')
  if (isStopped || (order?.to === 'stop' && !isParked)) return {}
  const isRebooting = order?.to === 'reboot' || order?.to === 'upgrade'
  const isAsked = isToStart === true && last?.cause !== 'not-started'
  // What has ended under the eyes of this process is left to an operator, since it would probably end again.
  if (!isInherited && !isRebooting) return { isPending: isParked && last?.isHere === true }
  const wasInterrupted = isParked || isRebooting || (wasCutOff && last?.cause !== 'exited')
  const isOver = last !== undefined && (!last.isHere || FINAL.some((cause) => cause === last.cause))
  const isWanted = isAsked || (!isOver && (wasInterrupted || last?.cause === 'node-closed'))
  if (!mayStart) return isWanted ? { waitMs: POLL_MS, isPending: true } : {}
  if (!isWanted || last === undefined || actual.isDeclared) return {}
  if (isOwn(last)) return { waitMs: POLL_MS, isPending: true }
  if (actual.isSuperseded || last.cause === undefined) return { action: 'give-up' }
  // A start that fails wipes the traces of the last run.
  return { action: isAsked ? 'boot' : 'note-start', isPending: true }
}

function toStop(timeoutMs: number, { power }: Guest, progress: Progress): Step {
  if (power === 'ended' || power === 'shut down') return { action: 'end' }
  return ask(timeoutMs, power, progress) ?? { action: progress.hasKilled ? 'end' : 'kill' }
}

function toReboot(order: Extract<Order, { to: 'reboot' | 'upgrade' }>, guest: Guest, progress: Progress): Step {
  const { elapsedMs, hasKilled, hasResumed, pressedAgoMs = PRESS_AGAIN_MS, secretsInMs } = progress
  const { isHeld, isOutdated, power } = guest
  const { timeoutMs } = order
  if (power !== 'shut down' && order.to === 'upgrade' && !isOutdated)
    // It was still booting, and has taken the new version by itself. If it has just heard the button, it shuts down at once.
    return pressedAgoMs < PRESS_AGAIN_MS ? { waitMs: PRESS_AGAIN_MS - pressedAgoMs } : { action: 'finish' }
  if (!isHeld) return { action: power === 'paused' && secretsInMs !== undefined && !hasResumed ? 'resume' : 'hold' }
  if (power === 'shut down') return { action: 'reset' }
  if (order.to === 'reboot' && order.isWithdrawn) return elapsedMs < timeoutMs ? { waitMs: timeoutMs - elapsedMs } : { action: 'finish' }
  return ask(timeoutMs, power, progress) ?? { action: timeoutMs === 0 || hasKilled ? 'reset' : 'kill' }
}

/** Asks a guest to shut down. Undefined when that is of no use any more. */
function ask(timeoutMs: number, power: Guest['power'], { elapsedMs, isDeaf, pressedAgoMs = PRESS_AGAIN_MS }: Progress): Step | undefined {
  if (elapsedMs >= timeoutMs || isDeaf || power === 'crashed') return undefined
  return pressedAgoMs >= PRESS_AGAIN_MS ? { action: 'press' } : { waitMs: Math.min(PRESS_AGAIN_MS - pressedAgoMs, timeoutMs - elapsedMs) }
}
