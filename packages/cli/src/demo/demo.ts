import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { answerWith, type ControlCaller } from '../control/call.js'
import { callMigrate } from '../node/running-node.js'
import { programArguments } from '../program-source.js'
import { ownCommand, startClientProcess } from './child.js'
import { withCleanUp } from './clean-up.js'
import { type DemoNetwork, openDemoNetwork } from './demo-network.js'
import { type DemoNodeProcess, type NodeSetup, nodeOf, startDemoNode } from './demo-node.js'
import type { Conversation, DemoLink, DemoMigration, DemoOptions, DemoReport, DemoStep, Proof } from './demo-options.js'
import { summarize } from './demo-report.js'
import { type PlannedWorkload, planWorkloads } from './workload-plan.js'

/**
 * How many answers are measured before a migration, to know the usual gap, and how many are awaited after it. On a slow link the wait ends
 * after `SETTLE_MAX_MS`.
 */
const ANSWERS_BEFORE = 200
const ANSWERS_AFTER = 20
const SETTLE_MAX_MS = 1_500
const DEFAULT_DOWNTIME_MS = 100
const SEED = 2024

/**
 * Starts two node processes, workloads, and a client that sends requests all the time. It moves each workload to the other node and back,
 * and checks its whole state after each migration. All numbers in the report are measured in this run.
 *
 * @throws `ERR_CLI_NO_LAB`, `ERR_CLI_CHILD`, RangeError for options out of range, the errors of a migration, and the signal's reason.
 * Processes, directories and namespaces are removed before.
 *
 * @example
 * ```ts
 * import { runDemo } from '@dwcp/cli'
 * const report = await runDemo({ bytes: 16 * 2 ** 20 })
 * console.log(report.verified, report.downtimeMs)
 * ```
 * @public
 */
export async function runDemo(options: DemoOptions = {}): Promise<DemoReport> {
  const { keep = false, link = { kind: 'loopback' }, downtimeMs = DEFAULT_DOWNTIME_MS, onStep = () => undefined } = options
  const signal = options.signal ?? new AbortController().signal
  const plan = planWorkloads(options)
  return withCleanUp({ keep, signal }, (later) => runSteps({ keep, link, downtimeMs, signal, onStep, plan, later }))
}

interface DemoSetup extends NodeSetup {
  readonly link: DemoLink
  readonly downtimeMs: number
  readonly onStep: (step: DemoStep) => void
  readonly plan: readonly PlannedWorkload[]
}

async function runSteps(setup: DemoSetup): Promise<DemoReport> {
  const { keep, link, downtimeMs, signal, onStep, plan, later } = setup
  // The class is built while the nodes start.
  const programs = Promise.all(plan.map((each) => programArguments('file' in each ? each.file : each.program, '')))
  programs.catch(() => undefined)
  const directory = await mkdtemp(join(tmpdir(), 'dwcp-demo-'))
  later(() => rm(directory, { recursive: true, force: true }))
  const network = await openDemoNetwork(link, keep)
  later(() => network[Symbol.asyncDispose]())
  const a = await startDemoNode('a', network, directory, setup)
  const b = await startDemoNode('b', network, directory, setup)
  const nodes = [nodeOf(a), nodeOf(b)]
  onStep({ kind: 'place', place: network.about, nodes })
  const client = await startClientProcess({ command: network.command('a', ownCommand('demo-client')), directory, signal })
  later(() => client[Symbol.asyncDispose]())
  const demo: RunningDemo = { a, b, client: client.caller, plan, downtimeMs, signal, onStep }
  await startWorkloads(demo, network, await programs)
  const watching = new AbortController()
  const onEvent = ({ answered }: Readonly<Record<string, unknown>>): void => onStep({ kind: 'answered', answered: Number(answered) })
  const watched = client.caller.call('watch', {}, { signal: watching.signal, onEvent })
  // This promise is awaited below, unless another step fails first.
  watched.catch(() => undefined)
  const migrationsToB = await moveAll(demo, a, b)
  const migrationsToA = await moveAll(demo, b, a)
  watching.abort()
  await watched
  const conversation = await readConversation(demo, 'end')
  if (keep) {
    await client[Symbol.asyncDispose]()
    for (const side of [a, b]) side.child.caller.close()
  }
  return summarize([...migrationsToB, ...migrationsToA], conversation, {
    place: network.about,
    nodes,
    workloads: plan.flatMap(({ order: _order, ...each }) => ('program' in each ? [each] : [])),
    classes: plan.flatMap(({ order: _order, ...each }) => ('file' in each ? [each] : [])),
    ...(keep ? { cleanUp: [`kill ${a.pid} ${b.pid}`, ...network.cleanUp, `rm -r ${directory}`] } : {}),
  })
}

interface RunningDemo extends Pick<DemoSetup, 'plan' | 'downtimeMs' | 'signal' | 'onStep'> {
  readonly a: DemoNodeProcess
  readonly b: DemoNodeProcess
  readonly client: ControlCaller
}

/** Starts the workloads on the first node, and lets the client prepare their state and begin to send requests. */
async function startWorkloads(
  { a, b, client, plan, signal, onStep }: RunningDemo,
  network: DemoNetwork,
  programs: readonly object[],
): Promise<void> {
  for (const [at, { id, order }] of plan.entries()) {
    await a.child.caller.call('run', { ...programs[at], id, seed: SEED }, { signal })
    await client.call(
      'begin',
      { nodes: [a.address, b.address], plaintext: network.plaintext, order },
      { signal, onEvent: ({ done, of }) => onStep({ kind: 'filling', workload: id, done: Number(done), of: Number(of) }) },
    )
    signal.throwIfAborted()
  }
  onStep({ kind: 'ready', workloads: plan.filter((each) => 'program' in each), classes: plan.filter((each) => 'file' in each) })
}

async function moveAll(demo: RunningDemo, from: DemoNodeProcess, to: DemoNodeProcess): Promise<readonly DemoMigration[]> {
  const moved: Omit<DemoMigration, 'proof'>[] = []
  for (const { id } of demo.plan) moved.push(await moveOne(demo, id, from, to))
  const migrations: DemoMigration[] = []
  for (const migration of moved) migrations.push({ ...migration, proof: await verifyWorkload(demo, migration.workload) })
  demo.onStep({ kind: 'moved', from: from.id, to: to.id, migrations })
  return migrations
}

async function moveOne(
  demo: RunningDemo,
  workload: string,
  from: DemoNodeProcess,
  to: DemoNodeProcess,
): Promise<Omit<DemoMigration, 'proof'>> {
  const { client, signal, onStep, downtimeMs: budgetMs } = demo
  const settle = (answers: number): Promise<unknown> => client.call('settle', { workload, answers, maxMs: SETTLE_MAX_MS }, { signal })
  await readConversation(demo, 'turn', workload)
  await settle(ANSWERS_BEFORE)
  const before = await readConversation(demo, 'turn', workload)
  onStep({ kind: 'begins', workload, from: from.id, to: to.id })
  const report = await callMigrate(from.child.caller, {
    // On a busy host a migration may exceed the budget. The demo then goes on, and the report shows both times.
    args: { workload, to: to.address, downtimeMs: budgetMs, exceedDowntime: true },
    signal,
    onProgress: (progress) => onStep({ kind: 'progress', workload, progress }),
  })
  await settle(ANSWERS_AFTER)
  const during = await readConversation(demo, 'turn', workload)
  return { ...report, downtimeMs: Math.max(0, during.gapMs.max - before.gapMs.median), before, during }
}

async function verifyWorkload({ client, signal, onStep }: RunningDemo, workload: string): Promise<Proof> {
  const onEvent = ({ done, of }: Readonly<Record<string, unknown>>): void =>
    onStep({ kind: 'verifying', workload, done: Number(done), of: Number(of) })
  return answerWith<Proof>(await client.call('verify', { workload }, { signal, onEvent }), 'verified', 'text')
}

async function readConversation({ client, signal }: RunningDemo, op: 'turn' | 'end', workload?: string): Promise<Conversation> {
  return answerWith<Conversation>(await client.call(op, { workload }, { signal }), 'answered', 'gapMs')
}
