import type { Logger, UpgradeReport } from '@dwcp/interface'

/** Logs an upgrade, as a warning if it has dropped or ended something. */
export function logUpgrade(logger: Logger, workload: string, report: UpgradeReport | undefined): void {
  const losses = report && [report.dropped, report.endedTimers, report.endedCalls, report.unawaitedEffects, report.warnings]
  const filled = Object.entries(report ?? {}).filter(([, value]) => !Array.isArray(value) || value.length > 0)
  logger[losses?.some(({ length }) => length > 0) ? 'warn' : 'info'](
    { workload, ...Object.fromEntries(filled) },
    'the program was upgraded',
  )
}
