import type { Logger, UpgradeReport, UpgradeWork } from '@dwcp/interface'
import type { WorkloadStatus } from '../../workloads/workload-status.js'

/** A workload after an upgrade. @public */
export interface UpgradedWorkload extends WorkloadStatus {
  /** What the upgrade has done to a class, in all its shards. It is absent if an older version has built the new class or is its owner. */
  readonly upgrade?: UpgradeReport
  /** What its user may not expect. */
  readonly note?: string
}

/** The options of an upgrade. @public */
export interface UpgradeOptions {
  /**
   * Says that a spec names this program, as in the orders of the loop. A workload that runs it already is left alone, so the order can
   * be repeated. An owner of 3.0.0 upgrades it anyway. @defaultValue false
   */
  readonly isDeclared?: boolean | undefined
}

/** What an upgrade has done to one shard. */
export interface UpgradeOutcome {
  readonly report?: UpgradeReport | undefined
  readonly note?: string | undefined
  /** Is set if the shard had the program already. Its settings may then still be the former ones. */
  readonly isRepeated?: boolean
}

const MAX_NAMES = 100

/** A class that 3.0.0 has built gives no report, so its warning becomes a note. */
export function withWarning({ note, report }: UpgradeOutcome, warning: string | undefined): UpgradeOutcome {
  if (warning === undefined) return { note, report }
  if (report === undefined) return { note: [warning, note].filter(Boolean).join('; ') }
  return { note, report: { ...report, warnings: [warning, ...report.warnings] } }
}

/** Logs an upgrade, as a warning if it has dropped or ended something. */
export function logUpgrade(logger: Logger, workload: string, report: UpgradeReport | undefined): void {
  const losses = report && [report.dropped, report.endedTimers, report.endedCalls, report.unawaitedEffects, report.warnings]
  const filled = Object.entries(report ?? {}).filter(([, value]) => !Array.isArray(value) || value.length > 0)
  logger[losses?.some(({ length }) => length > 0) ? 'warn' : 'info'](
    { workload, ...Object.fromEntries(filled) },
    'the program was upgraded',
  )
}

/** Adds up the reports of the shards of a program. */
export function joinReports(reports: readonly (UpgradeReport | undefined)[]): UpgradeReport | undefined {
  const all = reports.filter((report) => report !== undefined)
  if (all.length === 0) return undefined
  const names = (of: (report: UpgradeReport) => readonly string[]): string[] => [...new Set(all.flatMap(of))].slice(0, MAX_NAMES)
  const work = (of: (report: UpgradeReport) => readonly UpgradeWork[]): UpgradeWork[] => {
    const counts = new Map<string, number>()
    for (const { method, count } of all.flatMap(of)) counts.set(method, (counts.get(method) ?? 0) + count)
    return [...counts].slice(0, MAX_NAMES).map(([method, count]) => ({ method, count }))
  }
  const mistyped = names((report) => report.mistyped ?? [])
  const migrated = all.find((report) => report.migrated)?.migrated
  const total = (key: 'objects' | 'tried' | 'notCarried'): number => all.reduce((sum, report) => sum + (report[key] ?? 0), 0)
  return {
    objects: total('objects'),
    ...(all.some(({ tried }) => tried !== undefined) && { tried: total('tried'), notCarried: total('notCarried') }),
    ...(migrated && { migrated }),
    kept: names(({ kept }) => kept),
    added: names(({ added }) => added),
    changed: names(({ changed }) => changed),
    dropped: names(({ dropped }) => dropped),
    ...(mistyped.length > 0 && { mistyped }),
    transient: names(({ transient }) => transient),
    keptSchedules: work(({ keptSchedules }) => keptSchedules),
    endedTimers: work(({ endedTimers }) => endedTimers),
    endedCalls: work(({ endedCalls }) => endedCalls),
    unawaitedEffects: work(({ unawaitedEffects }) => unawaitedEffects),
    warnings: names(({ warnings }) => warnings),
  }
}
