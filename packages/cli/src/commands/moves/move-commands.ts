import { LinkedAbort } from '@dwcp/base'
import type { FleetMigrationReport, MigrationProgress, PrefetchReport } from '@dwcp/core'
import { isDwcpError } from '@dwcp/interface'
import type { Command } from '../../command.js'
import { answerWith, hasFields } from '../../connection/call.js'
import { isApi } from '../../connection/control-socket.js'
import { addDirectoryFlag, type DirectoryFlags, expectedIn } from '../../connection/node-flags.js'
import { isFleetView, reachFleet } from '../../connection/reach-fleet.js'
import { callMigrate, findOrderTaker, statusOf } from '../../connection/running-node.js'
import { cliError, usageError } from '../../errors.js'
import { listenForInterruption } from '../../terminal/interruption.js'
import { migrationLines, reusedLines, roundLines, throttleLines, whereText } from '../../terminal/migration-text.js'
import type { Output } from '../../terminal/output.js'
import { createProgressDisplay } from '../../terminal/progress-display.js'
import { formatBytes, formatDuration, parseDuration } from '../../terminal/units.js'
import { standbyText, workloadText } from '../../terminal/workload-text.js'
import { warnOfLostCopies } from '../machines/copies-warning.js'
import { type MoveProgress, showMove } from './move-progress.js'

/** A target that a package has added, such as `cluster:paris`. With digits alone behind the colon it is an address. */
const HAS_SCHEME = /^cluster:|^[a-z][a-z-]*:(?!\d+$)/

interface MigrateFlags extends DirectoryFlags {
  readonly to: string
  readonly downtime?: number
  readonly exceedDowntime?: boolean
  readonly prepare?: boolean
  readonly libvirt?: string
  readonly connect?: string
}

export function addMoveCommands(program: Command): void {
  addDirectoryFlag(program.command('migrate'))
    .summary('move a workload to another node')
    .description(
      'Moves a running workload, or a virtual machine that is off, from a node of this user, or of its fleet, to another node. Ctrl-C cancels the migration until the target has been offered the ownership. The workload then continues where it is. With --libvirt, virsh moves a domain of this host, and the two nodes carry it; options for virsh migrate follow after --.',
    )
    .argument('[workload...]')
    .usage('[options] <workload>')
    .requiredOption(
      '--to <host:port>',
      'the address or the name of the target, auto for the best node of the fleet, or cluster:NAME for a peer',
    )
    .parsed(
      '--downtime <duration>',
      'how long the workload may be stopped (default: 100ms, 300ms for a machine, and no limit for a hand-over)',
      parseDuration,
    )
    .option('--exceed-downtime', 'finish the migration even if the workload is stopped for longer')
    .option('--prepare', 'only keep a standby of a machine on the target for 10 minutes, so that the move then only switches over')
    .conflicts('downtime', 'exceedDowntime')
    .expects()
    .option('--libvirt <domain>', 'move this domain of libvirt, in the place of a workload')
    .conflicts('exceedDowntime', 'prepare', 'uid', 'expectedNode')
    .option('--connect <uri>', 'the libvirt of the target, such as qemu+ssh://b/system')
    .json('print one JSON object on each line; the last one is the report')
    .action(async (words: readonly string[], { libvirt: domain, connect, ...flags }: MigrateFlags, { output }: Command) => {
      using signal = listenForInterruption({ ordersJob: domain === undefined })
      if (domain !== undefined && connect !== undefined) {
        if (flags.dir.some(isApi)) throw usageError('--libvirt runs virsh beside the node, so it cannot go with --api')
        const { migrateDomain } = await import('./migrate-domain.js')
        return await migrateDomain({ ...flags, domain, connect, virshOptions: words }, output, signal)
      }
      if (domain !== undefined || connect !== undefined) throw usageError('--libvirt and --connect go together: give both')
      const [workload] = words
      if (workload === undefined || words.length > 1) throw usageError('name one workload, as in: dwcp migrate db --to b')
      await migrate(workload, flags, output, signal)
    })
  addDirectoryFlag(program.command('prefetch'))
    .summary('send most of a workload to another node in advance')
    .description(
      'Gives another node a baseline of a running machine or program, with only the share of the link that other traffic leaves. The workload keeps running where it is, and a later migration to that node sends only what has changed since.',
    )
    .argument('<workload>')
    .requiredOption('--to <host:port>', 'the address or the name of the target')
    .expects()
    .json('print one JSON object on each line; the last one is the report')
    .action(async (workload: string, flags: MigrateFlags, { output }: Command) => {
      const { dir, to } = flags
      using signal = listenForInterruption()
      using taker = await findOrderTaker('prefetch', workload, dir)
      using display = await createProgressDisplay(output)
      display.begin(`${workload} → ${to}`)
      const onEvent = (event: object): void => {
        if (!hasFields<MigrationProgress>(event, 'phase', 'rawBytes')) return
        display.migration(event)
        output.record({ event: 'progress', workload, ...event })
      }
      const answer = await taker.caller.call('prefetch', { workload, to, ...expectedIn(flags) }, { signal, onEvent })
      const report = answerWith<PrefetchReport>(answer, 'to', 'wireBytes')
      display.end()
      output.line(
        `${output.palette.green('✓')} ${output.palette.bold(report.to)} has a baseline of ${workload}, which runs on ${report.from}`,
      )
      output.line(`  ${formatBytes(report.rawBytes)} as ${formatBytes(report.wireBytes)} in ${formatDuration(report.totalMs)}`)
      output.record({ event: 'prefetched', ...report })
    })
}

async function migrate(workload: string, flags: MigrateFlags, output: Output, signal: AbortSignal): Promise<void> {
  const args = {
    workload,
    to: flags.to,
    downtimeMs: flags.downtime,
    exceedDowntime: flags.exceedDowntime ?? false,
    prepare: flags.prepare,
    ...expectedIn(flags),
  }
  using taker = await findOrderTaker('migrate', workload, flags.dir)
  const { caller, directory } = taker
  // The operation that takes an address is an admin's, so a move to a name uses the one that a deployer may call.
  const isByName = HAS_SCHEME.test(flags.to) || (isApi(directory) && !flags.to.includes(':'))
  const owner = taker.owner ?? (isByName ? 'its node' : undefined)
  using display = await createProgressDisplay(output)
  const onProgress = showMove(workload, { display, output })
  using watching = new LinkedAbort(signal)
  const migrateByName = async (): Promise<void> => {
    // That operation takes only names, so an address stands for the member that has announced it.
    const member = taker.view?.nodes.find(({ address }) => `${address?.host}:${address?.port}` === flags.to.replace(/[[\]]/g, ''))
    const answer = await caller.call('fleet-migrate', { ...args, to: member?.id ?? flags.to }, { signal })
    display.end()
    const report = answerWith<FleetMigrationReport>(answer, 'to', 'pausedMs')
    if (flags.prepare) return printPrepared(report, output)
    printRemote(report, output)
    await warnOfLostCopies({ caller }, [report])
  }
  try {
    display.begin(`${workload} → ${flags.to}`)
    if (owner !== undefined) {
      // The migration does not depend on how well it can be followed.
      watchRemote(workload, directory, watching.signal, onProgress).catch(() => undefined)
      return await migrateByName()
    }
    if (flags.prepare) {
      const onEvent = (event: object): void => void (hasFields<MigrationProgress>(event, 'phase', 'round') && onProgress(event))
      const answer = await caller.call('migrate', args, { signal, onEvent })
      display.end()
      return printPrepared(answerWith<FleetMigrationReport>(answer, 'to', 'standby'), output)
    }
    const report = await callMigrate(caller, { args, signal, onProgress }).catch((error: unknown) => {
      if (flags.to !== 'auto' || !isDwcpError(error, 'ERR_CORE_NO_ROOM')) throw error
    })
    // Only that operation goes on to the peers that a spec allows.
    if (report === undefined) return await migrateByName()
    display.end()
    if (report.isUnmeasured) return printRemote(report, output)
    output.line(
      `${output.palette.green('✓')} ${workload} ${whereText(report)} ${output.palette.bold(report.to)} (epoch ${report.epoch}, digest verified: ${report.digest})`,
    )
    if (report.placement) output.line(`  ${report.placement.reason}`)
    // Nothing was paused of a machine that is off.
    output.lines(report.isOff ? migrationLines(report).slice(0, -1) : [...roundLines(report), ...migrationLines(report)], '  ')
    output.record({ event: 'migrated', ...report })
    await warnOfLostCopies({ caller }, [report])
  } catch (error) {
    if (owner === undefined && isDwcpError(error) && error.code.startsWith('ERR_AMST_')) {
      // The transport's words do not say what has become of the workload.
      const now = (await statusOf({ caller }).catch(() => undefined))?.workloads.find(({ id }) => id === workload)
      if (now?.state === 'running') error.message += `; ${workload} keeps running where it was`
    }
    if (!isDwcpError(error, 'ERR_CLI_INTERRUPTED') || error.details['isOutcomeUnknown']) throw error
    if (owner !== undefined)
      throw cliError('ERR_CLI_INTERRUPTED', `${owner} was told to give up; dwcp fleet shows where ${workload} is`, error)
    const now = (await statusOf({ caller })).workloads.find(({ id }) => id === workload)
    const where = now === undefined || now.state === 'running' ? `${workload} keeps running where it was` : workloadText(now)
    throw cliError('ERR_CLI_INTERRUPTED', `the migration was given up; ${where}`, error)
  } finally {
    watching.abort()
  }
}

/** Follows a migration of another node by what that node tells the fleet. */
async function watchRemote(
  workload: string,
  directory: string,
  signal: AbortSignal,
  onProgress: (now: MoveProgress) => void,
): Promise<void> {
  using node = await reachFleet([directory])
  const onEvent = (event: object): void => {
    const migration = isFleetView(event) ? event.workloads.find(({ id }) => id === workload)?.migration : undefined
    if (migration !== undefined && !signal.aborted) onProgress(migration)
  }
  await node.caller.call('fleet-watch', {}, { signal, onEvent })
}

function printPrepared(report: FleetMigrationReport, output: Output): void {
  const { workload, from, to, placement, rawBytes, standby, totalMs, wireBytes } = report
  output.line(`${output.palette.green('✓')} ${output.palette.bold(to)} has a standby of ${workload}, which runs on ${from}`)
  if (placement) output.line(`  ${placement.reason}`)
  output.line(`  ${formatBytes(rawBytes)} of state as ${formatBytes(wireBytes)} on the wire, in ${formatDuration(totalMs)}`)
  if (standby) output.line(`  ${standbyText(standby)}`)
  output.tell(`  to switch over: dwcp migrate ${workload} --to ${to}`, { event: 'prepared', ...report })
}

function printRemote(report: FleetMigrationReport, output: Output): void {
  const { workload, from, to, epoch, placement, prepared, totalMs, pausedMs, rawBytes, wireBytes } = report
  output.line(
    `${output.palette.green('✓')} ${workload} ${whereText(report)} ${output.palette.bold(to)}${HAS_SCHEME.test(to) ? '' : ` (epoch ${epoch})`}`,
  )
  if (report.isUnmeasured)
    return output.tell(`  it came from ${from}, which has died before it could report`, { event: 'migrated', ...report })
  if (placement) output.line(`  ${placement.reason}`)
  output.line(
    `  it came from ${from} in ${formatDuration(totalMs)}${report.isOff ? '' : `, and stood still for ${formatDuration(pausedMs)}`}`,
  )
  output.lines([...reusedLines(report), ...throttleLines(report)], '  ')
  output.tell(
    `  ${formatBytes(rawBytes)} of state as ${formatBytes(wireBytes)} on the wire${prepared ? '; its standby had the rest' : ''}`,
    { event: 'migrated', ...report },
  )
}
