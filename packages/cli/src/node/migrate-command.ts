import type { FleetMigrationReport } from '@dwcp/core'
import { isDwcpError } from '@dwcp/interface'
import type { Command } from 'commander'
import { answerWith } from '../control/call.js'
import { cliError } from '../errors.js'
import { listenForInterruption } from '../interruption.js'
import { migrationLines, roundLines } from '../migration-text.js'
import { type Output, outputFor } from '../output.js'
import { createProgressDisplay } from '../progress-display.js'
import { formatDuration, parseDuration } from '../units.js'
import { addDirectoryFlag } from './node-flags.js'
import { callMigrate, findOrderTaker, statusOf } from './running-node.js'
import { workloadText } from './workload-text.js'

interface MigrateFlags {
  readonly to: string
  readonly dir: readonly string[]
  readonly downtime: number
  readonly exceedDowntime?: boolean
  readonly json?: boolean
}

const DEFAULT_DOWNTIME_MS = 100

export function addMigrateCommand(program: Command): void {
  addDirectoryFlag(program.command('migrate'))
    .summary('move a running workload to another node')
    .description(
      'Moves a running workload from a node of this user, or of its fleet, to another node. Ctrl-C cancels the migration until the target has been offered the ownership. The workload then continues where it is.',
    )
    .argument('<workload>')
    .requiredOption('--to <host:port>', 'the address or the name of the target, or auto for the best node of the fleet')
    .option(
      '--downtime <duration>',
      'how long the workload may be stopped',
      (text) => parseDuration(text, '--downtime'),
      DEFAULT_DOWNTIME_MS,
    )
    .option('--exceed-downtime', 'finish the migration even if the workload is stopped for longer')
    .option('--json', 'print one JSON object on each line; the last one is the report')
    .action(async (workload: string, flags: MigrateFlags) => {
      using interruption = listenForInterruption()
      const output = outputFor(flags.json)
      const args = { workload, to: flags.to, downtimeMs: flags.downtime, exceedDowntime: flags.exceedDowntime ?? false }
      const { caller, owner } = await findOrderTaker('migrate', workload, flags.dir)
      if (owner !== undefined) {
        const answer = await caller.call('fleet-migrate', args, { signal: interruption.signal }).finally(() => caller.close())
        return printRemote(answerWith<FleetMigrationReport>(answer, 'to', 'pausedMs'), output)
      }
      using display = await createProgressDisplay(output)
      try {
        display.begin(`${workload} → ${flags.to}`)
        const report = await callMigrate(caller, {
          args,
          signal: interruption.signal,
          onProgress(progress) {
            display.migration(progress)
            output.record({ event: 'progress', workload, ...progress })
          },
        })
        display.end()
        output.line(
          `${output.palette.green('✓')} ${workload} runs on ${output.palette.bold(report.to)} (epoch ${report.epoch}, digest verified: ${report.digest})`,
        )
        if (report.placement) output.line(`  ${report.placement.reason}`)
        for (const line of [...roundLines(report), ...migrationLines(report)]) output.line(`  ${line}`)
        output.record({ event: 'migrated', ...report })
      } catch (error) {
        if (!isDwcpError(error, 'ERR_CLI_INTERRUPTED')) throw error
        const { workloads } = await statusOf({ caller })
        const now = workloads.find(({ id }) => id === workload)
        const where = now === undefined || now.state === 'running' ? `${workload} runs on where it was` : workloadText(now)
        throw cliError('ERR_CLI_INTERRUPTED', `the migration was given up; ${where}`, error)
      } finally {
        caller.close()
      }
    })
}

function printRemote(report: FleetMigrationReport, output: Output): void {
  const { workload, from, to, epoch, placement, totalMs, pausedMs } = report
  output.line(`${output.palette.green('✓')} ${workload} runs on ${output.palette.bold(to)} (epoch ${epoch})`)
  if (placement) output.line(`  ${placement.reason}`)
  output.line(`  it came from ${from} in ${formatDuration(totalMs)}, and stood still for ${formatDuration(pausedMs)}`)
  output.record({ event: 'migrated', ...report })
}
