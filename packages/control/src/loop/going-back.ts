import type { UpgradeReport } from '@dwcp/core'
import type { Release } from '../plan/health-types.js'

const NAMES_MAX = 20
const WARNING_LENGTH_MAX = 200

const shortened = (warning: string): string => warning.slice(0, WARNING_LENGTH_MAX)

/** What going back needs to know of the upgrade. */
export function changesIn({ changed, dropped, warnings }: UpgradeReport): Pick<Release, 'converted' | 'warnings'> {
  const converted = [...changed, ...dropped].slice(0, NAMES_MAX)
  return {
    ...(converted.length > 0 && { converted }),
    ...(warnings.length > 0 && { warnings: warnings.slice(0, NAMES_MAX).map(shortened) }),
  }
}

/**
 * Says why the former code would lose or misread the present state, by the report of a dry run. An upgrade by hand may do each of these,
 * since somebody reads its report.
 */
export function whyUnfit({ converted = [], warnings: usual = [] }: Release, tried: UpgradeReport): string | undefined {
  const { added, changed, dropped, kept, warnings } = tried
  const unconverted = converted.filter((field) => !changed.includes(field))
  if (unconverted.length > 0) return `the new program has converted ${unconverted.join(', ')}, which the former one does not convert back`
  if (dropped.length > 0) return `the former program would drop ${dropped.join(', ')}`
  // This and the warnings also show a conversion whose report was lost with a leader.
  const missing = added.filter((field) => !kept.includes(field))
  if (missing.length > 0) return `the state no longer has ${missing.join(', ')}, which the former program uses`
  const warning = warnings.find((one) => !usual.includes(shortened(one)))
  return warning && `a dry run of the former program warns that ${warning}`
}
