import { isDwcpError } from '@dwcp/interface'
import type { Command } from '../../command.js'
import { answerWith } from '../../connection/call.js'
import { requireDoneBefore } from '../../connection/done-before.js'
import { tellLosses } from '../../connection/loss-notice.js'
import { addDirectoryFlag, type DirectoryFlags, expectedIn } from '../../connection/node-flags.js'
import { reachFleet } from '../../connection/reach-fleet.js'
import { findOnlyNode } from '../../connection/running-node.js'
import { cliError } from '../../errors.js'
import { listenForInterruption } from '../../terminal/interruption.js'
import { failCheck } from '../../terminal/problems.js'
import { createProgressDisplay } from '../../terminal/progress-display.js'
import { formatBytes, parseDuration } from '../../terminal/units.js'
import { confirm } from '../confirm.js'
import { nameOfAll, type Reached, reachForName } from './start-stopped.js'

interface DeleteFlags extends DirectoryFlags {
  readonly on?: string
  readonly dryRun?: boolean
  readonly yes?: boolean
}

interface Disks {
  readonly node: string
  readonly isNewest: boolean
  readonly isUnrelated: boolean
  readonly isEqual?: boolean
  readonly sizeBytes: number
}

interface Deletion {
  readonly deleted: readonly (Disks & { readonly isGivenUp?: boolean })[]
  readonly kept: readonly (Disks & { readonly reason: string })[]
  readonly snapshots?: readonly { readonly name: string; readonly node: string; readonly reason?: string }[]
}

const OUTCOMES: Readonly<Record<string, string>> = {
  'shut down': 'has shut down',
  'plug pulled': 'did not shut down, so its plug was pulled',
  'was off': 'was off already',
  stopped: 'is stopped',
  'was stopped': 'was stopped already',
}

export function addStopCommand(program: Command): void {
  addDirectoryFlag(program.command('stop'))
    .summary('stop a durable program or a virtual machine, and keep its state')
    .description(
      'Stops a durable program with all its shards, or all workloads of a spec with count. Their state and replicas stay. Of a virtual machine it presses the power button, and pulls the plug if the guest has not shut down in time; its disks stay. Either stays stopped until dwcp start NAME, also if it is declared. Ctrl-C ends the wait, and pulls no plug.',
    )
    .argument('<workload>')
    .parsed('--timeout <duration>', 'how long the guest of a machine gets to shut down (default: 90s)', parseDuration)
    .expects()
    .json()
    .action(async (workload: string, flags: DirectoryFlags & { readonly timeout?: number }, { output }: Command) => {
      using signal = listenForInterruption()
      using taker = await reachForName('stop', workload, flags.dir)
      using display = await createProgressDisplay(output)
      display.begin(`stopping ${workload}`)
      const answer = await taker.caller
        .call('stop', { workload, timeoutMs: flags.timeout, ...expectedIn(flags) }, { signal })
        .catch((error: unknown) => {
          if (!isDwcpError(error, 'ERR_CLI_INTERRUPTED')) throw error
          throw cliError('ERR_CLI_INTERRUPTED', `${workload} was asked to stop, and may still do so`, error)
        })
      const stopped = answerWith<Reached>(answer, 'node', 'outcome')
      const { node, outcome, workloads } = stopped
      display.end()
      const kept = !outcome.endsWith('stopped') ? `its disks stay on ${node}` : `its state is kept: dwcp start ${workload} resumes it`
      output.tell(`${nameOfAll(workload, workloads)} ${OUTCOMES[outcome] ?? 'is off'}; ${kept}`, { workload, ...stopped })
    })
}

export function addDeleteDisksCommand(program: Command): void {
  addDirectoryFlag(program.command('delete-disks'))
    .summary('delete the disks of a virtual machine that is off')
    .description(
      'Deletes the disks of a virtual machine that is off, with their old copies and its snapshots on all nodes of the fleet. It lists them, and asks first. Bases, and files that DWCP has not made, are kept.',
    )
    .argument('<machine>')
    .option('--on <node>', 'delete only the disks on this node, such as an old copy of a machine that runs elsewhere')
    .expects()
    .option('--dry-run', 'only list what would be deleted')
    .yes('do not ask; a script needs this')
    .json()
    .action(async (workload: string, flags: DeleteFlags, { output }: Command) => {
      const { dir, on, dryRun = false, yes } = flags
      using taker = await (dir.length === 1 ? findOnlyNode(dir, 'which one to ask') : reachFleet(dir))
      const call = (more = {}): Promise<unknown> => taker.caller.call('delete-disks', { workload, on, ...expectedIn(flags), ...more })
      await tellLosses(taker.caller, 'delete-disks', workload, on)
      const removal = { unknownCode: 'ERR_CORE_UNKNOWN_WORKLOAD', what: 'delete-disks', subject: workload, details: { on } }
      const unlessDone = (error: unknown): Promise<void> => requireDoneBefore(error, removal, (...words) => taker.caller.call(...words))
      const tellDone = (): void => output.tell(`the disks of ${workload} were deleted before`, { workload, deleted: [], kept: [] })
      if (dryRun || !yes) {
        const answer = await call({ dryRun: true }).catch(dryRun ? undefined : unlessDone)
        if (answer === undefined) return tellDone()
        const preview = answerWith<{ readonly effects: readonly string[] }>(answer, 'effects')
        output.lines(preview.effects)
        if (dryRun) return output.record(preview)
        await confirm('Delete these disks for good?', 'nothing was deleted')
      }
      const done = await call().catch(unlessDone)
      if (done === undefined) return tellDone()
      const deletion = answerWith<Deletion>(done, 'deleted', 'kept')
      for (const one of deletion.deleted) output.line(`${one.isGivenUp ? 'gave up' : 'deleted'} ${disksText(workload, one)}`)
      for (const { name, node, reason } of deletion.snapshots ?? [])
        if (reason === undefined) output.line(`deleted the snapshot ${name} on ${node}`)
        else failCheck(`kept the snapshot ${name} on ${node}: ${reason}`)
      output.record({ workload, ...deletion })
      for (const one of deletion.kept) failCheck(`kept ${disksText(workload, one)}: ${one.reason}`)
    })
}

function disksText(workload: string, { isEqual, isNewest, isUnrelated, node, sizeBytes }: Disks): string {
  return `${isNewest ? 'the newest disks' : isUnrelated ? 'unrelated disks' : isEqual ? 'a copy with all writes' : 'an old copy'} of ${workload} on ${node} (${formatBytes(sizeBytes)})`
}
