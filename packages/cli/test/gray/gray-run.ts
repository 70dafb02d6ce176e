// Takes several clusters side by side through seeded faults, and keeps the figures.
import { join } from 'node:path'
import { messageOf } from '@dwcp/base'
import { SeededRandom } from '@dwcp/sim'
import { Finding, GrayCluster, type Role } from './gray-cluster.ts'
import { type Course, FAULTS, goThrough } from './gray-faults.ts'
import type { GrayTools } from './gray-tools.ts'
import type { WorkloadKind } from './gray-workloads.ts'

export interface GrayRunOptions {
  readonly seed: number
  readonly faults: number
  readonly clusters: number
  readonly workloads: readonly WorkloadKind[]
  /** Names of {@link FAULTS}, each perhaps with a role, as in `syncs-hang:owner`. Undefined for all that this host allows. */
  readonly kinds: readonly string[] | undefined
}

interface Drawn {
  readonly number: number
  readonly workload: WorkloadKind
  readonly name: string
  readonly role: Role
}

type Outcome = Drawn & Course & ReturnType<GrayCluster['takeFigures']> & { readonly verdict?: string; readonly finding?: string }

const LOGS = join(import.meta.dirname, '..', '..', '..', '..', 'build', 'gray')
const SUMMARY_EVERY = 50
const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`
const most = (values: readonly number[]): number => Math.max(0, ...values)
const sum = (values: readonly number[]): number => values.reduce((all, one) => all + one, 0)
export const print = (text: string): void => void process.stderr.write(`${text}\n`)

/** Returns the findings. A cluster that has had one is replaced, and the run goes on. */
export async function runGrayFaults(tools: GrayTools, options: GrayRunOptions): Promise<readonly string[]> {
  const { seed, faults, workloads } = options
  const left = [...draw(tools, options)]
  const outcomes: Outcome[] = []
  const beganMs = performance.now()
  const note = (outcome: Outcome, tookMs: number): void => {
    outcomes.push(outcome)
    const { answers, finding, hasHit, waitMs, wronglyGreenMs } = outcome
    const figures = `${seconds(tookMs)}, ${answers} answers, wait ${seconds(waitMs)}, wrongly green ${seconds(wronglyGreenMs)}, ${outcome.restarts} restarts`
    print(
      `DWCP_SEED=${seed} ${outcomes.length}/${faults} ${title(outcome)}: ${figures}${hasHit === false ? ', not met' : ''}${finding ? `; FAILED, ${finding}` : ''}`,
    )
    if (outcomes.length % SUMMARY_EVERY === 0 || outcomes.length === faults) print(summary(outcomes, seed, performance.now() - beganMs))
  }
  const work = async (workload: WorkloadKind, replicas: number): Promise<void> => {
    const next = (): number => left.findIndex((one) => one.workload === workload)
    while (next() >= 0) {
      await using cluster = new GrayCluster(tools, workload, replicas)
      await cluster.open()
      for (let isSound = true; isSound && next() >= 0;) {
        const [drawn] = left.splice(next(), 1) as [Drawn]
        const course: Course = {}
        const startMs = performance.now()
        const random = new SeededRandom(seed).stream(`fault ${drawn.number}`)
        const failure = await goThrough(cluster, drawn.name, drawn.role, random, course).then(
          () => undefined,
          (error: unknown) => {
            const verdict = error instanceof Finding ? error.verdict : 'error'
            const logs = join(LOGS, `${seed}-${drawn.number}`)
            cluster.saveLogs(logs)
            return { verdict, finding: `${verdict}: ${messageOf(error)} (replicas: ${replicas}, logs: ${logs})` }
          },
        )
        isSound = failure === undefined
        note({ ...drawn, ...course, ...cluster.takeFigures(), ...failure }, performance.now() - startMs)
      }
    }
  }
  // Each third cluster of a kind has a copy on every host, so that no spare one can take the place of a bad one.
  const clusters = Array.from({ length: Math.max(options.clusters, workloads.length) }, (_, at) =>
    work(workloads[at % workloads.length] as WorkloadKind, Math.floor(at / workloads.length) % 3 === 2 ? 2 : 1),
  )
  const errors = (await Promise.allSettled(clusters)).flatMap((one) => (one.status === 'rejected' ? [`a new cluster: ${one.reason}`] : []))
  if (outcomes.length < faults) print(summary(outcomes, seed, performance.now() - beganMs))
  return [...outcomes.filter(({ finding }) => finding).map((one) => `${title(one)}: ${one.finding}`), ...errors]
}

/** Each workload goes through all kinds of fault in a drawn order, before any kind comes again. */
function* draw(tools: GrayTools, { faults, kinds, seed, workloads }: GrayRunOptions): Generator<Drawn> {
  const possible = Object.keys(FAULTS).filter((name) => tools.canMount || !FAULTS[name]?.needsMount)
  if (!tools.canMount) print('Power cuts are left out, because they need root and loop devices.')
  const random = new SeededRandom(seed)
  const decks = workloads.map((): string[] => [])
  for (let at = 0; at < faults; at++) {
    const deck = decks[at % decks.length] ?? []
    if (deck.length === 0) deck.push(...(kinds ?? possible))
    const [name = '', given] = String(deck.splice(random.below(deck.length), 1)).split(':')
    const role = random.pick(FAULTS[name]?.roles.filter((one) => one === (given ?? one)) ?? [])
    if (role === undefined || !possible.includes(name))
      throw new Error(`there is no such fault as ${name} of ${given ?? 'any host'}; there are ${possible.join(', ')}`)
    yield { number: at + 1, workload: workloads[at % workloads.length] as WorkloadKind, name, role }
  }
}

function title({ name, number, role, target, workload }: Outcome): string {
  return `#${number} ${workload} ${name}:${role} on ${target}`
}

function summary(outcomes: readonly Outcome[], seed: number, tookMs: number): string {
  const row = (label: string, some: readonly Outcome[]): string =>
    [
      label.padEnd(22),
      ...[
        some.length,
        some.filter(({ hasHit }) => hasHit === false).length,
        some.filter(({ finding }) => finding).length,
        sum(some.map(({ answers }) => answers)),
        some.filter(({ verdict }) => verdict === 'lost').length,
        some.filter(({ verdict }) => verdict === 'wrongly green').length,
        seconds(most(some.map(({ wronglyGreenMs }) => wronglyGreenMs))),
        seconds(most(some.map(({ waitMs }) => waitMs))),
        sum(some.map(({ restarts }) => restarts)),
      ].map((cell) => `${cell}`.padStart(14)),
    ].join('')
  const labelOf = ({ name, workload }: Outcome): string => `${workload} ${name}`
  const heads = ['faults', 'not met', 'failed', 'answers', 'lost', 'wrongly green', 'at most for', 'longest wait', 'restarts']
  const hangs = outcomes.filter(({ name, target }) => name.endsWith('-hang') && target?.includes('owner'))
  const waits = hangs.map(({ waitMs }) => waitMs).toSorted((one, other) => one - other)
  return [
    `DWCP_SEED=${seed}: ${outcomes.length} faults in ${seconds(tookMs)}`,
    `${''.padEnd(22)}${heads.map((head) => head.padStart(14)).join('')}`,
    ...[...new Set(outcomes.map(labelOf))].toSorted().map((label) =>
      row(
        label,
        outcomes.filter((one) => labelOf(one) === label),
      ),
    ),
    row('all', outcomes),
    ...(waits.length === 0
      ? []
      : [
          `The wait after the owner's disk hung, ${waits.length} times: median ${seconds(waits[waits.length >> 1] ?? 0)}, longest ${seconds(most(waits))}`,
        ]),
  ].join('\n')
}
