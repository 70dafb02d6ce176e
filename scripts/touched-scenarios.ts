// Runs the slow scenarios that lie nearest to what a commit changes, as many as fit into a few minutes, and names the others.
// DWCP_SINCE is the commit to compare with, by default the parent. With --list nothing runs. With --record it only notes how long the slow
// scenarios took in the last run of the tests.
import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { basename, dirname, join, relative } from 'node:path'
import { parseArgs } from 'node:util'
import { SLOW_SCENARIOS } from './slow-scenarios.ts'
import { readJson, root, show } from './workspace.mjs'

/** The most that the chosen files may take in sum. On two cores three run at once. */
export const BUDGET_SECONDS = 480
/** What a file counts whose time is not recorded. */
const ASSUMED_SECONDS = 120
/** These first build a Debian from its mirror, which takes longer than the whole budget. */
const NEVER = /\/(cloud-image|lan-clones)\.scenario/
const RECORD = join(root, 'scripts', 'scenario-seconds.json')

export const RECORDED_SECONDS: Readonly<Record<string, number>> = readJson(RECORD)

/** Lists the files that differ from the commit `since`, uncommitted ones too. @returns undefined if the clone lacks that commit. */
export function changedFiles(since: string, cwd: string = root): readonly string[] | undefined {
  const words = ['diff', '--name-only', '--no-renames', '-z', '--end-of-options', since, '--']
  const { status, stdout } = spawnSync('git', words, { cwd, encoding: 'utf8', maxBuffer: 64 << 20 })
  return status === 0 ? stdout.split('\0').filter((file) => file !== '') : undefined
}

/** Takes the nearest scenarios first, and of equally near ones the quickest. If the changes are unknown, all are equally near. */
export function chooseScenarios(
  scenarios: readonly string[],
  changed: readonly string[] | undefined,
  recorded: Readonly<Record<string, number>>,
): { readonly chosen: readonly string[]; readonly leftOut: readonly string[] } {
  const code = changed?.filter((file) => !file.endsWith('.md'))
  const touched = scenarios
    .toSorted()
    .map((file) => ({ file, nearness: code === undefined ? 1 : nearnessOf(file, code), seconds: recorded[file] ?? ASSUMED_SECONDS }))
    .filter(({ nearness }) => nearness > 0)
    .toSorted((one, other) => other.nearness - one.nearness || one.seconds - other.seconds)
  const chosen: string[] = []
  const leftOut: string[] = []
  let freeSeconds = BUDGET_SECONDS
  for (const { file, seconds } of touched) {
    if (seconds > freeSeconds || NEVER.test(file)) leftOut.push(file)
    else {
      chosen.push(file)
      freeSeconds -= seconds
    }
  }
  return { chosen, leftOut }
}

/** Is 3 if the scenario itself has changed, 2 for a change in any folder that is named as its own, such as `machines`, and 1 for its package. */
function nearnessOf(scenario: string, changed: readonly string[]): number {
  if (changed.includes(scenario)) return 3
  const subject = basename(dirname(scenario))
  if (subject !== 'test' && subject !== 'scripts' && changed.some((file) => dirname(file).split('/').includes(subject))) return 2
  const home = /^(packages\/)?[^/]+\//.exec(scenario)?.[0] ?? scenario
  return changed.some((file) => file.startsWith(home)) ? 1 : 0
}

function run(isListOnly: boolean): number {
  const since = process.env['DWCP_SINCE'] || 'HEAD^'
  const changed = changedFiles(since)
  if (changed === undefined) console.log(`this clone lacks the commit ${since}, so all folders count as touched`)
  const { chosen, leftOut } = chooseScenarios(SLOW_SCENARIOS, changed, RECORDED_SECONDS)
  for (const file of leftOut) console.log(`left out: ${file}`)
  for (const file of chosen) console.log(`chosen: ${file}`)
  console.log(`touched: ${chosen.length + leftOut.length} slow scenarios, of which ${leftOut.length} are left out for lack of time`)
  if (isListOnly || chosen.length === 0) return 0
  // With CI=true, a scenario fails where the host lacks a program. A commit must not fail for what only the nightly hosts have.
  const env = { ...process.env, CI: undefined, DWCP_QUICK: '0' }
  return show(process.execPath, [join(root, 'scripts', 'test.mjs'), '--project=scenarios', ...chosen], { env })
}

function record(): void {
  const seconds = { ...RECORDED_SECONDS }
  for (const { name, status, startTime, endTime } of readJson(join(root, 'coverage', 'vitest.json')).testResults) {
    // A file whose tests were all skipped has taken no time.
    if (status === 'passed' && endTime - startTime > 1000) seconds[relative(root, name)] = Math.ceil((endTime - startTime) / 1000)
  }
  const entries = SLOW_SCENARIOS.toSorted().map((file) => [file, seconds[file]])
  writeFileSync(RECORD, `${JSON.stringify(Object.fromEntries(entries), undefined, 2)}\n`)
}

if (import.meta.main) {
  const { values } = parseArgs({ options: { list: { type: 'boolean', default: false }, record: { type: 'boolean' } } })
  if (values.record) record()
  else process.exitCode = run(values.list)
}
