import { hash } from 'node:crypto'
import type { AuditRecord } from '@dwcp/control'
import type { Command } from '../../command.js'
import type { DirectoryFlags } from '../../connection/node-flags.js'
import { carriesNoVariables, refuseClass } from '../../connection/older-upgrades.js'
import { addControlFlags, withControl } from '../../connection/reach-control.js'
import { shownState } from '../../connection/shown-state.js'
import { toneOf } from '../../dashboard/spec-tones.js'
import { firstOfEach, moreLines, tallyText } from '../../terminal/large-lists.js'
import type { Output } from '../../terminal/output.js'
import { formatTable } from '../../terminal/table.js'
import { pullImage } from '../machines/pull-image.js'
import { uploadNotices } from '../machines/start-image.js'
import { buildsFolder } from '../program-source.js'
import { addDeleteCommand } from './delete-command.js'
import { addHistoryCommands } from './history-commands.js'
import { addWaitFlags, followChanges, shareOf, type WaitFlags } from './spec-changes.js'

interface ListFlags extends DirectoryFlags {
  readonly all?: boolean
}

/** With more specs than this, or more nodes in an explanation, the list is summed up. */
const WHOLE_MAX = 100
/** How many specs of one state, or nodes with one kind of reason, a summary names. */
const NAMED_MAX = 10

export function addSpecCommands(program: Command): void {
  addWaitFlags(program.command('apply'), 'all runs as declared; fail if the loop halts or gives up')
    .summary('declare what should run')
    .description(
      'Stores the specs of a file, and uploads their programs. The control loop of the group then makes them true. One mistake refuses the whole file.',
    )
    .argument('<file>', 'specs in YAML or JSON (docs/operating/declare-workloads.md); - reads the standard input')
    .option('--dry-run', 'only print what would change, and what the loop would do')
    .option('--retry', 'let the loop try again where it has halted or given up')
    .action(apply)
  addControlFlags(program.command('specs'))
    .summary('list the specs, with the status of each')
    .description('Lists the specs that were applied, with the status of each.')
    .argument('[name]', 'only the spec of this name')
    .option('--all', `list every spec; otherwise more than ${WHOLE_MAX} are summed up`)
    .action(getSpecs)
  addHistoryCommands(program)
  addDeleteCommand(program)
  addControlFlags(program.command('explain'))
    .summary('say why a workload is where it is')
    .description(
      'Says why a workload is on its node, why not on the others, and what it waits for. The last decisions and changes about it follow.',
    )
    .argument('<name>', 'a workload, a spec or a node')
    .option('--all', `give the reason for every node; otherwise more than ${WHOLE_MAX} are summed up`)
    .action(explain)
  const control = program
    .command('control')
    .summary('pause or resume the control loop')
    .description('Pauses or resumes the control loop of the group.')
  for (const [name, description, done] of [
    [
      'pause',
      'Stops the control loop from deciding anything. Workloads keep running, and still fail over to their replicas.',
      'the loop is paused',
    ],
    ['resume', 'Resumes the control loop.', 'the loop runs'],
  ] as const)
    addControlFlags(control.command(name))
      .description(description)
      .action((flags: DirectoryFlags) =>
        withControl(flags, async (client, output) => {
          await client.setPaused(name === 'pause')
          output.tell(done, { isPaused: name === 'pause' })
        }),
      )
}

async function apply(file: string, flags: WaitFlags & { readonly dryRun?: boolean; readonly retry?: boolean }): Promise<void> {
  const { dryRun = false, retry } = flags
  const specs = await (await import('@dwcp/control/client')).readSpecs(file, { pull: pullImage, cacheFolder: buildsFolder() })
  await withControl(flags, async (control, output, caller) => {
    const modules = new Map(
      specs.flatMap((spec) => (spec.kind === 'workload' && typeof spec.program === 'object' ? [[spec.name, spec.program]] : [])),
    )
    if (modules.size > 0 && (await carriesNoVariables(caller))) {
      for (const { spec } of (await control.get()).specs) {
        const module = modules.get(spec.name)
        if (module !== undefined && spec.kind === 'workload' && spec.program !== `sha256:${hash('sha256', module)}`)
          await refuseClass(spec.name, module)
      }
    }
    await followChanges(control, await control.apply(specs, { dryRun, retry, onUpload: uploadNotices() }), flags, output)
  })
}

/** `dwcp specs`, and `dwcp get` with at most one name. */
export function getSpecs(name: string | undefined, flags: ListFlags): Promise<void> {
  return withControl(flags, async (control, output) => {
    const list = await control.get({ name })
    const isSummed = !flags.all && list.specs.length > WHOLE_MAX
    const unwell = list.specs.filter((one) => [shownState(one), one.state].some((state) => toneOf(state) !== 'alive'))
    const named = isSummed ? firstOfEach(unwell, shownState, NAMED_MAX) : list.specs
    const rows = named.map((one) => {
      const source =
        one.spec.kind === 'workload'
          ? (one.spec.machine ?? one.spec.driver ?? programsOf(one.spec.image ?? one.spec.diskImage ?? one.spec.program, one.programs))
          : undefined
      return [one.kind, one.name, shownState(one) + shareOf(one), one.node ?? '', source ?? '', one.state === 'running' ? '' : one.why]
    })
    if (list.specs.length === 0) output.line('nothing is declared: see dwcp help apply')
    if (isSummed) output.line(`specs: ${tallyText(list.specs.map(shownState))}`)
    if (rows.length > 0) output.lines(formatTable(['KIND', 'NAME', 'STATE', 'NODE', 'RUNS', 'WHY'], rows))
    if (isSummed)
      output.lines([...moreLines(unwell, named, 'specs that need attention'), 'This is a summary: "dwcp specs --all" lists everything.'])
    for (const { left, name: spec } of list.specs)
      if (left) output.line(output.palette.yellow(`${spec} no longer declares these, which run on until dwcp end: ${left.join(', ')}`))
    if (list.isPaused) output.line(output.palette.yellow('the loop is paused: dwcp control resume starts it again'))
    output.record(list)
  })
}

/** Names the programs that run, and the one of the spec if that differs. */
function programsOf(named: string | undefined, running: readonly string[] | undefined): string | undefined {
  const short = named?.slice(0, 19)
  return running === undefined ? short : `${running.map((one) => one.slice(0, 19)).join(', ')} (spec: ${short})`
}

function explain(name: string, flags: ListFlags): Promise<void> {
  return withControl(flags, async (control, output) => {
    const explanation = await control.explain(name)
    const { health, node, nodes, records, why } = explanation
    output.line(`${output.palette.bold(name)}: ${shownState(explanation)}${node === undefined ? '' : `, on ${node}`}: ${why}`)
    if (health !== undefined) output.line(`  health: ${health}`)
    const reasons = Object.entries(nodes)
    // Reasons of one kind differ in their figures.
    const kindOf = ([, reason]: readonly [string, string]): string => reason.replaceAll(/[\d.,]+/g, '')
    const named = !flags.all && reasons.length > WHOLE_MAX ? firstOfEach(reasons, kindOf, NAMED_MAX) : reasons
    for (const [id, reason] of named) output.line(`  ${id}: ${reason}`)
    output.lines(moreLines(reasons, named, 'nodes with such reasons, which --all lists'), '  ')
    if (records.length > 0) output.line()
    printRecords(records, output)
    output.record(explanation)
  })
}

export function printRecords(records: readonly AuditRecord[], output: Output): void {
  const rows = records.map(({ details = {}, error, node, serial, subject = '', time, what, who, why }) => {
    const facts = Object.entries(details).filter(([, value]) => value !== subject)
    const place = who === 'loop' && typeof details['node'] === 'string' ? `${what === 'move' ? 'to' : 'on'} ${details['node']}` : ''
    const text =
      why ??
      (who === 'loop' ? '' : facts.map(([key, value]) => `${key}=${typeof value === 'string' ? value : JSON.stringify(value)}`).join(' '))
    const outcome = error === undefined ? text : `${text} failed: ${error}`.trim()
    return [String(serial), time, who === 'local' ? `local@${node}` : who, [what, subject, place].filter(Boolean).join(' '), outcome]
  })
  if (rows.length > 0) output.lines(formatTable(['RECORD', 'TIME', 'WHO', 'WHAT', 'WHY'], rows))
}
