import { LinkedAbort } from '@dwcp/base'
import type { AuditRecord, ControlClient, SpecStatus } from '@dwcp/control'
import { systemClock } from '@dwcp/interface'
import type { Command } from '../command.js'
import { type DryRunFlags, printDryRun } from '../control/dry-run.js'
import { cliError } from '../errors.js'
import { listenForInterruption } from '../interruption.js'
import type { DirectoryFlags } from '../node/node-flags.js'
import type { Output } from '../output.js'
import { formatTable } from '../table.js'
import { formatDuration, parseDuration } from '../units.js'
import { addControlFlags, withControl } from './reach-control.js'

interface WaitFlags extends DirectoryFlags {
  readonly wait?: boolean
  readonly timeout?: number
}

const TIMEOUT_MS = 300_000
const STEPS_SHOWN = 20

function addWaitFlags(command: Command, until: string): Command {
  return addControlFlags(command)
    .option('--wait', `wait until ${until}`)
    .parsed('--timeout <duration>', 'wait, but at most so long (default: 5min)', parseDuration)
    .implies({ wait: true })
}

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
  addWaitFlags(program.command('delete'), 'its workloads have ended')
    .summary('delete a spec, and end its workloads')
    .description('Deletes a spec. The loop ends the workloads that it declares, and deletes their state.')
    .argument('<name>', 'the name of the spec')
    .option('--kind <kind>', 'the kind of the spec, such as node or backup', 'workload')
    .dryRun()
    .action((name: string, flags: WaitFlags & DryRunFlags & { readonly kind: string }) =>
      withControl(flags, async (control, output, caller) => {
        const { dryRun, kind, wait = false } = flags
        if (dryRun) return printDryRun(await caller.call('spec.delete', { kind, name, dryRun }), output)
        let stays: string | undefined
        await control.delete(name, { kind, onStays: (what) => (stays = what) })
        if (wait) await follow(control, [{ kind, name, isDeleted: true }], flags, output)
        output.line(`${kind} ${name} is deleted${kind === 'workload' && !wait ? ', and the loop ends it' : ''}`)
        if (stays !== undefined) output.line(`  ${output.palette.yellow(stays)}`)
        output.record({ kind, name, deleted: true, stays })
      }),
    )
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
  const { dryRun = false, retry, wait } = flags
  const specs = await (await import('@dwcp/control/client')).readSpecs(file)
  await withControl(flags, async (control, output) => {
    const { changes, plan } = await control.apply(specs, { dryRun, retry })
    for (const { change, kind, name, note } of changes) {
      output.line(`${kind} ${name} ${dryRun && change !== 'unchanged' ? 'would be ' : ''}${change}`)
      if (note !== undefined) output.line(`  ${output.palette.yellow(note)}`)
    }
    // With --wait, the states tell the same.
    const steps = dryRun ? plan : wait ? [] : plan.filter(({ action }) => action === 'wait').slice(0, STEPS_SHOWN)
    for (const { action, node, subject, why } of steps)
      output.line(
        action === 'wait' ? `${subject} waits: ${why}` : `${action} ${subject} ${action === 'move' ? 'to' : 'on'} ${node}: ${why}`,
      )
    output.record({ event: dryRun ? 'planned' : 'applied', changes, plan })
    if (wait && !dryRun) await follow(control, changes, flags, output)
  })
}

async function follow(
  control: ControlClient,
  specs: Parameters<ControlClient['wait']>[0],
  flags: WaitFlags,
  output: Output,
): Promise<void> {
  const { timeout = TIMEOUT_MS } = flags
  using signal = listenForInterruption()
  const late = cliError(
    'ERR_CLI_NO_ANSWER',
    `the loop is not done after ${formatDuration(timeout)}, and goes on: dwcp explain says what it waits for`,
  )
  using ending = new LinkedAbort(signal).abortAfter(systemClock, Math.min(timeout, 2 ** 31 - 1), () => late)
  const told = new Set<string>()
  const onProgress = (status: Omit<SpecStatus, 'spec'>): void => {
    const { losses, name, node, state, why } = status
    output.line(
      state === 'running'
        ? `${output.palette.green('✓')} ${name} runs${node === undefined ? '' : ` on ${node}`}${shareOf(status)}`
        : `${name}: ${state}${shareOf(status)}: ${why}`,
    )
    if (losses !== undefined && !told.has(name + losses)) output.line(`  ${output.palette.yellow(`in its upgrade: ${losses}`)}`)
    told.add(name + losses)
    output.record({ event: 'state', ...status })
  }
  await control.wait(specs, { signal: ending.signal, onProgress }).catch((error: unknown) => Promise.reject(ending.signal.reason ?? error))
}

const shareOf = ({ running, workloads = 1 }: Omit<SpecStatus, 'spec'>): string => (workloads > 1 ? ` (${running} of ${workloads})` : '')

/** `dwcp get` with at most one name. */
export function getSpecs(name: string | undefined, flags: DirectoryFlags): Promise<void> {
  return withControl(flags, async (control, output) => {
    const list = await control.get({ name })
    const rows = list.specs.map((one) => {
      const source = one.spec.kind === 'workload' ? (one.spec.machine ?? one.spec.program?.slice(0, 19)) : undefined
      return [one.kind, one.name, one.state + shareOf(one), one.node ?? '', source ?? '', one.state === 'running' ? '' : one.why]
    })
    output.lines(
      rows.length === 0
        ? ['nothing is declared: see dwcp help apply']
        : formatTable(['KIND', 'NAME', 'STATE', 'NODE', 'RUNS', 'WHY'], rows),
    )
    if (list.isPaused) output.line(output.palette.yellow('the loop is paused: dwcp control resume lets it go on'))
    output.record(list)
  })
}

function explain(name: string, flags: DirectoryFlags): Promise<void> {
  return withControl(flags, async (control, output) => {
    const explanation = await control.explain(name)
    const { node, nodes, records, state, why } = explanation
    output.line(`${output.palette.bold(name)}: ${state}${node === undefined ? '' : `, on ${node}`}: ${why}`)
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
