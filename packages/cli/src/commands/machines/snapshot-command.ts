import { isDwcpError } from '@dwcp/interface'
import type { Command } from '../../command.js'
import { answerWith, printWarning } from '../../connection/call.js'
import { printDryRun } from '../../connection/dry-run.js'
import { addDirectoryFlag, type DirectoryFlags, expectedIn } from '../../connection/node-flags.js'
import type { ReachedNode } from '../../connection/state-directory.js'
import { cliError } from '../../errors.js'
import { harmless } from '../../terminal/harmless.js'
import { listenForInterruption } from '../../terminal/interruption.js'
import type { Output } from '../../terminal/output.js'
import { failCheck } from '../../terminal/problems.js'
import { createProgressDisplay } from '../../terminal/progress-display.js'
import { formatTable, right } from '../../terminal/table.js'
import { formatBytes } from '../../terminal/units.js'
import { type ConfirmFlags, confirm, confirmLoss } from '../confirm.js'
import { reachAnyNode } from './reach-machine.js'

interface ChoiceFlags extends DirectoryFlags, ConfirmFlags {
  readonly on?: string
}

interface CloneFlags extends DirectoryFlags {
  readonly from?: string
  readonly on?: string
  readonly port?: readonly string[]
}

interface Listed {
  readonly workload: string
  readonly name: string
  readonly node: string
  readonly time: string
  readonly storedBytes: number
  readonly description?: string
  readonly isOfFormerDisks: boolean
  readonly problem?: string
  readonly stays?: string
}

interface Done {
  readonly node: string
  readonly notes: readonly string[]
  readonly isRunning?: boolean
}

/** An operation that takes a while. */
interface LongCall {
  readonly operation: string
  readonly args: Record<string, unknown>
  readonly title: string
  /** Says what holds after Ctrl-C. */
  readonly interrupted: string
}

const ON = 'the node that has the snapshot, if several have one of that name'

export function addSnapshotCommand(program: Command): void {
  const snapshot = program
    .command('snapshot')
    .summary('take, list, restore and delete the snapshots of a machine, and clone it')
    .description(
      'A snapshot has the disks of a virtual machine as they were at one moment, without its memory. It follows its machine from node to node, but has only one copy, so it is no backup.',
    )
  const command = (name: string): Command => addDirectoryFlag(snapshot.command(name))
  command('take')
    .description('Takes a snapshot while the guest keeps running. It stores only what has changed since the last one.')
    .argument('<machine>')
    .argument('[name]', 'the name of the snapshot (default: the time in UTC)')
    .option('--description <text>', 'a remark for the list')
    .expects()
    .json()
    .action(take)
  command('list').description('Lists the snapshots of a machine, or of all, oldest first.').argument('[machine]').jsonLines().action(list)
  command('restore')
    .description(
      'Gives a machine the disks of a snapshot, and loses all that it has written since. One that runs does so until they are whole. Then its plug is pulled, and it boots from them. All snapshots stay.',
    )
    .argument('<machine>')
    .argument('<name>')
    .option('--on <node>', ON)
    .yes('do not ask; a script needs this')
    .dryRun()
    .expects()
    .json()
    .action(restore)
  command('delete')
    .description('Deletes a snapshot. The others stay whole. At a terminal it asks first.')
    .argument('<machine>')
    .argument('<name>')
    .option('--on <node>', ON)
    .yes()
    .dryRun()
    .expects()
    .json()
    .action(remove)
  command('clone')
    .description(
      'Copies a machine, and starts the copy beside it, with ports and an identity of its own. One that would collide with its original stays off.',
    )
    .argument('<machine>')
    .argument('<clone>', 'the name of the new machine')
    .option('--from <name>', 'copy this snapshot (default: the disks as they are now)')
    .option('--on <node>', ON)
    .repeated('--port <[[host:]port:]port>', 'publish this port; can be repeated (default: the next free ones, on 127.0.0.1)')
    .expects()
    .json()
    .action(clone)
}

async function take(
  workload: string,
  name: string | undefined,
  flags: DirectoryFlags & { readonly description?: string },
  { output }: Command,
): Promise<void> {
  using taker = await reachAnyNode(flags.dir)
  const taken = await callLong<Done & Listed>(taker, output, {
    operation: 'snapshot.take',
    args: { workload, name, description: flags.description, ...expectedIn(flags) },
    title: `reading ${workload}`,
    interrupted: 'no snapshot was taken, unless it was complete already',
  })
  report(output, `took the snapshot ${taken.name} of ${workload}: ${formatBytes(taken.storedBytes)} on ${taken.node}`, taken)
}

async function list(workload: string | undefined, { dir }: DirectoryFlags, { output }: Command): Promise<void> {
  using taker = await reachAnyNode(dir)
  const answer = await call(taker, 'snapshot.list', { workload })
  const { snapshots, unanswered } = answerWith<{ snapshots: readonly Listed[]; unanswered: readonly string[] }>(answer, 'snapshots')
  const rows = snapshots.map((one) => {
    const remarks = [
      one.problem && `damaged: ${one.problem}`,
      one.stays && `stays, since ${one.stays}`,
      one.isOfFormerDisks && 'of a deleted machine',
      one.description,
    ]
    return [one.workload, one.name, `${one.time.slice(0, 19)}Z`, formatBytes(one.storedBytes), one.node, remarks.filter(Boolean).join('; ')]
  })
  const none = workload === undefined ? 'there is no snapshot' : `there is no snapshot of ${workload}`
  output.lines(rows.length === 0 ? [none] : formatTable(['MACHINE', 'SNAPSHOT', 'TAKEN', right('SIZE'), 'NODE', 'DESCRIPTION'], rows))
  for (const one of snapshots) output.record(one)
  for (const node of unanswered) printWarning(`${node} does not answer, so any snapshots that it has are not listed`)
}

async function restore(workload: string, name: string, flags: ChoiceFlags, { output }: Command): Promise<void> {
  const { dir, dryRun, on, yes } = flags
  using taker = await reachAnyNode(dir)
  const args = { workload, name, on, ...expectedIn(flags) }
  if (dryRun || !yes) {
    const preview = await call(taker, 'snapshot.restore', { ...args, dryRun: true })
    if (dryRun) return printDryRun(preview, output)
    const { effects } = answerWith<{ readonly effects: readonly string[] }>(preview, 'effects')
    await confirm(`${effects.map(harmless).join('\n')}.\nAll that it has written since will be lost.`, 'nothing was restored')
  }
  const done = await callLong<Done>(taker, output, {
    operation: 'snapshot.restore',
    args,
    title: `restoring ${workload}`,
    interrupted: `${workload} keeps its disks, unless the restored ones were whole already. Then the restore goes on`,
  })
  report(output, `${workload} has the disks of ${name}, and ${done.isRunning ? 'runs' : 'is off'} on ${done.node}`, done)
}

async function remove(workload: string, name: string, flags: ChoiceFlags, { output }: Command): Promise<void> {
  using taker = await reachAnyNode(flags.dir)
  const args = { workload, name, on: flags.on, ...expectedIn(flags) }
  const preview = (): Promise<unknown> => call(taker, 'snapshot.delete', { ...args, dryRun: true })
  if (flags.dryRun) return printDryRun(await preview(), output)
  await confirmLoss(flags, { preview, question: 'Delete it for good?' })
  const done = await callLong<Done>(taker, output, {
    operation: 'snapshot.delete',
    args,
    title: `deleting ${name}`,
    interrupted: `${name} may be deleted all the same, and a later deletion frees its room`,
  })
  report(output, `deleted the snapshot ${name} of ${workload} on ${done.node}`, done)
}

async function clone(workload: string, as: string, flags: CloneFlags, { output }: Command): Promise<void> {
  const { dir, from, on, port } = flags
  using taker = await reachAnyNode(dir)
  const done = await callLong<Done>(taker, output, {
    operation: 'snapshot.clone',
    args: { workload, as, name: from, on, ports: port, ...expectedIn(flags) },
    title: `cloning ${workload}`,
    interrupted: `${as} was not made, unless its disks were whole already`,
  })
  report(output, `${as} is a clone of ${workload}, and ${done.isRunning ? 'runs' : 'is off'} on ${done.node}`, done)
  if (!done.isRunning) failCheck(`${as} has not started`)
}

const call = (taker: ReachedNode, operation: string, args: Record<string, unknown>): Promise<unknown> => taker.caller.call(operation, args)

async function callLong<Result extends Done>(taker: ReachedNode, output: Output, long: LongCall): Promise<Result> {
  using signal = listenForInterruption({ ordersJob: true })
  using display = await createProgressDisplay(output)
  display.begin(long.title)
  const onEvent = ({ readBytes }: Readonly<Record<string, unknown>>): void => display.amount(Number(readBytes), undefined)
  const answer = await taker.caller
    .call(long.operation, long.args, { signal, onEvent })
    .catch((error: unknown) =>
      Promise.reject(isDwcpError(error, 'ERR_CLI_INTERRUPTED') ? cliError('ERR_CLI_INTERRUPTED', long.interrupted, error) : error),
    )
  return answerWith<Result>(answer, 'node', 'notes')
}

function report(output: Output, text: string, done: Done): void {
  output.tell([text, ...done.notes.map((note) => `  ${note}`)], done)
}
