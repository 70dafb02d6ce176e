// Runs tests in one vitest, and ends with one line `N passed, N failed`. Without a filter it runs the quick tier, or the one that
// `--tier=NAME` names. Other arguments go to vitest.
// With DWCP_COVERAGE=1, as `.ci/run --all` sets it, each whole tier records its coverage for `check:coverage`.
// What is drawn at random follows from DWCP_SEED, which is 1 unless it is set: each commit is judged alike.
import { copyFileSync, existsSync, mkdirSync, rmSync } from 'node:fs'
import { cpus } from 'node:os'
import { delimiter, dirname, join, relative } from 'node:path'
import { COVERAGE_REPORT, coverageFolder } from './coverage.mjs'
import { slowestFiles } from './slowest-files.mjs'
import { TIERS } from './test-tiers.mjs'
import { offlineEnv, readJson, root, show } from './workspace.mjs'

const startMs = performance.now()
const idleMs = () => cpus().reduce((sum, { times }) => sum + times.idle, 0) / cpus().length
const idleMsAtStart = idleMs()
const given = process.argv.slice(2)
const namedTier = given.find((one) => one.startsWith('--tier='))?.slice('--tier='.length)
const tier = namedTier ?? 'test'
const parameters = given.filter((one) => !one.startsWith('--tier='))
const isWhole = !parameters.some((one) => !one.startsWith('-') || /^(-t|--(testNamePattern|project|changed|shard|dir)\b)/.test(one))
const isLongForm = process.env['DWCP_WHOLE'] === '1'
const measured = isWhole && process.env['DWCP_COVERAGE'] === '1'
const reportFile = join(root, 'coverage', 'vitest.json')
const coverageFile = join(root, 'coverage', COVERAGE_REPORT)
const recorded = coverageFolder(tier)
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
const suite = isLongForm && namedTier === undefined ? Object.values(TIERS) : [TIERS[tier]]
// A filter without a tier reaches the files of all projects.
const projects = isWhole || namedTier !== undefined ? suite.flatMap((one) => one.projects).map((name) => `--project=${name}`) : []
const words = [vitest, 'run', ...reporters, ...projects, ...(measured ? ['--coverage'] : []), ...parameters]
const runnerCode = show(process.execPath, words, { env })

if (measured && existsSync(coverageFile)) copyFileSync(coverageFile, join(recorded, COVERAGE_REPORT))

const report = existsSync(reportFile) ? readJson(reportFile) : { testResults: [], numPassedTests: 0, numFailedTests: 0 }
const { passed, failed, reasons, skipped } = count(report)
console.log(slowestFiles(report.testResults))
const minutes = (performance.now() - startMs) / 60_000
console.log(`the cores were idle for ${((idleMs() - idleMsAtStart) / 1000).toFixed(0)} of ${(minutes * 60).toFixed(0)} s`)
const { limitMinutes } = TIERS[tier]
const hasSlowScenarios = tier === 'scenarios' && process.env['DWCP_QUICK'] !== '1'
if (isWhole && !isLongForm && !hasSlowScenarios && minutes > limitMinutes)
  console.log(`warning: the tier ${tier} took ${minutes.toFixed(1)} minutes, and ${limitMinutes} are the limit: see its slowest files`)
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
