import type { MigrationProgress, PrefetchReport } from '@dwcp/core'
import type { Command } from 'commander'
import { answerWith, hasFields } from '../control/call.js'
import { listenForInterruption } from '../interruption.js'
import { outputFor } from '../output.js'
import { createProgressDisplay } from '../progress-display.js'
import { formatBytes, formatDuration } from '../units.js'
import { addDirectoryFlag, type DirectoryFlags } from './node-flags.js'
import { findOrderTaker } from './running-node.js'

interface PrefetchFlags extends DirectoryFlags {
  readonly to: string
}

export function addPrefetchCommand(program: Command): void {
  addDirectoryFlag(program.command('prefetch'))
    .summary('send most of a workload to another node in advance')
    .description(
      'Gives another node a baseline of a running machine or program, with only the share of the link that other traffic leaves. The workload runs on where it is, and a later migration to that node sends only what has changed since.',
    )
    .argument('<workload>')
    .requiredOption('--to <host:port>', 'the address or the name of the target')
    .option('--json', 'print one JSON object on each line; the last one is the report')
    .action(async (workload: string, { dir, json, to }: PrefetchFlags) => {
      using interruption = listenForInterruption()
      const output = outputFor(json)
      const { caller } = await findOrderTaker('prefetch', workload, dir)
      using display = await createProgressDisplay(output)
      display.begin(`${workload} → ${to}`)
      const onEvent = (event: object): void => {
        if (!hasFields<MigrationProgress>(event, 'phase', 'rawBytes')) return
        display.migration(event)
        output.record({ event: 'progress', workload, ...event })
      }
      const answer = await caller.call('prefetch', { workload, to }, { signal: interruption.signal, onEvent }).finally(() => caller.close())
      const report = answerWith<PrefetchReport>(answer, 'to', 'wireBytes')
      display.end()
      output.line(
        `${output.palette.green('✓')} ${output.palette.bold(report.to)} has a baseline of ${workload}, which runs on ${report.from}`,
      )
      output.line(`  ${formatBytes(report.rawBytes)} as ${formatBytes(report.wireBytes)} in ${formatDuration(report.totalMs)}`)
      output.record({ event: 'prefetched', ...report })
    })
}
