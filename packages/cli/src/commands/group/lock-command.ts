import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { constants } from 'node:os'
import { type ControlArguments, endProcessTree, onAbort, system } from '@dwcp/base'
import { DwcpError, isDwcpError } from '@dwcp/interface'
import type { ControlCaller } from '../../connection/call.js'
import { usageError } from '../../errors.js'
import { listenForInterruption } from '../../terminal/interruption.js'

/** A shell reports a command that a signal has ended with this exit status plus the signal's number. */
const SIGNAL_EXIT_BASE = 128
/** The command inherits the connection to the node as this descriptor. Scripts use the descriptors up to 9. */
const CONNECTION_DESCRIPTOR = 30
/** The part of the lease's duration that remains after the lock is considered lost and before somebody else can get it. */
const RESERVE_RATIO = 0.1

interface LockRequest {
  readonly name: string
  readonly ttlMs: number
}

/**
 * Runs a command while holding a lock. The command inherits the connection to the node, and the node keeps the lock until every process has
 * closed that connection. So the lock is held as long as the command runs, even if this process is killed. Over the API, the lock
 * ends with this process.
 *
 * @returns its exit status
 * @throws `ERR_KV_LEASE_LOST`, once the command has ended; `ERR_CLI_INTERRUPTED` while it waits for the lock.
 */
export async function runLocked(caller: ControlCaller, lock: LockRequest, [file = '', ...words]: readonly string[]): Promise<number> {
  const release = new AbortController()
  const { held, remainingMs, token } = await acquire(caller, lock, release)
  try {
    const between = Array.from({ length: CONNECTION_DESCRIPTOR - 3 }, () => 'ignore' as const)
    const child = spawn(file, words, {
      stdio: ['inherit', 'inherit', 'inherit', ...between, caller.input ?? 'ignore'],
      env: { ...process.env, DWCP_LOCK_TOKEN: String(token) },
    })
    // Node.js stops reading from a stream that a child process inherits, so reading is started again.
    caller.input?.read(0)
    using _signals = passSignals(child)
    let lost: unknown
    let ending: Promise<void> | undefined
    held.catch((error: unknown) => {
      if (child.exitCode !== null || child.signalCode !== null) return
      lost = error
      const leftMs = isDwcpError(error, 'ERR_KV_LEASE_LOST') ? 0 : remainingMs()
      if (child.pid !== undefined) ending = endProcessTree(child.pid, leftMs + lock.ttlMs * RESERVE_RATIO)
    })
    await once(child, 'exit')
    await ending
    if (lost !== undefined) throw lost
    // The killed command may have left a child process that still runs. Closing the connection only here lets that process keep the lock.
    if (child.signalCode !== null) caller.input?.destroy()
    return child.exitCode ?? SIGNAL_EXIT_BASE + constants.signals[child.signalCode ?? 'SIGTERM']
  } catch (error) {
    if (!(error instanceof Error && 'syscall' in error)) throw error
    const remedy = system().hasWindowsNames && /\.(bat|cmd)$/i.test(file) ? '; write cmd /c before a batch file' : ''
    throw usageError(`${file} cannot be run: ${error.message}${remedy}`, error)
  } finally {
    release.abort()
    await held.catch(() => undefined)
  }
}

interface HeldLock {
  /** Settles when the lock is lost or was released. */
  readonly held: Promise<unknown>
  /** How long the lock is still held if no further renewal is reported. */
  readonly remainingMs: () => number
  readonly token: unknown
}

async function acquire(caller: ControlCaller, lock: LockRequest, release: AbortController): Promise<HeldLock> {
  using signal = listenForInterruption()
  using _interrupted = onAbort(signal, () => release.abort())
  const isHeld = Promise.withResolvers<unknown>()
  const lease = new LeaseTimer()
  const onEvent = ({ remainingMs, token }: ControlArguments): void => {
    isHeld.resolve(token)
    // Older nodes do not report it.
    if (typeof remainingMs === 'number') lease.extend(remainingMs)
  }
  const call = caller.call('kv.lock', { ...lock }, { signal: release.signal, onEvent })
  const held = Promise.race([call, lease.expired.promise]).finally(() => lease.stop())
  const token = await Promise.race([isHeld.promise, held]).catch((error: unknown) => {
    throw signal.aborted ? signal.reason : error
  })
  signal.throwIfAborted()
  return { held, remainingMs: () => lease.remainingMs, token }
}

/**
 * Detects a lost lock when the node is silent. A paused node cannot report the loss, but the lock may be lost once the time of the last
 * report is over.
 */
class LeaseTimer {
  readonly expired = Promise.withResolvers<never>()
  #timer: NodeJS.Timeout | undefined
  #expiresAtMs = 0

  constructor() {
    this.expired.promise.catch(() => undefined)
  }

  get remainingMs(): number {
    return Math.max(this.#expiresAtMs - performance.now(), 0)
  }

  extend(remainingMs: number): void {
    this.stop()
    this.#expiresAtMs = performance.now() + remainingMs
    const why = 'the node has said nothing for longer than the lease, so somebody else may have the lock: is its process paused?'
    this.#timer = setTimeout(() => this.expired.reject(new DwcpError('ERR_KV_LEASE_LOST', why)), remainingMs)
  }

  stop(): void {
    clearTimeout(this.#timer)
  }
}

/** Passes signals on to the command, except SIGINT, which a terminal also sends to the command itself. Windows can only kill it. */
function passSignals(child: ChildProcess): Disposable {
  const pass = (signal: NodeJS.Signals): void => {
    if (signal !== 'SIGINT') child.kill(system().hasSignals ? signal : 'SIGKILL')
  }
  const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const
  for (const signal of signals) process.on(signal, pass)
  return { [Symbol.dispose]: () => signals.forEach((signal) => process.off(signal, pass)) }
}
