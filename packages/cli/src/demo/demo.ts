import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type ControlArguments, shellCommands } from '@dwcp/base'
import { programArguments } from '../commands/program-source.js'
import { answerWith, type ControlCaller } from '../connection/call.js'
import { ownCommand, startClientProcess } from '../connection/child.js'
import { callMigrate } from '../connection/running-node.js'
import type { Conversation, DemoMigration, DemoOptions, DemoReport, DemoStep, Proof } from './demo-options.js'
import { summarize } from './demo-report.js'
import { type CleanUp, openStage, type Stage, type StagedNode, withCleanUp } from './demo-stage.js'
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
  const { signal = new AbortController().signal, downtimeMs = DEFAULT_DOWNTIME_MS, onStep = () => undefined } = options
  const setup = { ...options, downtimeMs, signal, onStep, plan: planWorkloads(options) }
  return withCleanUp(setup, (cleanUp) => runSteps(setup, cleanUp))
}

interface DemoSetup extends DemoOptions {
  readonly downtimeMs: number
  readonly signal: AbortSignal
  readonly onStep: (step: DemoStep) => void
  readonly plan: readonly PlannedWorkload[]
}

interface RunningDemo extends DemoSetup, Stage {
  readonly client: ControlCaller
}

async function runSteps(setup: DemoSetup, cleanUp: CleanUp): Promise<DemoReport> {
  const { keep, onStep, plan } = setup
  // The class is built while the nodes start.
  const programs = Promise.all(plan.map((each) => programArguments('file' in each ? each.file : each.program, '')))
  const built = Promise.allSettled([programs])
  // A demo that fails early must leave no build running.
  cleanUp.defer(async () => void (await built))
  const directory = await mkdtemp(join(tmpdir(), 'dwcp-demo-'))
  // Windows may keep the files of a process for a moment after it has ended.
  cleanUp.defer(() => rm(directory, { recursive: true, force: true, maxRetries: 5 }))
  const stage = await openStage(directory, setup, cleanUp)
  const { a, b, network, nodes } = stage
  onStep({ kind: 'place', place: network.about, nodes })
  const client = cleanUp.use(await startClientProcess(network.command('a', ownCommand('demo-client')), directory))
  const demo: RunningDemo = { ...setup, ...stage, client: client.caller }
  await startWorkloads(demo, await programs)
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
    for (const side of [a, b]) side.caller.close()
  }
  const { kill, remove } = shellCommands([a.pid, b.pid], directory)
  return summarize([...migrationsToB, ...migrationsToA], conversation, {
    place: network.about,
    nodes,
    workloads: plan.flatMap(({ order: _order, ...each }) => ('program' in each ? [each] : [])),
    classes: plan.flatMap(({ order: _order, ...each }) => ('file' in each ? [each] : [])),
    ...(keep ? { cleanUp: [kill, ...network.cleanUp, remove] } : {}),
  })
}

/** Starts the workloads on the first node, and lets the client prepare their state and begin to send requests. */
async function startWorkloads({ a, b, client, network, plan, signal, onStep }: RunningDemo, programs: readonly object[]): Promise<void> {
  for (const [at, { id, order }] of plan.entries()) {
    await a.caller.call('run', { ...programs[at], id, seed: SEED }, { signal })
    const args = { nodes: [a.address, b.address], plaintext: network.plaintext, order }
    await client.call('begin', args, { signal, onEvent: progressOf('filling', id, onStep) })
    signal.throwIfAborted()
  }
  onStep({ kind: 'ready', workloads: plan.filter((each) => 'program' in each), classes: plan.filter((each) => 'file' in each) })
}

async function moveAll(demo: RunningDemo, from: StagedNode, to: StagedNode): Promise<readonly DemoMigration[]> {
  const moved: Omit<DemoMigration, 'proof'>[] = []
  for (const { id } of demo.plan) moved.push(await moveOne(demo, id, from, to))
  const migrations: DemoMigration[] = []
  for (const migration of moved) migrations.push({ ...migration, proof: await verifyWorkload(demo, migration.workload) })
  demo.onStep({ kind: 'moved', from: from.id, to: to.id, migrations })
  return migrations
}

async function moveOne(demo: RunningDemo, workload: string, from: StagedNode, to: StagedNode): Promise<Omit<DemoMigration, 'proof'>> {
  const { client, signal, onStep, downtimeMs: budgetMs } = demo
  const settle = (answers: number): Promise<unknown> => client.call('settle', { workload, answers, maxMs: SETTLE_MAX_MS }, { signal })
  await readConversation(demo, 'turn', workload)
  await settle(ANSWERS_BEFORE)
  const before = await readConversation(demo, 'turn', workload)
  onStep({ kind: 'begins', workload, from: from.id, to: to.id })
  const report = await callMigrate(from.caller, {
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
  const onEvent = progressOf('verifying', workload, onStep)
  return answerWith<Proof>(await client.call('verify', { workload }, { signal, onEvent }), 'verified', 'text')
}

async function readConversation({ client, signal }: RunningDemo, op: 'turn' | 'end', workload?: string): Promise<Conversation> {
  return answerWith<Conversation>(await client.call(op, { workload }, { signal }), 'answered', 'gapMs')
}

function progressOf(kind: 'filling' | 'verifying', workload: string, onStep: DemoSetup['onStep']): (event: ControlArguments) => void {
  return ({ done, of }) => onStep({ kind, workload, done: Number(done), of: Number(of) })
}
