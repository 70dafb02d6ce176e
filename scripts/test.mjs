// Runs the whole suite in one vitest, and ends with one line `N passed, N failed`. Arguments go to vitest.
// With DWCP_COVERAGE=1, as `.ci/run --all` sets it, the whole suite and the scenarios record their coverage for `check:coverage`.
// What is drawn at random follows from DWCP_SEED, which is 1 unless it is set: each commit is judged alike.
import { copyFileSync, existsSync, mkdirSync, rmSync } from 'node:fs'
import { cpus } from 'node:os'
import { delimiter, dirname, join, relative } from 'node:path'
import { COVERAGE_REPORT, coverageFolder } from './coverage.mjs'
import { slowestFiles } from './slowest-files.mjs'
import { offlineEnv, readJson, root, show } from './workspace.mjs'

/** How long a run may take on two cores. A longer one prints a warning, unless it is of the long forms. */
const LIMIT_MINUTES = 12

const startMs = performance.now()
const idleMs = () => cpus().reduce((sum, { times }) => sum + times.idle, 0) / cpus().length
const idleMsAtStart = idleMs()
const parameters = process.argv.slice(2)
const narrowed = parameters.some((one) => !one.startsWith('-') || /^(-t|--(testNamePattern|project|changed|shard|dir)\b)/.test(one))
const isWhole = !narrowed
const areScenarios = parameters.join(' ') === '--project=scenarios'
const measured = (isWhole || areScenarios) && process.env['DWCP_COVERAGE'] === '1'
const reportFile = join(root, 'coverage', 'vitest.json')
const coverageFile = join(root, 'coverage', COVERAGE_REPORT)
const recorded = coverageFolder(areScenarios ? 'scenarios' : 'test')
const elsewhere = join(recorded, 'processes')

rmSync(reportFile, { force: true })
rmSync(coverageFile, { force: true })
if (measured) {
  rmSync(recorded, { recursive: true, force: true })
  mkdirSync(elsewhere, { recursive: true })
}
const seed = process.env['DWCP_SEED'] ?? '1'
// Tests that start `node` from PATH must start this one.
const env = {
  ...offlineEnv,
  PATH: [dirname(process.execPath), offlineEnv.PATH].join(delimiter),
  DWCP_SEED: seed,
  ...(measured ? { DWCP_COVERAGE_DIRECTORY: elsewhere } : {}),
}
const vitest = join(root, 'node_modules', 'vitest', 'vitest.mjs')
const reporters = ['--reporter=default', '--reporter=json', `--outputFile.json=${reportFile}`]
const suite = ['packages', 'repository', 'alone', ...(process.env['DWCP_WHOLE'] === '1' ? ['scenarios'] : [])]
const projects = narrowed ? [] : suite.map((name) => `--project=${name}`)
const words = [vitest, 'run', ...reporters, ...projects, ...(measured ? ['--coverage'] : []), ...parameters]
const runnerCode = show(process.execPath, words, { env })

if (measured && existsSync(coverageFile)) copyFileSync(coverageFile, join(recorded, COVERAGE_REPORT))

const report = existsSync(reportFile) ? readJson(reportFile) : { testResults: [], numPassedTests: 0, numFailedTests: 0 }
const { passed, failed, reasons, skipped } = count(report)
console.log(slowestFiles(report.testResults))
const minutes = (performance.now() - startMs) / 60_000
console.log(`the cores were idle for ${((idleMs() - idleMsAtStart) / 1000).toFixed(0)} of ${(minutes * 60).toFixed(0)} s`)
if (isWhole && process.env['DWCP_WHOLE'] !== '1' && minutes > LIMIT_MINUTES)
  console.log(`warning: the tests took ${minutes.toFixed(1)} minutes, and ${LIMIT_MINUTES} are the limit: make the slowest files quicker`)
console.log(`DWCP_SEED=${seed} draws the same faults and mutants again`)
for (const name of skipped) console.log(`skipped: ${name}`)
for (const reason of reasons) console.log(`failed: ${reason}`)
// An error outside any test, or a runner that did not start, is a failure too.
const unnamed = runnerCode !== 0 && failed === 0 ? 1 : 0
console.log(`${passed} passed, ${failed + unnamed} failed`)
process.exitCode = runnerCode === 0 && failed > 0 ? 1 : runnerCode

function count({ testResults, numPassedTests, numFailedTests }) {
  const all = testResults.flatMap(({ assertionResults }) => assertionResults)
  const brokenFiles = testResults.filter(
    ({ status, assertionResults }) => status === 'failed' && !assertionResults.some((one) => one.status === 'failed'),
  )
  const failedTests = all.filter(({ status }) => status === 'failed')
  const left = all.filter(({ status }) => status !== 'passed' && status !== 'failed')
  return {
    passed: numPassedTests,
    failed: numFailedTests + brokenFiles.length,
    reasons: [...failedTests.map(failureOf), ...brokenFiles.map(fileFailureOf)],
    skipped: left.map((one) => one.fullName),
  }
}

function failureOf({ fullName, failureMessages }) {
  return `${fullName}: ${firstLines(failureMessages?.[0])}`
}

function fileFailureOf({ name, message }) {
  return `${relative(root, name)}: ${firstLines(message)}`
}

/** Returns enough of a message to know what happened, on one line. */
function firstLines(message = '') {
  return message.split('\n').slice(0, 12).join(' | ').slice(0, 800)
}
