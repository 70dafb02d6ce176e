import type { UpgradeReport, UpgradeWork } from '@dwcp/interface'

/** What an upgrade has done to a class, in one line for each part of the report that is not empty. */
export function upgradeLines(report: UpgradeReport | undefined): string[] {
  if (report === undefined) return []
  const counted = (all: readonly UpgradeWork[]): string[] =>
    all.map(({ method, count }) => (method === '' ? String(count) : `${count} of ${method}`))
  const { migrated } = report
  const parts = {
    migrated: migrated ? [`from ${migrated.from} ${migrated.to < migrated.from ? 'down ' : ''}to ${migrated.to}`] : [],
    kept: report.kept,
    added: report.added,
    [migrated ? 'changed' : 'changed by upgraded']: report.changed,
    dropped: report.dropped,
    transient: report.transient,
    'schedules kept': counted(report.keptSchedules),
    'timers ended': counted(report.endedTimers),
    'waiting calls ended': counted(report.endedCalls),
    'effects whose results nobody takes': counted(report.unawaitedEffects),
  }
  return [
    `objects: ${report.objects}${report.tried === undefined ? '' : `, of which ${report.tried} were tried; each is carried by itself`}`,
    ...Object.entries(parts).flatMap(([name, items]) => (items.length === 0 ? [] : [`${name}: ${items.join(', ')}`])),
    ...report.warnings.map((warning) => `warning: ${warning}`),
  ].map((line) => `  ${line}`)
}
