// Prints what a command has changed in the specs, and waits for the loop.
import { LinkedAbort } from '@dwcp/base'
import type { ApplyReport, ControlClient, SpecDifference, SpecStatus } from '@dwcp/control'
import { systemClock } from '@dwcp/interface'
import type { Command } from '../../command.js'
import type { DryRunFlags } from '../../connection/dry-run.js'
import type { DirectoryFlags } from '../../connection/node-flags.js'
import { addControlFlags } from '../../connection/reach-control.js'
import { shownState } from '../../connection/shown-state.js'
import { cliError } from '../../errors.js'
import { listenForInterruption } from '../../terminal/interruption.js'
import type { Output } from '../../terminal/output.js'
import { formatDuration, parseDuration } from '../../terminal/units.js'

/** The flags that `addWaitFlags` adds. */
export interface WaitFlags extends DirectoryFlags {
  readonly wait?: boolean
  readonly timeout?: number
}

const TIMEOUT_MS = 300_000
const STEPS_SHOWN = 20

/** Adds the flags of a command that changes specs, and can wait for the loop. */
export function addWaitFlags(command: Command, until: string): Command {
  return addControlFlags(command)
    .option('--wait', `wait until ${until}`)
    .parsed('--timeout <duration>', 'wait, but at most so long (default: 5min)', parseDuration)
    .implies({ wait: true })
}

/** Prints the result of an apply or a rollback, and then waits if the flags say so. */
export async function followChanges(
  control: ControlClient,
  report: ApplyReport,
  flags: WaitFlags & DryRunFlags,
  output: Output,
): Promise<void> {
  const { changes, plan } = report
  const { dryRun = false, wait } = flags
  for (const { change, differences = [], kind, name, note } of changes) {
    output.line(`${kind} ${name} ${dryRun && change !== 'unchanged' ? 'would be ' : ''}${change}`)
    for (const one of differences) output.line(`  ${describeDifference(one)}`)
    if (note !== undefined) output.line(`  ${output.palette.yellow(note)}`)
  }
  // With --wait, the states tell the same.
  const steps = dryRun ? plan : wait ? [] : plan.filter(({ action }) => action === 'wait').slice(0, STEPS_SHOWN)
  for (const { action, node, subject, why } of steps)
    output.line(action === 'wait' ? `${subject} waits: ${why}` : `${action} ${subject} ${action === 'move' ? 'to' : 'on'} ${node}: ${why}`)
  output.record({ event: dryRun ? 'planned' : 'applied', ...report })
  if (wait && !dryRun) await follow(control, changes, flags, output)
}

/** Describes a changed key in one line. The digest of a program is shortened. */
export function describeDifference({ from, key, to }: SpecDifference): string {
  const shown = (value = '(none)'): string => (key === 'program' || key === 'image' ? value.slice(0, 19) : value === '' ? '""' : value)
  return `${key}: ${shown(from)} → ${shown(to)}`
}

/** Prints each state of these specs until they are fulfilled. @throws `ERR_CLI_NO_ANSWER` after the timeout */
export async function follow(
  control: ControlClient,
  specs: Parameters<ControlClient['wait']>[0],
  flags: WaitFlags,
  output: Output,
): Promise<void> {
  const { timeout = TIMEOUT_MS } = flags
  using signal = listenForInterruption()
  const late = cliError(
    'ERR_CLI_NO_ANSWER',
    `the loop is not done after ${formatDuration(timeout)}, and continues: dwcp explain says what it waits for`,
  )
  using ending = new LinkedAbort(signal).abortAfter(systemClock, Math.min(timeout, 2 ** 31 - 1), () => late)
  const told = new Set<string>()
  const onProgress = (status: Omit<SpecStatus, 'spec'>): void => {
    const { losses, name, node, state, why } = status
    output.line(
      state === 'running'
        ? `${output.palette.green('✓')} ${name} runs${node === undefined ? '' : ` on ${node}`}${shareOf(status)}`
        : `${name}: ${shownState(status)}${shareOf(status)}: ${why}`,
    )
    if (losses !== undefined && !told.has(name + losses)) output.line(`  ${output.palette.yellow(`in its upgrade: ${losses}`)}`)
    told.add(name + losses)
    output.record({ event: 'state', ...status })
  }
  await control.wait(specs, { signal: ending.signal, onProgress }).catch((error: unknown) => Promise.reject(ending.signal.reason ?? error))
}

/** How many workloads of a spec have the status that it shows, if it has several. An older node counts only those that run. */
export const shareOf = ({ inStatus, inState, running, state, workloads = 1 }: Omit<SpecStatus, 'spec'>): string =>
  workloads > 1 ? ` (${inStatus ?? inState ?? running} of ${workloads}${inState === undefined && state !== 'running' ? ' run' : ''})` : ''
