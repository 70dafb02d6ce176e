import { resolve } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import type { MembershipOptions, Session, SessionMembership, TreeProgress, TreeReport } from '@dwcp/core/transfer'
import { type Address, isDwcpError } from '@dwcp/interface'
import { cliError, EXIT } from '../../errors.js'
import { listenForInterruption } from '../../terminal/interruption.js'
import { type Output, outputFor } from '../../terminal/output.js'
import { createProgressDisplay, type ProgressDisplay } from '../../terminal/progress-display.js'
import { formatBytes, formatSpeed } from '../../terminal/units.js'
import type { CopyFlags } from './transfer-flags.js'

export interface Attempt {
  readonly signal: AbortSignal
  readonly onProgress: (progress: TreeProgress) => void
}

/** The other end of a transfer: a server, or an agent over ssh that ends when this is disposed. */
export interface Remote extends AsyncDisposable {
  readonly connect: (signal: AbortSignal) => Promise<Session>
  /** The directory of this end's identity, which is updated over the session. */
  readonly identity?: string | undefined
  /** Where the server listens, which is asked for a certificate if this end's has expired. */
  readonly address?: Address
  /** The requested paths, as the latest agent has resolved them. */
  readonly paths?: readonly string[]
}

interface CopyJob {
  readonly title: string
  /** Starts the transfer. It is called before the session is connected. */
  readonly run: (session: Promise<Session>, attempt: Attempt) => Promise<TreeReport>
  /**
   * The report means that the other end has everything, so the session can be destroyed. An orderly end would only take another round trip.
   */
  readonly endsWithReport?: boolean
}

const PROGRESS_EVERY_MS = 500
const PAUSES_MS = [250, 500, 1000, 2000, 5000] as const
const CONNECTION_ERRORS = ['ERR_AMST_CLOSED', 'ERR_AMST_PEER_LOST', 'ERR_AMST_TIMEOUT', 'ERR_AMST_UNREACHABLE']

/** Transfers a tree, with a new session after each lost connection, and prints the result. */
export async function copy({ address, connect, identity }: Remote, { json, retryFor }: CopyFlags, copying: CopyJob): Promise<void> {
  using signal = listenForInterruption()
  const output = outputFor(json)
  using display = await createProgressDisplay(output)
  await using membership = await openMembership(identity, { addresses: () => (address ? [address] : []) })
  const startedMs = performance.now()
  display.begin(copying.title)
  try {
    const report = await copyWithRetries(copying, { connect, signal, retryFor, output, display, membership })
    display.end()
    tell(output, report, performance.now() - startedMs)
  } catch (error) {
    if (!isDwcpError(error, 'ERR_CLI_INTERRUPTED')) throw error
    throw cliError('ERR_CLI_INTERRUPTED', `${error.message}; run the same command again to resume`)
  }
}

interface CopyContext extends Pick<Remote, 'connect'> {
  readonly signal: AbortSignal
  readonly retryFor: number
  readonly output: Output
  readonly display: ProgressDisplay
  readonly membership: SessionMembership | undefined
}

async function copyWithRetries(copying: CopyJob, course: CopyContext): Promise<TreeReport> {
  const { signal, retryFor, output, display, membership } = course
  const show = progressReporter(output, display)
  let lost: LostConnection | undefined
  // The loop is bounded by `retryFor`: it gives up when for that long no connection was possible, or none held until bytes were
  // transferred.
  for (;;) {
    const connecting = lost === undefined ? course.connect(signal) : reconnect(course, lost)
    let movedBytes = 0
    const onProgress = (progress: TreeProgress): void => {
      movedBytes = progress.bytesMoved
      show(progress)
    }
    const running = copying.run(connecting, { signal, onProgress })
    running.catch(() => undefined)
    await using session = await connecting
    const connectedMs = performance.now()
    membership?.join(session)
    const exchange = membership?.exchange(session)
    display.note('')
    try {
      const report = await running
      await exchange
      if (copying.endsWithReport) session.destroy()
      return report
    } catch (error) {
      if (signal.aborted) throw signal.reason
      if (!isLost(error)) throw error
      const nowMs = performance.now()
      const hasHeld = movedBytes > 0 || nowMs - connectedMs > retryFor
      lost = { reason: error, sinceMs: hasHeld ? nowMs : (lost?.sinceMs ?? nowMs) }
      display.note('the connection is lost, trying again')
      output.record({ event: 'lost', code: error.code, message: error.message })
    }
  }
}

interface LostConnection {
  readonly reason: unknown
  /** When the last useful connection was lost. */
  readonly sinceMs: number
}

/** Keeps the identity in a directory up to date, if one is given. */
export async function openMembership(
  identity: string | undefined,
  options: Pick<MembershipOptions, 'addresses' | 'onOverdue'> = {},
): Promise<SessionMembership | undefined> {
  if (identity === undefined) return undefined
  const { keepSessionMembership } = await import('@dwcp/core/transfer')
  return keepSessionMembership({ directory: resolve(identity), ...options })
}

async function reconnect({ connect, signal, retryFor }: CopyContext, { reason, sinceMs }: LostConnection): Promise<Session> {
  for (let tries = 0; performance.now() - sinceMs < retryFor; tries += 1) {
    await setTimeout(PAUSES_MS[Math.min(tries, PAUSES_MS.length - 1)], undefined, { signal }).catch(() => undefined)
    signal.throwIfAborted()
    try {
      return await connect(signal)
    } catch (error) {
      if (!isLost(error)) throw error
    }
  }
  throw reason
}

const isLost = (error: unknown): error is Error & { readonly code: string } => isDwcpError(error) && CONNECTION_ERRORS.includes(error.code)

function progressReporter(output: Output, display: ProgressDisplay): (progress: TreeProgress) => void {
  let toldMs = 0
  return (progress) => {
    display.amount(progress.bytesDone, progress.bytes, progress.bytesMoved)
    const nowMs = performance.now()
    if (nowMs - toldMs < PROGRESS_EVERY_MS) return
    toldMs = nowMs
    output.record({ event: 'progress', ...progress })
  }
}

function tell(output: Output, report: TreeReport, totalMs: number): void {
  const { red } = output.palette
  for (const failure of report.failures) output.line(`${red('failed')}  ${failureText(failure)}`)
  output.tell(reportText(report, totalMs), { ...report, totalMs })
  if (report.failed > 0) process.exitCode = EXIT.failed
}

export const failureText = ({ path, code, reason }: TreeReport['failures'][number]): string =>
  `${path}  ${code}${reason === undefined ? '' : `: ${reason}`}`

export function reportText({ keptFiles, movedFiles, movedBytes, failed }: TreeReport, totalMs: number): string {
  const kept = keptFiles > 0 ? `, ${count(keptFiles)} there already` : ''
  const rest = failed > 0 ? `, ${failed} failed` : ''
  return `${count(movedFiles)}, ${formatBytes(movedBytes)} in ${formatSpeed(movedBytes, totalMs)}${kept}${rest}`
}

const count = (files: number): string => `${files} ${files === 1 ? 'file' : 'files'}`
