import { disposable } from '@dwcp/base'
import { cliError } from '../errors.js'

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

/**
 * Turns the first SIGINT, SIGTERM or SIGHUP into an abort with the reason `ERR_CLI_INTERRUPTED`. A second one ends the process at once, as
 * it does by default.
 *
 * @param isWatching - The command only prints changes, so it is also interrupted when its output is no longer read, as after `| head -1`.
 * @param ordersJob - SIGHUP then ends only the process, so that a job outlasts the terminal that has ordered it.
 */
export function listenForInterruption({
  isWatching,
  ordersJob,
}: {
  readonly isWatching?: boolean
  readonly ordersJob?: boolean
} = {}): AbortSignal & Disposable {
  const controller = new AbortController()
  const stopListening = (): void => {
    for (const name of SIGNALS) process.off(name, interrupt)
    process.stdout.off('error', loseReader)
  }
  const interrupt = (name: NodeJS.Signals): void => {
    stopListening()
    controller.abort(cliError('ERR_CLI_INTERRUPTED', `interrupted by ${name}`))
  }
  const loseReader = (): void => interrupt('SIGPIPE')
  for (const name of SIGNALS) if (name !== 'SIGHUP' || !ordersJob) process.on(name, interrupt)
  if (isWatching) process.stdout.on('error', loseReader)
  return Object.assign(controller.signal, disposable(stopListening))
}

/** Turns SIGPWR, which says that the host is going down, into an abort. It does not count as a first signal, since SIGTERM follows it. */
export function listenForHostShutdown(): AbortSignal & Disposable {
  const controller = new AbortController()
  const abort = (): void => controller.abort(cliError('ERR_CLI_INTERRUPTED', 'interrupted by SIGPWR'))
  process.on('SIGPWR', abort)
  return Object.assign(
    controller.signal,
    disposable(() => void process.off('SIGPWR', abort)),
  )
}
