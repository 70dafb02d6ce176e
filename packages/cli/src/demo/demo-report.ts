import { migrationLines, roundLines } from '../terminal/migration-text.js'
import type { Palette } from '../terminal/output.js'
import { formatBytes, formatCount, formatDuration } from '../terminal/units.js'
import type { Conversation, DemoMigration, DemoNode, DemoReport } from './demo-options.js'

export type Totals = Pick<DemoReport, 'downtimeMs' | 'totalMs' | 'rawBytes' | 'wireBytes'>

export function summarize(
  migrations: readonly DemoMigration[],
  client: Conversation,
  facts: Pick<DemoReport, 'place' | 'nodes' | 'workloads' | 'classes' | 'cleanUp'>,
): DemoReport {
  return {
    verified: migrations.every(({ proof }) => proof.verified) && client.lost === 0 && client.repeated === 0 && client.wrong === 0,
    ...totalsOf(migrations),
    rounds: migrations.flatMap(({ rounds }) => rounds).length,
    ...facts,
    migrations,
    client,
  }
}

/** The downtime is the longest of the migrations, and the other figures are sums. */
export function totalsOf(migrations: readonly Totals[]): Totals {
  const sum = (figure: keyof Totals): number => migrations.reduce((total, each) => total + each[figure], 0)
  const downtimeMs = Math.max(...migrations.map((each) => each.downtimeMs))
  return { downtimeMs, totalMs: sum('totalMs'), rawBytes: sum('rawBytes'), wireBytes: sum('wireBytes') }
}

export function placeLines(command: string, place: string, nodes: readonly DemoNode[], { bold, cyan, dim }: Palette): readonly string[] {
  return [`${bold(command)} over ${place}`, ...nodes.map(({ id, address, pid }) => `  ${id}  ${cyan(address)}  ${dim(`process ${pid}`)}`)]
}

/** The lines about all migrations in one direction: the first in full, the others in short. */
export function directionLines(from: string, to: string, migrations: readonly DemoMigration[], palette: Palette): readonly string[] {
  const [main, ...others] = migrations
  const width = Math.max(...migrations.map(({ workload }) => workload.length))
  return [
    palette.bold(`${from} → ${to}`),
    ...(main === undefined ? [] : fullLines(main, width, palette)),
    ...others.flatMap((migration) => shortLines(migration, width, palette)),
  ]
}

function fullLines(migration: DemoMigration, width: number, palette: Palette): readonly string[] {
  const { workload, during } = migration
  return [
    `${mark(migration, palette)} ${workload.padEnd(width)}  ${waitText(migration, palette)}`,
    ...roundLines(migration).map((line, index) => (index === 0 ? palette.dim(line) : line)),
    ...migrationLines(migration),
    `${formatCount(during.answered)} requests answered meanwhile, the slowest in ${formatDuration(during.latencyMs.max)}`,
    proofText(migration),
  ].map((line, index) => (index === 0 ? line : `  ${' '.repeat(width)}  ${line}`))
}

function shortLines(migration: DemoMigration, width: number, palette: Palette): readonly string[] {
  const { workload, rawBytes, wireBytes, rounds, totalMs } = migration
  return [
    `${mark(migration, palette)} ${workload.padEnd(width)}  ${waitText(migration, palette)}`,
    `  ${' '.repeat(width)}  ${formatBytes(rawBytes)} as ${formatBytes(wireBytes)} in ${rounds.length} rounds and ${formatDuration(totalMs)}`,
    `  ${' '.repeat(width)}  ${proofText(migration)}`,
  ]
}

function waitText({ downtimeMs, during, before }: DemoMigration, { bold, dim }: Palette): string {
  const how = `longest gap ${formatDuration(during.gapMs.max)}, usual ${formatDuration(before.gapMs.median)}`
  return `its client waited ${bold(formatDuration(downtimeMs))} ${dim(`(${how})`)}`
}

export function proofText({ proof }: Pick<DemoMigration, 'proof'>): string {
  return `${proof.verified ? 'proved' : 'NOT RIGHT'}: ${proof.text}`
}

function mark({ proof, during }: DemoMigration, { green, red }: Palette): string {
  return proof.verified && during.lost + during.repeated + during.wrong === 0 ? green('✓') : red('✗')
}

export function summaryLines(report: DemoReport, { bold, dim, green, red }: Palette): readonly string[] {
  const { verified, downtimeMs, totalMs, rawBytes, wireBytes, migrations, client } = report
  const { answered, lost, repeated, wrong, resent, latencyMs } = client
  return [
    bold(verified ? green('Everything is where it was, and right.') : red('Something is not right: see ✗ above.')),
    `  ${migrations.length} migrations in ${formatDuration(totalMs)}; ${formatBytes(rawBytes)} of state as ${formatBytes(wireBytes)} on the wire`,
    `  ${formatCount(answered)} requests answered, ${lost} lost, ${repeated} repeated, ${wrong} wrong${resent > 0 ? ` (${formatCount(resent)} sent again)` : ''}`,
    `  latency p50 ${formatDuration(latencyMs.p50)}, p99 ${formatDuration(latencyMs.p99)}; longest wait for a migration ${bold(formatDuration(downtimeMs))}`,
    dim('  A wait is the longest gap between two answers to a client that asks one'),
    dim('  thing after the other, less the usual gap just before the migration.'),
  ]
}
