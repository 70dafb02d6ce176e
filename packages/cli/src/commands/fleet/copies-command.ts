import type { CopiesReport, CopyStatus } from '@dwcp/core/internal'
import type { Command } from '../../command.js'
import { answerWith, hasFields } from '../../connection/call.js'
import { addDirectoryFlag, type DirectoryFlags } from '../../connection/node-flags.js'
import { reachFleet } from '../../connection/reach-fleet.js'
import { cliError } from '../../errors.js'
import { listenForInterruption } from '../../terminal/interruption.js'
import { createProgressDisplay } from '../../terminal/progress-display.js'
import { formatTable } from '../../terminal/table.js'

interface CopiesFlags extends DirectoryFlags {
  readonly verify?: boolean
}

const UNITS = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['min', 60_000],
] as const

export function addCopiesCommand(program: Command): void {
  addDirectoryFlag(program.command('copies'))
    .summary('list the replicas and backups of workloads, and verify them')
    .description(
      'Lists each copy of a workload, or of all, with its node, its age and when it was last verified, and its newest backup or the last one in each place. It also works while the owner is gone.',
    )
    .argument('[workload]')
    .option('--verify', 'read and compare the copies now; the exit status is 4 if one is bad or could not be verified')
    .json()
    .action(async (workload: string | undefined, { dir, verify }: CopiesFlags, { output }: Command) => {
      using node = await reachFleet(dir)
      using signal = listenForInterruption()
      using display = await createProgressDisplay(output)
      if (verify) display.begin('verifying')
      const onEvent = (event: object): void => {
        if (hasFields<{ readBytes: number }>(event, 'readBytes')) display.amount(event.readBytes, undefined)
      }
      const answer = await node.caller
        .call(verify ? 'copies.verify' : 'copies.list', { workload }, { signal, onEvent })
        .catch((error: unknown) => {
          throw signal.aborted ? signal.reason : error
        })
      display.end()
      const report = answerWith<CopiesReport>(answer, 'copies', 'backups', 'unanswered')
      const { copies, findings = [] } = report
      output.tell(linesOf(report), report)
      if (workload !== undefined && copies.length === 0)
        throw cliError('ERR_CLI_NO_WORKLOAD', `no node that answers has a copy of ${workload}`)
      if (verify && (findings.length > 0 || copies.some(({ state }) => state === 'bad')))
        throw cliError('ERR_CLI_NOT_VERIFIED', 'not all copies were found right; the lines above say which')
    })
}

function linesOf({ backups, copies, findings = [], unanswered }: CopiesReport): readonly string[] {
  const verified = (atMs: number | undefined): string => (atMs === undefined ? '-' : `${spanOf(Date.now() - atMs)} ago`)
  const rows = [
    ...copies.map((one) => [one.workload, one.node, one.role, ageOf(one), verified(one.verifiedMs), stateOf(one)]),
    ...backups.map((one) => [
      one.workload ?? (one.tenant ? `(${one.tenant})` : '(cluster)'),
      one.node === undefined ? one.place : `${one.place} from ${one.node}`,
      'backup',
      spanOf(one.ageMs),
      verified(one.verifiedMs),
      '',
    ]),
  ]
  return [
    ...(rows.length === 0 ? ['no copies'] : formatTable(['workload', 'where', 'copy', 'age', 'verified', 'state'], rows)),
    ...unanswered.map(({ node, reason }) => `! ${node} has not said what it has: ${reason}`),
    ...findings.map(({ node, outcome, reason, workload }) => `! ${workload} on ${node}: ${outcome}: ${reason}`),
  ]
}

const stateOf = ({ reason, state }: CopyStatus): string => (reason === undefined ? state : `${state}: ${reason}`)

function ageOf({ ageMs, generation }: CopyStatus): string {
  if (ageMs !== undefined) return spanOf(ageMs)
  return generation === undefined ? '-' : `generation ${generation}`
}

function spanOf(ms: number): string {
  const [unit, unitMs] = UNITS.find(([, each]) => ms >= 2 * each) ?? ['s', 1000]
  return `${Math.max(0, Math.floor(ms / unitMs))} ${unit}`
}
