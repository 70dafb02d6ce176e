import type { UpgradeReport } from '@dwcp/core'
import type { Release } from '../plan/health-types.js'

const NAMES_MAX = 20

/** What going back needs to know of the upgrade. */
export function changesIn({ changed, dropped, mistyped }: UpgradeReport): Pick<Release, 'converted' | 'mistyped'> {
  const converted = [...changed, ...dropped].slice(0, NAMES_MAX)
  return { ...(converted.length > 0 && { converted }), ...(mistyped && { mistyped: mistyped.slice(0, NAMES_MAX) }) }
}

/**
 * Says why the former code would lose or misread the present state, by the report of a dry run. An upgrade by hand may do each of these,
 * since somebody reads its report.
 */
export function whyUnfit({ converted = [], mistyped: usual = [] }: Release, tried: UpgradeReport): string | undefined {
  const { added, changed, dropped, kept, mistyped = [] } = tried
  const unconverted = converted.filter((field) => !changed.includes(field))
  if (unconverted.length > 0) return `the new program has converted ${unconverted.join(', ')}, which the former one does not convert back`
  if (dropped.length > 0) return `the former program would drop ${dropped.join(', ')}`
  // This and the types also show a conversion whose report was lost with a leader.
  const missing = added.filter((field) => !kept.includes(field))
  if (missing.length > 0) return `the state no longer has ${missing.join(', ')}, which the former program uses`
  const odd = mistyped.filter((field) => !usual.includes(field))
  return odd.length > 0 ? `the former program expects another type in ${odd.join(', ')}` : undefined
}
