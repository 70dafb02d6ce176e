import type { DrainProgress, DrainReport } from '@dwcp/core'
import type { Command } from '../../command.js'
import { answerWith, hasFields } from '../../connection/call.js'
import { addDirectoryFlag, type DirectoryFlags } from '../../connection/node-flags.js'
import { findOnlyNode } from '../../connection/running-node.js'
import { cliError } from '../../errors.js'
import { listenForInterruption } from '../../terminal/interruption.js'
import { throttleLines } from '../../terminal/migration-text.js'
import { stamped } from '../../terminal/node-log.js'
import type { Output } from '../../terminal/output.js'
import { createProgressDisplay } from '../../terminal/progress-display.js'
import { formatBytes, formatDuration, parseDuration } from '../../terminal/units.js'
import { portsText, standbyText } from '../../terminal/workload-text.js'
import { quorumOf } from '../group/group-text.js'
import { type MemberStatus, statusIn } from '../group/members.js'
import { warnOfLostCopies } from '../machines/copies-warning.js'
import { warnOfSnapshots } from '../machines/snapshot-warning.js'

interface DrainFlags extends DirectoryFlags {
  readonly timeout?: number
  readonly toUntrusted?: boolean
  readonly undo?: boolean
  readonly prepare?: boolean
}

const NOT_SHUT_DOWN = {
  'plug pulled': 'did not shut down in time, so its plug was pulled',
  left: 'could not be shut down, and loses its power with the host',
} as const

export function addDrainCommand(program: Command): void {
  addDirectoryFlag(program.command('drain'))
    .summary('move all workloads away from a node')
    .description(
      'Moves all workloads of a node, the replicas that it holds, and the snapshots of its machines to other nodes of its fleet. The node takes no new ones until it is restarted, or the drain is undone. The command fails if something has to stay, or if the group needs this node because another voter is down. Ctrl-C cancels the drain.',
    )
    .parsed('--timeout <duration>', 'how long to try', parseDuration)
    .option('--to-untrusted', 'let workloads leave the trusted domain, unless they demand it')
    .option('--undo', 'cancel a drain, let the node take workloads and copies again, and end its prepared moves')
    .option(
      '--prepare',
      'only compare the copies of the machines and prepare their moves, so that a drain within 10 minutes only switches over',
    )
    .conflicts('undo')
    .jsonLines()
    .action(async ({ dir, prepare, timeout, toUntrusted, undo }: DrainFlags, { output }: Command) => {
      using signal = listenForInterruption({ ordersJob: true })
      using node = await findOnlyNode(dir, 'which one to drain')
      const { caller } = node
      if (undo) {
        await caller.call('undrain', {}, { signal })
        return output.tell('the node takes workloads and copies again', stamped('info', { event: 'undrained' }))
      }
      const { moved, stayed, copies, degraded, prepared, unprepared } = await showDrain(output, async (onProgress) => {
        const onEvent = (event: object): void => {
          if (hasFields<DrainProgress>(event, 'total', 'moving')) onProgress(event)
        }
        const answer = await caller.call('drain', { timeoutMs: timeout, toUntrusted, prepare }, { signal, onEvent })
        return answerWith<DrainReport>(answer, 'moved', 'stayed', 'copies')
      })
      if (prepare) return printPreparation({ prepared, unprepared }, output)
      await warnOfSnapshots(node)
      await warnOfLostCopies(node, moved)
      const left = [...stayed.map(({ workload }) => workload), ...copies]
      if (left.length > 0) throw cliError('ERR_CLI_NOT_DRAINED', `the node is still needed for ${left.join(', ')}`)
      if (degraded !== undefined)
        throw cliError(
          'ERR_CLI_NOT_DRAINED',
          `${degraded.join(', ')} lost a copy: wait until "dwcp fleet --check" passes, or run "dwcp drain --undo"`,
        )
      const status = await statusIn(node)
      const isNeeded = status !== undefined && needsVote(status)
      output.tell(
        isNeeded
          ? 'the node is drained, but its group has too few voters to keep a majority while it is stopped'
          : 'the node is drained and can be stopped',
        stamped(isNeeded ? 'warn' : 'info', { event: 'drained', ...(isNeeded && { isNeededForMajority: true }) }),
      )
    })
}

function printPreparation(
  { prepared = [], unprepared = [] }: { readonly [List in 'prepared' | 'unprepared']: DrainReport[List] },
  output: Output,
): void {
  const { green, yellow } = output.palette
  for (const one of prepared) {
    const text = `${green('✓')} ${one.workload} has a standby on ${one.standby.to}: ${standbyText(one.standby)}`
    output.tell(text, stamped('info', { event: 'prepared', ...one }))
  }
  for (const one of unprepared)
    output.tell(`${one.workload} is ${yellow('not prepared')}: ${one.reason}`, stamped('warn', { event: 'unprepared', ...one }))
  output.line(`${prepared.length} of ${prepared.length + unprepared.length} machines are prepared; nothing moves before "dwcp drain"`)
}

/** Whether the group has no majority without this member. @throws `ERR_CLI_NOT_DRAINED` if that is so because other voters are missing */
function needsVote({ answering, id, members, newcomers, protocol }: MemberStatus): boolean {
  const canVote = (voter: string): boolean => voter !== id && (answering?.includes(voter) ?? true) && !newcomers.includes(voter)
  const voters = [members.incoming, members.outgoing].find(
    (all) => all.includes(id) && all.filter(canVote).length < quorumOf(all.length, protocol),
  )
  const missing = voters?.filter((voter) => voter !== id && !canVote(voter)) ?? []
  if (missing.length === 0) return voters !== undefined
  throw cliError(
    'ERR_CLI_NOT_DRAINED',
    `the node is empty, but its group has no majority without it while ${missing.join(', ')} cannot vote: start or replace ${missing.join(', ')} before you stop it`,
  )
}

/** Shows how far a drain is, and what becomes of each workload. It prints nothing if there is nothing to move. */
export async function showDrain(
  output: Output,
  drain: (onProgress: (progress: DrainProgress) => void) => Promise<DrainReport>,
): Promise<DrainReport> {
  const { green, yellow } = output.palette
  using display = await createProgressDisplay(output)
  // A workload that comes back leaves the list, and enters it again with its next move.
  const printed = new Set<string>()
  const isNew = (move: DrainReport['moved'][number]): boolean => !printed.has(JSON.stringify(move))
  const printMoved = ({ moved }: DrainReport, total: number): void => {
    display.end()
    for (const [index, move] of moved.entries()) {
      if (!isNew(move)) continue
      printed.add(JSON.stringify(move))
      const where = move.isOff
        ? `is off, and its disks are on ${move.to}`
        : `runs on ${move.to}; it stood still for ${formatDuration(move.pausedMs)}`
      output.line(`${green('✓')} ${index + 1}/${total} ${move.workload} ${where}`)
      output.lines(throttleLines(move), '  ')
      output.record(stamped('info', { event: 'moved', ...move }))
    }
  }
  display.begin('draining')
  const report = await drain((progress) => {
    const { moved, moving, stayed, copies, prepared = [], unprepared = [], total } = progress
    if (moved.some(isNew)) {
      printMoved(progress, total)
      display.begin('draining')
    }
    display.count([moved, stayed, prepared, unprepared].flat().length, total)
    const moves = moving.map(({ workload, to, ackedBytes }) => `${workload} → ${to}, ${formatBytes(ackedBytes)}`)
    display.note(moves.join('; ') || copies.map((workload) => `the copy of ${workload}`).join(', '))
    if (total + copies.length > 0) output.record(stamped('info', { event: 'progress', ...progress }))
  })
  printMoved(report, report.moved.length + report.stayed.length)
  if (report.prepared !== undefined) return report
  for (const workload of report.rebooted ?? []) {
    output.line(`${workload} came back by a failover, and was ${yellow('booted anew')}: it has lost what was in its memory`)
    output.record(stamped('warn', { event: 'rebooted', workload }))
  }
  for (const stay of report.stayed) {
    output.line(`${stay.workload} ${yellow('stays')} ${stay.isDurable ? 'on this disk' : 'here'}: ${stay.reason}`)
    output.record(stamped('warn', { event: 'stayed', ...stay }))
  }
  for (const { workload, outcome } of report.shutDown ?? []) {
    output.line(outcome === 'shut down' ? `${green('✓')} ${workload} has shut down` : `${workload} ${yellow(NOT_SHUT_DOWN[outcome])}`)
    output.record(stamped(outcome === 'shut down' ? 'info' : 'warn', { event: 'shutdown', workload, outcome }))
  }
  for (const workload of report.copies)
    output.line(
      `the copy of ${workload} ${yellow('stays')} on this disk: no other member has taken it, or "dwcp copies" finds the others in doubt`,
    )
  for (const workload of report.degraded ?? []) {
    output.line(`${workload} is ${yellow('short of copies')}: no other member has replaced the one on this disk yet`)
    output.record(stamped('warn', { event: 'degraded', workload }))
  }
  for (const door of report.doors ?? []) {
    const what = door.connections === 1 ? '1 connection' : `${door.connections} connections`
    output.line(`${what} of ${door.workload} ${yellow('will end')} with this node${door.ports.length > 0 ? ` (${portsText(door)})` : ''}`)
    output.record(stamped('warn', { event: 'connections', ...door }))
  }
  return report
}
