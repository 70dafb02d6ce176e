import type { FleetMigrationReport, MigrationProgress, MigrationReport } from '@dwcp/core'
import { formatTable, right } from './table.js'
import { formatByteRate, formatBytes, formatDuration } from './units.js'

const PHASES: Readonly<Record<string, string>> = {
  preparing: 'preparing',
  copying: 'copying',
  stopped: 'stopped, last round',
  transferring: 'handing over',
  settling: 'waiting to know who owns it',
  starting: 'starting',
  done: 'done',
}

/** If a migration has more rounds than this, the table shows only the first and the last ones. */
const MAX_ROUNDS = 12

/** The phase, with its round while copying, in a few words. */
export function phaseText({ phase, round }: Pick<MigrationProgress, 'phase' | 'round'>): string {
  return phase === 'copying' ? `round ${round}` : (PHASES[phase] ?? phase)
}

/** A table of the rounds of a migration with the bytes that each has sent. */
export function roundLines({ rounds }: Pick<MigrationReport, 'rounds'>): readonly string[] {
  const rows = rounds.map((round, index) => [
    index === rounds.length - 1 ? `${index + 1} (stopped)` : String(index + 1),
    formatBytes(round.rawBytes),
    formatBytes(round.wireBytes),
    formatDuration(round.durationMs),
    formatBytes(round.remainingBytes),
  ])
  const shown = rows.length > MAX_ROUNDS ? [...rows.slice(0, MAX_ROUNDS - 4), ['…', '', '', '', ''], ...rows.slice(-3)] : rows
  return formatTable(['round', right('raw'), right('wire'), right('time'), right('left dirty')], shown)
}

/** The summary of a migration, in one line each for bytes, throughput, encoding and pause. */
export function migrationLines(
  report: Pick<
    MigrationReport,
    | 'rawBytes'
    | 'wireBytes'
    | 'totalMs'
    | 'pausedMs'
    | 'pause'
    | 'throttled'
    | 'budgetMs'
    | 'encoding'
    | 'lanes'
    | 'reusedBytes'
    | 'prepared'
  >,
): readonly string[] {
  const { rawBytes, wireBytes, totalMs, pausedMs, pause, budgetMs, encoding, lanes, prepared } = report
  const way = lanes === undefined ? '' : `, through a pipe of ${lanes} ${lanes === 1 ? 'lane' : 'lanes'}`
  const ratio = wireBytes > 0 ? ` (${(rawBytes / wireBytes).toFixed(2)} : 1)` : ''
  const rate = (bytes: number): string => (totalMs > 0 ? formatByteRate((bytes * 1000) / totalMs) : '—')
  return [
    `${formatBytes(rawBytes)} of state as ${formatBytes(wireBytes)} on the wire${ratio}`,
    prepared
      ? `${formatDuration(totalMs)} from the order, with ${formatBytes(wireBytes - prepared.wireBytes)} on the wire; its standby had the rest`
      : `${formatDuration(totalMs)} in all: ${rate(rawBytes)} of state, ${rate(wireBytes)} on the wire${way}`,
    ...reusedLines(report),
    packedLine(encoding),
    `paused for ${formatDuration(pausedMs)} of a budget of ${formatDuration(budgetMs)}: last round ${formatDuration(pause.lastRoundMs)}, hand-over ${formatDuration(pause.transferMs)}, start ${formatDuration(pause.startMs)}`,
    ...throttleLines(report),
  ]
}

/** What the target of a machine had already, and where. There is no line if that was nothing. */
export function reusedLines({ reusedBytes: reused }: Pick<MigrationReport, 'reusedBytes'>): readonly string[] {
  if (reused === undefined) return []
  const parts = (
    [
      [reused.disksFromReplica, 'of the disks in its replica'],
      [reused.disksFromOldCopy, 'of the disks in an old copy'],
      [reused.disksFromImage, 'of the disks in their image'],
      [reused.memoryFromDisks, 'of the memory on the disks'],
      [reused.memoryFromBaseline, 'of the memory in a baseline'],
    ] as const
  ).flatMap(([bytes, where]) => (bytes > 0 ? [`${formatBytes(bytes)} ${where}`] : []))
  return parts.length === 0 ? [] : [`the target already had ${parts.join(', ')}`]
}

/** What a machine stood still for before its pause. There is no line if it was not throttled. */
export function throttleLines({ throttled }: Pick<MigrationReport, 'throttled'>): readonly string[] {
  if (!throttled?.stops) return []
  const times = throttled.stops === 1 ? 'once' : `${throttled.stops.toLocaleString('en')} times`
  return [`before that it was stopped ${times} to slow it down, for ${formatDuration(throttled.totalMs)} in all`]
}

/** How the pages were encoded, and how many bytes each codec produced. Entries that are zero are left out. */
export function packedLine({ pages, payloadBytes }: MigrationReport['encoding']): string {
  const counted = Object.entries(pages).flatMap(([outcome, count]) => (count > 0 ? [`${count.toLocaleString('en')} ${outcome}`] : []))
  const packed = Object.entries(payloadBytes).flatMap(([codec, bytes]) => (bytes > 0 ? [`${formatBytes(bytes)} by ${codec}`] : []))
  return `pages: ${counted.join(', ') || 'none'}; packed: ${packed.join(', ') || 'nothing'}`
}

/** Says how a workload is after its move, in words that go before the name of the target. */
export function whereText({ condition, isOff }: Pick<FleetMigrationReport, 'condition' | 'isOff'>): string {
  if (isOff) return 'is off, and its disks are on'
  return condition === undefined
    ? 'runs on'
    : ['paused', 'stopped'].includes(condition)
      ? `is ${condition} on`
      : `stands still (${condition}) on`
}
