import { generateKeyPairSync, randomBytes, sign, verify } from 'node:crypto'
import type * as Program from '@dwcp/program'
import { openNatLab } from '@dwcp/sim/nat'
import type { Case, Contender, Measurement, Metric } from '../../harness/suite.js'
import { timeEach } from '../../harness/time-each.js'
import { Stage } from '../programs/stage.js'
import { entryIn } from './builds.js'
import { admitAll, installIdentities, makeAuthority, STAND_IN } from './stand-ins/population.js'
import { REAL_NODES, StandInFleet } from './stand-ins/stand-in-fleet.js'
import { ROLES, type RunPlan, StandInRun } from './stand-ins/stand-in-run.js'
import { Step } from './stand-ins/step.js'
import { THIS_BUILD } from './whole-fleet.js'

export interface StandInSize extends Pick<RunPlan, 'restMs' | 'gapMs'> {
  /** They include the real nodes, and those that are admitted during the run. */
  readonly nodes: number
  /** How often each kind of change happens. */
  readonly changes: number
}

const SIGNATURE = 'verifying a signature on this host'
const REPEATED = ['a changed record', 'a changed claim', 'an admission']
const CHANGES = [...REPEATED, 'a new class']
const OF_EACH_ROLE = {
  'processor at rest': 'ms/s',
  'traffic at rest': 'B/s',
  memory: 'MiB',
  ...Object.fromEntries(CHANGES.map((what) => [`processor for ${what}`, 'ms'])),
  ...Object.fromEntries(REPEATED.map((what) => [`median processor for ${what}`, 'ms'])),
  ...Object.fromEntries(CHANGES.map((what) => [`traffic for ${what}`, 'KiB'])),
}
const UNITS = {
  [SIGNATURE]: 'ms',
  ...Object.fromEntries(Object.entries(OF_EACH_ROLE).flatMap(([figure, unit]) => ROLES.map((role) => [`${figure}: ${role}`, unit]))),
  'copies of a new class that the leader sends': 'copies',
  'all learners follow': 's',
  'a join': 's',
  'processor for a join': 's',
  'a restart': 's',
  'processor for a restart': 's',
  "the leader's longest turn, with scrapes": 'ms',
  'processor for /metrics': 'ms',
  'the answer of dwcp fleet': 'MiB',
  'a tenth dies: all are noticed': 's',
  'a tenth dies: elections': 'elections',
  'a tenth dies: false deaths': 'nodes',
  "the leader dies: a learner's write commits": 's',
  "a feeder dies: a learner's write commits": 's',
}
const METRICS: readonly Metric[] = Object.entries(UNITS).map(([name, unit]) => ({ name, unit, better: 'lower', exact: false }))

/** The steps after one that is `needed` cannot do without it. */
const STEPS: readonly { name: string; isNeeded?: true; work: (run: StandInRun, step: Step) => Promise<Measurement> }[] = [
  { name: 'the group begins', isNeeded: true, work: (run, step) => run.found(step) },
  { name: 'the stand-ins come', isNeeded: true, work: (run, step) => run.populate(step) },
  { name: 'they become learners', isNeeded: true, work: (run, step) => run.addLearners(step) },
  { name: 'a join', isNeeded: true, work: (run, step) => run.join(step, 'a join') },
  { name: 'the fleet settles', work: (run, step) => run.settle(step) },
  { name: 'at rest', isNeeded: true, work: (run, step) => run.rest(step) },
  { name: 'changed records', work: (run, step) => run.changeRecords(step) },
  { name: 'changed claims', work: (run, step) => run.changeClaims(step) },
  { name: 'admissions', work: (run, step) => run.admit(step) },
  { name: 'scrapes', work: (run, step) => run.scrape(step) },
  { name: 'a new class', work: (run, step) => run.addClass(step) },
  { name: 'a restart', isNeeded: true, work: (run, step) => run.join(step, 'a restart') },
  { name: 'a tenth dies', work: (run, step) => run.killTenth(step) },
  { name: 'the leader dies', work: (run, step) => run.killLeader(step) },
  { name: 'a feeder dies', work: (run, step) => run.killFeeder(step) },
]
const STEP_MS = 180_000
/** Both cases then take half an hour at most. */
const RUN_MS = 900_000
/** A look may list the whole fleet, so its pause grows with that. */
const LOOK_MS_PER_NODE = 0.1
const LOOK_MS_MIN = 100

/** What three voters and three learners pay in a large fleet, whose other members are stand-ins. */
export const standInCase = (name: string, size: StandInSize): Case => ({
  name,
  metrics: METRICS,
  runs: 1,
  warmups: 0,
  async open(context) {
    const contender = (title: string, build: string): Contender => ({
      name: title,
      ours: build === THIS_BUILD,
      timeoutMs: 2 * RUN_MS,
      run: () =>
        measure(size, build, (text) => {
          if (context.short) throw new Error(text)
          context.note(`${name}, ${title}: ${text}`)
        }),
    })
    const released = process.env['DWCP_RELEASED']
    return {
      data: { kind: `${size.nodes} admitted nodes with TLS, of which six are real, and all but the three voters are learners`, bytes: 0 },
      contenders: [contender('dwcp', THIS_BUILD), ...(released === undefined ? [] : [contender('last release', released)])],
      [Symbol.asyncDispose]: async () => undefined,
    }
  },
})

async function measure(size: StandInSize, build: string, noteGivenUp: (text: string) => void): Promise<Measurement> {
  const endMs = performance.now() + RUN_MS
  const figures = { [SIGNATURE]: signatureMs() }
  await using stage = new Stage()
  const root = stage.folder
  const plan = await planFor(size, build)
  await installIdentities(root, build, { authority: plan.authority, ids: REAL_NODES, others: plan.standIns })
  const lab = stage.hold(await openNatLab())
  const run = new StandInRun(stage.hold(new StandInFleet(lab, root, build)), plan)
  for (const { isNeeded, name, work } of STEPS) {
    const beganMs = performance.now()
    const step = new Step(Math.max(LOOK_MS_MIN, LOOK_MS_PER_NODE * size.nodes))
    const result = await step.run(Math.min(STEP_MS, endMs - beganMs), () => work(run, step))
    if (typeof result === 'string') {
      const isLast = isNeeded || performance.now() >= endMs
      noteGivenUp(`the step "${name}" was given up${isLast ? ', and with it all later ones' : ''}: ${result}`)
      if (isLast) break
    } else {
      Object.assign(figures, result)
      const lines = Object.entries(result).map(([figure, value]) => `    ${figure}: ${value.toFixed(2)}\n`)
      process.stderr.write(`  ${name}, in ${Math.round((performance.now() - beganMs) / 1000)} s\n${lines.join('')}`)
    }
  }
  return figures
}

async function planFor({ changes, gapMs, nodes, restMs }: StandInSize, build: string): Promise<RunPlan> {
  const { buildProgram }: typeof Program = await import(entryIn(build, 'program'))
  const first = await buildProgram(new URL('../idle/counter.js', import.meta.url))
  const next = await buildProgram(new URL('next-counter.js', import.meta.url))
  const authority = await makeAuthority()
  const ids = Array.from({ length: nodes - REAL_NODES.length }, (_, at) => STAND_IN + String(at).padStart(5, '0'))
  const standIns = admitAll(authority, ids.slice(changes))
  const newcomers = admitAll(authority, ids.slice(0, changes))
  const programs = { first, next }
  return { authority, standIns, newcomers, programs, restMs, gapMs, hasFeeders: build === THIS_BUILD }
}

/** Times of other hosts can be scaled by this. */
function signatureMs(): number {
  const { privateKey, publicKey } = generateKeyPairSync('ed25519')
  const messages = Array.from({ length: 1000 }, () => randomBytes(200))
  const signed = messages.map((message) => ({ message, signature: sign(null, message, privateKey) }))
  return timeEach(signed, ({ message, signature }) => {
    if (!verify(null, message, publicKey, signature)) throw new Error('a signature does not hold')
  }).p50
}
