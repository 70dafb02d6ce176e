import type { SpecRevision } from '@dwcp/control'
import type { Command } from '../../command.js'
import type { DryRunFlags } from '../../connection/dry-run.js'
import type { DirectoryFlags } from '../../connection/node-flags.js'
import { addControlFlags, withControl } from '../../connection/reach-control.js'
import { cliError } from '../../errors.js'
import { formatTable } from '../../terminal/table.js'
import { wholeNumber } from '../../terminal/units.js'
import { pullImage } from '../machines/pull-image.js'
import { buildsFolder } from '../program-source.js'
import { addWaitFlags, describeDifference, followChanges, type WaitFlags } from './spec-changes.js'

type KindFlag = { readonly kind: string }

const KIND = ['--kind <kind>', 'the kind of the spec, such as node or tenant', 'workload'] as const
/** A row of the history shows this much of its changes. `--json` has all. */
const CHANGES_LENGTH_MAX = 100

/** Adds `dwcp diff`, `dwcp history` and `dwcp rollback`. */
export function addHistoryCommands(program: Command): void {
  addControlFlags(program.command('diff'))
    .summary('compare a file with the stored specs')
    .description('Prints the keys that applying a file would change. It refuses what apply would, and stores nothing.')
    .argument('<file>', 'specs in YAML or JSON; - reads the standard input')
    .option('--check', 'exit with 4 if anything differs')
    .action(diff)
  addControlFlags(program.command('history'))
    .summary('list the revisions of a spec')
    .description('Lists the last ten revisions of a spec: who applied each, what it changed, and whether the loop halted it.')
    .argument('<name>', 'the name of the spec')
    .option(...KIND)
    .action(history)
  addWaitFlags(program.command('rollback'), 'all runs as declared; fail if the loop halts or gives up')
    .summary('apply a former revision of a spec again')
    .description('Applies a former revision of a spec again, as a new one. Its workloads keep their present state.')
    .argument('<name>', 'the name of the spec')
    .parsed('--to <revision>', 'its number (default: the newest that differs and has not halted)', wholeNumber(1, Number.MAX_SAFE_INTEGER))
    .option(...KIND)
    .dryRun()
    .action((name: string, flags: WaitFlags & DryRunFlags & KindFlag & { readonly to?: number }) =>
      withControl(flags, async (control, output) => {
        const { dryRun, kind, to } = flags
        const report = await control.rollback(name, { dryRun, kind, to })
        const isThere = report.changes.every(({ change }) => change === 'unchanged')
        output.line(`${name} ${isThere ? 'already has the spec of' : `${dryRun ? 'would be' : 'is'} rolled back to`} revision ${report.to}`)
        await followChanges(control, report, flags, output)
      }),
    )
}

async function diff(file: string, flags: DirectoryFlags & { readonly check?: boolean }): Promise<void> {
  const specs = await (await import('@dwcp/control/client')).readSpecs(file, { pull: pullImage, cacheFolder: buildsFolder() })
  await withControl(flags, async (control, output) => {
    const changes = await control.diff(specs)
    const differing = changes.filter(({ change }) => change !== 'unchanged')
    for (const { change, differences = [], kind, name, note } of differing) {
      output.line(`${kind} ${name} would be ${change}`)
      for (const one of differences) output.line(`  ${describeDifference(one)}`)
      if (note !== undefined) output.line(`  ${output.palette.yellow(note)}`)
    }
    if (differing.length === 0) output.line('nothing differs')
    output.record({ changes })
    if (flags.check && differing.length > 0) throw cliError('ERR_CLI_NOT_VERIFIED', `${file} differs from the stored specs: apply it`)
  })
}

function history(name: string, flags: DirectoryFlags & KindFlag): Promise<void> {
  return withControl(flags, async (control, output) => {
    const found = await control.history(name, { kind: flags.kind })
    output.lines(formatTable(['REVISION', 'TIME', 'WHO', 'PROGRAM', 'CHANGES'], found.revisions.map(rowOf)))
    for (const { halt, isProgramGone, number, spec } of found.revisions) {
      if (halt !== undefined) output.line(output.palette.yellow(`revision ${number} has halted: ${halt}`))
      if (isProgramGone)
        output.line(output.palette.yellow(`the ${'image' in spec ? 'image' : 'program'} of revision ${number} is no longer stored`))
    }
    output.record(found)
  })
}

function rowOf({ changes, isCurrent, number, rollbackTo, spec, time = 'unknown', who = 'unknown' }: SpecRevision): readonly string[] {
  const keys = changes.map((one) => (one.key === 'program' || one.key === 'image' ? one.key : describeDifference(one))).join(', ')
  const text = rollbackTo !== undefined ? `rollback to ${rollbackTo}` : number === 1 ? 'first revision' : keys
  const source =
    [spec['machine'], spec['program'], spec['image'], spec['diskImage'], spec['driver']].find((one) => typeof one === 'string') ?? ''
  const shown = text.length > CHANGES_LENGTH_MAX ? `${text.slice(0, CHANGES_LENGTH_MAX)}…` : text
  return [`${number}${isCurrent ? ' (current)' : ''}`, time, who, source.slice(0, 19), shown]
}
