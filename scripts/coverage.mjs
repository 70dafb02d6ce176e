// Computes the line coverage of each package, from what vitest saw in its own processes and what ran in the processes that tests start.
import { join, sep } from 'node:path'
import { packages, root } from './workspace.mjs'

/** A package fails if a smaller share of its lines is covered. */
export const COVERAGE_FLOOR = 0.85
export const COVERAGE_REPORT = 'coverage-final.json'

/** Where a run keeps its coverage. That is outside of coverage/, because vitest empties that folder when it starts. */
export const coverageFolder = (run) => join(root, 'node_modules', '.dwcp-coverage', run)

/**
 * @typedef {{ statementMap: Record<string, { start: { line: number } }>, s: Record<string, number> }} FileCoverage
 * @typedef {{ byFile: Record<string, FileCoverage>, elsewhere: Map<string, Set<number>> }} Run What vitest's `json` reporter has
 * written, and the lines of source files that ran in other processes.
 * @typedef {{ name: string, covered: number, total: number }} PackageCoverage
 */

/**
 * Adds up the lines that hold a statement, and those of them that ran in any of the runs.
 *
 * @param {readonly Run[]} runs
 * @returns {PackageCoverage[]} one for each package
 */
export function coverageByPackage(runs) {
  const all = [...new Set(runs.flatMap(({ byFile }) => Object.keys(byFile)))]
  return packages().map(({ name, directory }) => {
    const sums = all.filter((file) => file.startsWith(join(directory, 'src') + sep)).map((file) => sumOf(file, runs))
    const add = (key) => sums.reduce((total, sum) => total + sum[key], 0)
    return { name, covered: add('covered'), total: add('total') }
  })
}

/**
 * Writes one row for each package: covered lines, lines, percentage. A package with nothing to run (types only) has `-`.
 *
 * @param {readonly PackageCoverage[]} coverage
 */
export function coverageTable(coverage) {
  const rows = coverage.map(({ name, covered, total }) => [name, `${covered}/${total}`, percent(covered, total)])
  const table = [['package', 'lines', 'covered'], ...rows]
  const width = (column) => Math.max(...table.map((row) => row[column].length))
  const line = ([name, lines, share]) => `${name.padEnd(width(0))}  ${lines.padStart(width(1))}  ${share.padStart(width(2))}`
  return ['', ...table.map(line), ''].join('\n')
}

/**
 * Returns a sentence for each package under the floor.
 *
 * @param {readonly PackageCoverage[]} coverage
 */
export function packagesBelowFloor(coverage) {
  return coverage
    .filter(({ covered, total }) => total > 0 && covered / total < COVERAGE_FLOOR)
    .map(
      ({ name, covered, total }) =>
        `coverage: ${name} has ${percent(covered, total)} of its lines covered, under ${COVERAGE_FLOOR * 100} %`,
    )
}

function sumOf(file, runs) {
  const lines = new Set()
  const covered = new Set()
  for (const { byFile } of runs) {
    const { statementMap = {}, s } = byFile[file] ?? {}
    for (const [id, { start }] of Object.entries(statementMap)) {
      lines.add(start.line)
      if (s[id] > 0 || runs.some(({ elsewhere }) => elsewhere.get(file)?.has(start.line))) covered.add(start.line)
    }
  }
  return { covered: covered.size, total: lines.size }
}

function percent(covered, total) {
  return total === 0 ? '-' : `${((100 * covered) / total).toFixed(1)} %`
}
