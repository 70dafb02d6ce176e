import type { AuditRecord } from '@dwcp/control'
import type { Command } from '../command.js'
import type { DirectoryFlags } from '../control/node-flags.js'
import { shownState } from '../control/shown-state.js'
import type { Output } from '../output.js'
import { formatTable } from '../table.js'
import { addDeleteCommand } from './delete-command.js'
import { addHistoryCommands } from './history-commands.js'
import { addControlFlags, withControl } from './reach-control.js'
import { addWaitFlags, followChanges, shareOf, type WaitFlags } from './spec-changes.js'

export function addSpecCommands(program: Command): void {
  addWaitFlags(program.command('apply'), 'all runs as declared; fail if the loop halts or gives up')
    .summary('declare what should run')
    .description(
      'Stores the specs of a file, and uploads their programs. The loop of the group then makes them true. One mistake refuses the whole file.',
    )
    .argument('<file>', 'specs in YAML or JSON (docs/guides/control-plane.md); - reads the standard input')
    .option('--dry-run', 'only print what would change, and what the loop would do')
    .option('--retry', 'let the loop try again where it has halted or given up')
    .action(apply)
  addControlFlags(program.command('specs'))
    .summary('list the specs, and say how each does')
    .description('Lists the specs that were applied, and says how each does.')
    .argument('[name]', 'only the spec of this name')
    .action(getSpecs)
  addHistoryCommands(program)
  addDeleteCommand(program)
  addControlFlags(program.command('explain'))
    .summary('say why a workload is where it is')
    .description(
      'Says why a workload is on its node, why not on the others, and what it waits for. The last decisions and changes about it follow.',
    )
    .argument('<name>', 'a workload, a spec or a node')
    .action(explain)
  const control = program.command('control').summary('pause or resume the loop').description('Pauses or resumes the loop of the group.')
  for (const [name, description, done] of [
    ['pause', 'Stops the loop from deciding anything. Workloads run on, and their keepers still take over.', 'the loop is paused'],
    ['resume', 'Lets the loop go on.', 'the loop runs'],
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
  const specs = await (await import('@dwcp/control/client')).readSpecs(file)
  await withControl(flags, async (control, output) => {
    await followChanges(control, await control.apply(specs, { dryRun, retry }), flags, output)
  })
}

/** `dwcp specs`, and `dwcp get` with at most one name. */
export function getSpecs(name: string | undefined, flags: DirectoryFlags): Promise<void> {
  return withControl(flags, async (control, output) => {
    const list = await control.get({ name })
    const rows = list.specs.map((one) => {
      const source =
        one.spec.kind === 'workload' ? (one.spec.machine ?? one.spec.driver ?? programsOf(one.spec.program, one.programs)) : undefined
      return [one.kind, one.name, shownState(one) + shareOf(one), one.node ?? '', source ?? '', one.state === 'running' ? '' : one.why]
    })
    output.lines(
      rows.length === 0
        ? ['nothing is declared: see dwcp help apply']
        : formatTable(['KIND', 'NAME', 'STATE', 'NODE', 'RUNS', 'WHY'], rows),
    )
    for (const { left, name: spec } of list.specs)
      if (left) output.line(output.palette.yellow(`${spec} no longer declares these, which run on until dwcp end: ${left.join(', ')}`))
    if (list.isPaused) output.line(output.palette.yellow('the loop is paused: dwcp control resume lets it go on'))
    output.record(list)
  })
}

/** Names the programs that run, and the one of the spec if that differs. */
function programsOf(named: string | undefined, running: readonly string[] | undefined): string | undefined {
  const short = named?.slice(0, 19)
  return running === undefined ? short : `${running.map((one) => one.slice(0, 19)).join(', ')} (spec: ${short})`
}

function explain(name: string, flags: DirectoryFlags): Promise<void> {
  return withControl(flags, async (control, output) => {
    const explanation = await control.explain(name)
    const { health, node, nodes, records, why } = explanation
    output.line(`${output.palette.bold(name)}: ${shownState(explanation)}${node === undefined ? '' : `, on ${node}`}: ${why}`)
    if (health !== undefined) output.line(`  health: ${health}`)
    for (const [id, reason] of Object.entries(nodes)) output.line(`  ${id}: ${reason}`)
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
