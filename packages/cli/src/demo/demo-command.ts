import { withoutUndefined } from '@dwcp/base'
import type { Command } from '../command.js'
import { BUNDLED } from '../commands/program-source.js'
import { cliError, usageError } from '../errors.js'
import { listenForInterruption } from '../terminal/interruption.js'
import type { Output } from '../terminal/output.js'
import { createProgressDisplay, type ProgressDisplay } from '../terminal/progress-display.js'
import { formatCount, parseBitRate, parseByteRate, parseBytes, parseDuration, parseRatio } from '../terminal/units.js'
import type { DemoLink, DemoOptions, DemoReport, DemoStep } from './demo-options.js'
import { directionLines, placeLines, summaryLines } from './demo-report.js'

interface DemoFlags {
  readonly workload: NonNullable<DemoOptions['workload']>
  readonly bytes?: number
  readonly dirtyRate?: number
  readonly link: string
  readonly rtt?: number
  readonly rate?: number
  readonly loss?: number
  readonly downtime?: number
  readonly keep?: boolean
  readonly vm?: boolean
  readonly burst?: boolean
}

/** The default properties of the emulated links: a quiet local network, and a path across a continent. */
const LINKS: Readonly<Record<'lan' | 'wan', Exclude<DemoLink, { kind: 'loopback' }>>> = {
  lan: { kind: 'lan', rttMs: 1, rateBitsPerSecond: 1e9, lossRatio: 0 },
  wan: { kind: 'wan', rttMs: 60, rateBitsPerSecond: 500e6, lossRatio: 0.0001 },
}
/** The hand-over alone takes several round trips, so a shorter downtime is not possible on such a path. */
const WAN_DOWNTIME_MS = 500

export function addDemoCommand(program: Command): void {
  program
    .command('demo')
    .summary('move running workloads between two nodes and back, while a client keeps using them')
    .description(
      'Starts two nodes and a client that keeps sending requests. Moves running workloads from one node to the other and back, and checks every answer and the final state. All numbers are measured in this run.',
    )
    .choice(
      '--workload <name>',
      'the workload',
      ['all', ...BUNDLED, 'room'],
      'all',
      'all four: simulation, hash-chain, kv and the class room',
    )
    .parsed('--bytes <amount>', 'the memory of the simulation, or the content of the kv store (default: 64MiB; kv: 8MiB)', parseBytes)
    .parsed('--dirty-rate <rate>', 'how much memory the simulation rewrites (default: 20MiB/s)', parseByteRate)
    .parsed(
      '--downtime <duration>',
      `the longest time that a workload should be stopped (default: 100ms; --vm: that of machines; --link wan: ${WAN_DOWNTIME_MS}ms)`,
      parseDuration,
    )
    .choice('--link <kind>', 'loopback, or an emulated network (needs root and the repository)', ['loopback', 'lan', 'wan'], 'loopback')
    .parsed('--rtt <duration>', 'the round trip of the emulated network (lan: 1ms, wan: 60ms)', parseDuration)
    .parsed('--rate <bits>', 'the rate of the emulated network (lan: 1gbit, wan: 500mbit)', parseBitRate)
    .parsed('--loss <share>', 'the share of packets that the emulated network loses (lan: 0, wan: 0.01%)', parseRatio)
    .option('--vm', 'move a virtual machine instead: Linux with Redis and a disk (needs QEMU)')
    .conflicts('workload', 'bytes', 'dirtyRate', 'keep')
    .option('--burst', 'show instead how a full group rents a machine and gives it back; it needs no account')
    .conflicts('workload', 'bytes', 'dirtyRate', 'downtime', 'link', 'vm', 'keep')
    .option('--keep', 'keep the nodes running, and print how to use them')
    .json('print one JSON object on each line; the last one is the report')
    .action(async (flags: DemoFlags, { output }: Command) => {
      using signal = listenForInterruption()
      const options = readOptions(flags)
      const { warnAboutMissingAddon } = await import('../terminal/missing-addon.js')
      warnAboutMissingAddon()
      using display = await createProgressDisplay(output)
      const show = flags.vm ? (await import('./machine-demo.js')).showMachine : showPrograms
      const report = flags.burst
        ? await (await import('./burst-demo.js')).showBurst(signal, output)
        : await show({ ...options, signal, output, display })
      output.record(report)
      if (!report.verified) throw cliError('ERR_CLI_NOT_VERIFIED', 'the state or an answer is not right; the report says which')
    })
  program.command('demo-client', { hidden: true }).action(async () => {
    const { runClientProcess } = await import('./client-process.js')
    await runClientProcess({ input: process.stdin, output: process.stdout })
  })
}

async function showPrograms({
  output,
  display,
  ...options
}: DemoOptions & { output: Output; display: ProgressDisplay }): Promise<DemoReport> {
  const { runDemo } = await import('./demo.js')
  const report = await runDemo({ ...options, onStep: createStepPrinter(output, display) })
  output.lines(summaryLines(report, output.palette))
  if (report.cleanUp !== undefined) printNextCommands(report, output)
  output.line()
  output.line('To see a virtual machine move: dwcp demo --vm, or in a clone npm start -- --vm')
  return report
}

function readOptions(flags: DemoFlags): DemoOptions {
  const { workload, bytes, dirtyRate, keep = false } = flags
  const link = readLink(flags)
  const downtimeMs = flags.downtime ?? (link.kind === 'wan' ? WAN_DOWNTIME_MS : undefined)
  if (workload === 'hash-chain' && bytes !== undefined)
    throw usageError('--bytes: the hash chain has a fixed size; use it with simulation, kv or all')
  if (workload === 'room' && bytes !== undefined)
    throw usageError('--bytes: the room has no adjustable size; use it with simulation, kv or all')
  if (workload !== 'all' && workload !== 'simulation' && dirtyRate !== undefined) {
    throw usageError(`--dirty-rate: ${workload} has no adjustable rate; use it with simulation or all`)
  }
  return { workload, link, keep, ...withoutUndefined({ bytes, dirtyBytesPerSecond: dirtyRate, downtimeMs }) }
}

function readLink({ link, rtt, rate, loss }: DemoFlags): DemoLink {
  const shape = withoutUndefined({ rttMs: rtt, rateBitsPerSecond: rate, lossRatio: loss })
  if (link === 'lan' || link === 'wan') return { ...LINKS[link], ...shape }
  if (Object.keys(shape).length > 0) throw usageError('--rtt, --rate and --loss shape an emulated path: add --link lan or --link wan')
  return { kind: 'loopback' }
}

/** Prints each step, and shows a progress line in between. */
function createStepPrinter(output: Output, display: ProgressDisplay): (step: DemoStep) => void {
  let title = ''
  const under = (next: string): void => {
    if (title === next) return
    display.end()
    title = next
    display.begin(next)
  }
  return (step) => {
    output.record({ event: step.kind, ...step })
    if (step.kind === 'place') {
      output.lines(placeLines('dwcp demo', step.place, step.nodes, output.palette))
    } else if (step.kind === 'filling' || step.kind === 'verifying') {
      under(`${step.kind === 'filling' ? 'filling' : 'checking'} ${step.workload}`)
      display.amount(step.done, step.of)
    } else if (step.kind === 'ready') {
      display.end()
      title = ''
      const all = [...step.workloads, ...(step.classes ?? [])]
      const width = Math.max(...all.map(({ id }) => id.length))
      for (const { id, about } of all) output.line(`  ${id.padEnd(width)}  ${about}`)
      output.line()
    } else if (step.kind === 'begins') {
      under(`${step.workload} → ${step.to}`)
    } else if (step.kind === 'progress') {
      display.migration(step.progress)
    } else if (step.kind === 'answered') {
      display.note(`${formatCount(step.answered)} answers`)
    } else {
      display.end()
      title = ''
      output.lines(directionLines(step.from, step.to, step.migrations, output.palette))
      output.line()
    }
  }
}

function printNextCommands({ nodes, workloads, classes = [], cleanUp = [] }: DemoReport, output: Output): void {
  const [a, b] = nodes
  if (a === undefined || b === undefined) return
  const directories = `--dir ${a.directory} --dir ${b.directory}`
  output.line()
  output.line('The nodes run on. Talk to them:')
  output.line(`  dwcp ps ${directories}`)
  output.line(`  dwcp migrate ${(workloads[0] ?? classes[0])?.id ?? ''} --to ${b.address} --dir ${a.directory}`)
  if (workloads[0]) output.line(`  dwcp request ${workloads[0].id} --hex 00 --nodes ${a.address},${b.address}`)
  if (classes[0]) output.line(`  dwcp call ${classes[0].id} say ann hello --nodes ${a.address},${b.address}`)
  output.line('and end them:')
  output.lines(cleanUp, '  ')
}
