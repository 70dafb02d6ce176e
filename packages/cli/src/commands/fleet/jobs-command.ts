import type { Job } from '@dwcp/core'
import { DwcpError } from '@dwcp/interface'
import type { Command } from '../../command.js'
import { answerWith } from '../../connection/call.js'
import { addDirectoryFlag, type DirectoryFlags } from '../../connection/node-flags.js'
import { reachFleet } from '../../connection/reach-fleet.js'
import { closeAll, type ReachedNode, reachNodes } from '../../connection/state-directory.js'
import { cliError } from '../../errors.js'
import { harmless } from '../../terminal/harmless.js'
import { listenForInterruption } from '../../terminal/interruption.js'
import type { Output } from '../../terminal/output.js'
import { createProgressDisplay } from '../../terminal/progress-display.js'
import { formatTable } from '../../terminal/table.js'
import { formatBytes, formatDuration, wholeNumber } from '../../terminal/units.js'

interface ListFlags extends DirectoryFlags {
  readonly workload?: string
  readonly node?: string
  readonly kind?: string
  readonly state?: string
  readonly limit?: number
}

export function addJobsCommand(program: Command): void {
  const jobs = program
    .command('jobs')
    .summary('list, await and cancel moves, drains, snapshots, backups and restores')
    .description(
      'A move, a drain, a snapshot, a backup and a restore are jobs. A job goes on when its caller is gone, and any node of the fleet knows its outcome for a day. Failovers and lost workloads are listed too.',
    )
  const command = (name: string): Command => addDirectoryFlag(jobs.command(name))
  addDirectoryFlag(jobs.command('list', { isDefault: true }))
    .description('Lists the jobs of the fleet, the newest first.')
    .option('--workload <name>', 'only those of this workload')
    .option('--node <name>', 'only those that this node has carried out')
    .option('--kind <kind>', 'only move, drain, snapshot, clone, backup, restore, failover or loss')
    .option('--state <state>', 'only running, succeeded, failed, cancelled or interrupted')
    .parsed('--limit <number>', 'how many, besides those that run (default: 100)', wholeNumber(1, 10_000))
    .jsonLines()
    .action(list)
  command('show')
    .description('Shows a job as it is now.')
    .argument('<job>')
    .json()
    .action(async (id: string, flags: DirectoryFlags, { output }: Command) => void (await ask('jobs.get', id, flags, output)))
  command('wait')
    .description('Follows a job until it ends, and fails unless it has succeeded. Ctrl-C ends only the wait.')
    .argument('<job>')
    .json()
    .action(async (id: string, flags: DirectoryFlags, { output }: Command) => {
      const { error } = await ask('jobs.wait', id, flags, output)
      if (error !== undefined) throw new DwcpError(error.code, error.message)
    })
  command('cancel')
    .description('Cancels a job, and fails if that was too late.')
    .argument('<job>')
    .json()
    .action(async (id: string, flags: DirectoryFlags, { output }: Command) => {
      const { state } = await ask('jobs.cancel', id, flags, output)
      const why = state === 'running' ? 'was told to give up, and has not yet done so' : `could not be cancelled: its state is ${state}`
      if (state !== 'cancelled') throw cliError('ERR_CLI_CONTROL', `the job ${id} ${why}`)
    })
}

async function list({ dir, kind, limit, node, state, workload }: ListFlags, { output }: Command): Promise<void> {
  using reached = await reachOne(dir)
  const answer = await reached.caller.call('jobs.list', { kind, limit, node, state, workload })
  const { jobs } = answerWith<{ jobs: readonly Job[] }>(answer, 'jobs')
  output.lines(jobs.length === 0 ? ['no jobs'] : tableOf(jobs))
  for (const job of jobs) output.record(job)
}

async function ask(operation: string, id: string, { dir }: DirectoryFlags, output: Output): Promise<Job> {
  using reached = await reachOne(dir)
  using signal = listenForInterruption()
  using display = await createProgressDisplay(output)
  if (operation === 'jobs.wait') display.begin(id)
  const answer = await reached.caller.call(operation, { id }, { signal, onEvent: (event) => display.note(harmless(progressOf(event))) })
  display.end()
  const job = answerWith<Job>(answer, 'id', 'state')
  output.tell(tableOf([job]), job)
  return job
}

/** A tenant may not ask for the fleet, so a single node is taken as it is. */
async function reachOne(directories: readonly string[]): Promise<ReachedNode> {
  const nodes = await reachNodes(directories)
  if (nodes[0] !== undefined && nodes.length === 1) return nodes[0]
  closeAll(nodes)
  return reachFleet(directories)
}

function tableOf(jobs: readonly Job[]): readonly string[] {
  const rows = jobs.map((job) => [
    job.id,
    job.kind,
    job.workload ?? '-',
    job.node,
    job.state,
    `${new Date(job.startedMs).toISOString().slice(0, 19)}Z`,
    job.operation === undefined ? '-' : formatDuration(Math.max(0, (job.endedMs ?? Date.now()) - job.startedMs)),
    job.operation === undefined ? '-' : (job.user ?? 'local'),
    detailOf(job),
  ])
  return formatTable(['job', 'kind', 'workload', 'node', 'state', 'started', 'took', 'by', 'detail'], rows)
}

function detailOf({ args, error, progress, result = {} }: Job): string {
  const { as, from, moved, name, prepared, standby, stayed, to, id } = { ...args, ...result }
  const drained =
    Array.isArray(moved) && Array.isArray(stayed) && !Array.isArray(prepared) && `${moved.length} moved, ${stayed.length} stayed`
  const named = (word: string, value: unknown): string | false => typeof value === 'string' && `${word} ${value}`
  const words = [standby && 'prepared', named('from', from), named('to', to), drained, name ?? id, named('as', as)]
  const what = words.filter((one) => typeof one === 'string').join(' ')
  return [what, error?.message ?? (progress && progressOf(progress))].filter(Boolean).join(': ')
}

/** The events of a move, a drain, a snapshot and a backup have nothing in common. */
function progressOf({ ackedBytes, moved, part, phase, readBytes = ackedBytes, total }: Readonly<Record<string, unknown>>): string {
  if (Array.isArray(moved)) return `${moved.length} of ${String(total)} moved`
  return [phase ?? part, typeof readBytes === 'number' && formatBytes(readBytes)].filter((one) => typeof one === 'string').join(', ')
}
