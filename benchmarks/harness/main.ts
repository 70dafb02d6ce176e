import { writeFile } from 'node:fs/promises'
import { resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { RELEASE, sourceCommit } from './commit.js'
import { machineSentence, markdownTable, terminalTable } from './format.js'
import { describeMachine } from './machine.js'
import { mergeResults, sameMachine } from './merge.js'
import { writeReport } from './report.js'
import { keepResult, keptResults, resultText } from './results.js'
import { keepsLimit } from './rows.js'
import { type RunOptions, runSuite, type SuiteResult } from './run-suite.js'
import type { Suite } from './suite.js'

/** Suites are loaded on demand, so that one does not need what only another one imports. */
const SUITES: Readonly<Record<string, () => Promise<{ readonly suite: Suite }>>> = {
  anywhere: () => import('../suites/anywhere.js'),
  backup: () => import('../suites/backup.js'),
  choice: () => import('../suites/choice.js'),
  consensus: () => import('../suites/consensus.js'),
  crowd: () => import('../suites/crowd.js'),
  crypto: () => import('../suites/crypto.js'),
  fleet: () => import('../suites/fleet.js'),
  pbft: () => import('../suites/pbft.js'),
  delta: () => import('../suites/delta.js'),
  rdma: () => import('../suites/rdma.js'),
  placement: () => import('../suites/placement.js'),
  state: () => import('../suites/state.js'),
  streams: () => import('../suites/streams.js'),
  transport: () => import('../suites/transport.js'),
  wan: () => import('../suites/wan.js'),
  migration: () => import('../suites/migration.js'),
  machines: () => import('../suites/machines.js'),
  bridge: () => import('../suites/bridge.js'),
  ports: () => import('../suites/ports.js'),
  programs: () => import('../suites/programs.js'),
  sleepers: () => import('../suites/sleepers.js'),
  sockets: () => import('../suites/sockets.js'),
  durable: () => import('../suites/durable.js'),
  idle: () => import('../suites/idle.js'),
  keepers: () => import('../suites/keepers.js'),
  handover: () => import('../suites/handover.js'),
  upgrade: () => import('../suites/upgrade.js'),
  tenants: () => import('../suites/tenants.js'),
  membership: () => import('../suites/membership.js'),
}

const USAGE = `pnpm bench [SUITE…] [options]   runs suites (all of them where none is named) and prints their tables
pnpm bench tables [SUITE…]      prints the saved results as Markdown
pnpm bench report               writes the tables of README.md and docs/performance.md, and drops the saved cases that no page shows

  --short      small data, one run: must work and be correct; the times mean nothing and are not kept
  --case TEXT  only the case TEXT, or the cases whose name holds it; may be repeated; kept beside the other cases that were kept
  --only TEXT  only the contender TEXT, or those whose name holds it; may be repeated; nothing is kept
  --resume     only the cases that are not kept yet from this commit and machine
  --runs N     instead of each case's own number; kept from 3 on
  --for TIME   how long the 150 nodes rest in the suite fleet, such as 90s, 30min or 12h
  --json FILE  the results as JSON too: an array with one object for each suite, its rows in \`rows\`; - for stdout alone
  --list       the suites
  --help       this
`

const options = {
  short: { type: 'boolean', default: false },
  case: { type: 'string', multiple: true },
  only: { type: 'string', multiple: true },
  resume: { type: 'boolean', default: false },
  runs: { type: 'string' },
  for: { type: 'string' },
  json: { type: 'string' },
  list: { type: 'boolean', default: false },
  help: { type: 'boolean', default: false },
} as const

try {
  process.exitCode = await main(process.argv.slice(2))
} catch (error) {
  console.error(error)
  process.exitCode = 1
}

async function main(argv: readonly string[]): Promise<number> {
  const { values, positionals } = parseArgs({ args: argv.filter((word) => word !== '--'), options, allowPositionals: true })
  if (values.help) return print(USAGE)
  if (values.list) return list()
  if (positionals[0] === 'report') return print(`wrote ${(await writeReport()).join(', ') || 'nothing new'}`)
  if (positionals[0] === 'tables') return tables(positionals.slice(1))
  const names = positionals.length > 0 ? positionals : Object.keys(SUITES)
  const runs = values.runs === undefined ? undefined : Number(values.runs)
  if (runs !== undefined && !(Number.isInteger(runs) && runs > 0))
    throw new RangeError(`--runs is ${values.runs}: a whole number from 1 on`)
  const durationMs = values.for === undefined ? undefined : (await import('@dwcp/cli')).parseDuration(values.for, '--for')
  const results: SuiteResult[] = []
  for (const name of names) {
    const load = SUITES[name]
    if (load === undefined) throw new RangeError(`no suite ${name}; there are: ${Object.keys(SUITES).join(', ')}`)
    const { suite } = await load()
    const command = [
      'pnpm bench',
      name,
      ...(values.short ? ['--short'] : []),
      ...(values.case ?? []).map((text) => `--case ${quoted(text)}`),
      ...(values.only ?? []).map((text) => `--only ${quoted(text)}`),
      ...(values.resume ? ['--resume'] : []),
      ...(runs === undefined ? [] : [`--runs ${runs}`]),
      ...(values.for === undefined ? [] : [`--for ${quoted(values.for)}`]),
    ].join(' ')
    const chosen = {
      release: RELEASE,
      ...(runs === undefined ? {} : { runs }),
      cases: values.case,
    }
    const part = values.case !== undefined || values.resume
    const keeps = !values.short && values.only === undefined && (runs ?? 3) >= 3
    const keep = keeps ? await keeping(name, part, values.resume) : {}
    const result = await runSuite(suite, { short: values.short, command, durationMs, only: values.only, ...chosen, ...keep, onProgress })
    const missing = values.case?.find((text) => !result.rows.some((row) => row.case.includes(text)))
    if (missing !== undefined && !values.resume) throw new RangeError(`--case ${missing}: ${name} has no such case, or its data is absent`)
    results.push(result)
    if (values.json !== '-') console.log(`\n# ${name}: ${suite.purpose}\n${machineSentence(result.machine)}\n\n${terminalTable(result)}\n`)
    // A full run replaces the saved result, so that cases that no longer exist disappear from it.
    if (keeps && !part) onProgress(`kept in ${await keepResult(result)}`)
  }
  if (values.json !== undefined) await writeJson(values.json, results)
  const broken = results.flatMap((result) => result.rows).filter((row) => !keepsLimit(row))
  for (const row of broken)
    console.error(`LIMIT BROKEN: ${row.suite}, ${row.case}: ${row.metric} is ${row.ratio} of ${row.peer}, limit ${row.limit}`)
  return broken.length > 0 ? 1 : 0
}

/** Saves each case as soon as it is measured. `part` means that only some cases run; the others keep their saved results. */
async function keeping(name: string, part: boolean, resume: boolean): Promise<Pick<RunOptions, 'onCase' | 'skips' | 'commit'>> {
  const kept = (await keptResults()).find(({ suite }) => suite === name)
  const commit = await sourceCommit()
  const here = kept === undefined || sameMachine(kept.machine, await describeMachine([]))
  if (part && !here) {
    onProgress(`NOT KEPT: results/${name}.json is of another machine; run the whole suite to replace it`)
    return {}
  }
  const clean = commit !== undefined && !commit.endsWith('+')
  return {
    skips: (caseName) => resume && clean && kept?.cases?.[caseName]?.commit === commit,
    onCase: async (soFar) => onProgress(`kept in ${await keepResult(mergeResults(kept, soFar))}`),
    ...(commit === undefined ? {} : { commit }),
  }
}

function quoted(text: string): string {
  return /^[\w-]+$/.test(text) ? text : `'${text}'`
}

async function list(): Promise<number> {
  for (const [name, load] of Object.entries(SUITES)) console.log(`${name.padEnd(16)}${(await load()).suite.purpose}`)
  return 0
}

async function tables(names: readonly string[]): Promise<number> {
  const results = (await keptResults()).filter(({ suite }) => names.length === 0 || names.includes(suite))
  const missing = names.find((name) => !results.some(({ suite }) => suite === name))
  if (missing !== undefined) throw new RangeError(`no result of ${missing} is saved: run \`pnpm bench ${missing}\``)
  return print(results.map((result) => `## ${result.suite}\n${markdownTable(result)}`).join('\n\n'))
}

async function writeJson(file: string, results: readonly SuiteResult[]): Promise<void> {
  const text = `[\n${results.map((result) => resultText(result).trim()).join(',\n')}\n]\n`
  if (file === '-') process.stdout.write(text)
  // pnpm changes into the package's folder, but a relative name refers to the folder where the user is.
  else await writeFile(resolve(process.env['INIT_CWD'] ?? process.cwd(), file), text)
}

function onProgress(text: string): void {
  console.error(text)
}

function print(text: string): number {
  console.log(text)
  return 0
}
