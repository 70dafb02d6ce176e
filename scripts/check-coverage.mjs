// Fails if a package has too few covered lines, in the runs of all tiers with DWCP_COVERAGE=1 together.
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { COVERAGE_REPORT, coverageByPackage, coverageFolder, coverageTable, packagesBelowFloor } from './coverage.mjs'
import { linesRunElsewhere } from './process-coverage.mjs'
import { TIERS } from './test-tiers.mjs'
import { readJson } from './workspace.mjs'

const runs = Object.keys(TIERS).map((name) => {
  const report = join(coverageFolder(name), COVERAGE_REPORT)
  if (existsSync(report)) return { byFile: readJson(report), elsewhere: linesRunElsewhere(join(coverageFolder(name), 'processes')) }
  console.error('check:coverage: first run npm test, npm run test:nodes and npm run test:scenarios, each with DWCP_COVERAGE=1')
  return process.exit(1)
})
const coverage = coverageByPackage(runs)
console.log(coverageTable(coverage))
for (const reason of packagesBelowFloor(coverage)) {
  console.error(reason)
  process.exitCode = 1
}
