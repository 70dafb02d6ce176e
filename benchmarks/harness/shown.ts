import { headlineCases } from './headlines.js'
import type { Row } from './rows.js'
import { isOfCase } from './rows.js'
import type { SuiteResult } from './run-suite.js'

/** The rows that the text of a page quotes, besides those of the headlines. */
const QUOTED: Readonly<Record<string, (row: Row) => boolean>> = {
  // docs/internals/decisions/005-sealed-data-streams.md
  transport: () => true,
}

/** Returns the cases of a result that a page shows. A suite that has neither headlines nor an entry above stays whole. */
export function shownPart(result: SuiteResult): SuiteResult {
  const headlines = headlineCases(result.suite)
  const isQuoted = QUOTED[result.suite] ?? (() => headlines.length === 0)
  const rows = result.rows.filter((row) => headlines.includes(row.case) || isQuoted(row))
  const shown = <Value>(byCase: Readonly<Record<string, Value>>): Record<string, Value> =>
    Object.fromEntries(Object.entries(byCase).filter(([name]) => rows.some((row) => isOfCase(row.case, name))))
  return { ...result, data: shown(result.data), ...(result.cases && { cases: shown(result.cases) }), rows }
}
