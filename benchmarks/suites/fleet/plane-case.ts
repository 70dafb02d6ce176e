import { setTimeout as sleep } from 'node:timers/promises'
import type { SpecList } from '@dwcp/control'
import type { DwcpNode } from '@dwcp/core'
import type { Grant } from '@dwcp/interface'
import { buildProgram } from '@dwcp/program'
import { quantileOf } from '../../harness/statistics.js'
import type { Case, Measurement, Metric } from '../../harness/suite.js'
import { makeIdentities } from '../crowd/identities.js'
import { Stage } from '../programs/stage.js'
import { type FleetHost, memberNames, SEED, THIS_BUILD, type Usage, VOTERS, WholeFleet } from './whole-fleet.js'

export interface PlaneSize {
  /** They include the seed, the voters, and the member through which the classes are called. */
  readonly nodes: number
  readonly classes: number
  /** How many classes each revision of the spec adds. */
  readonly classesAtOnce: number
  /** What each class demands, and how fast each node checks its copies, if those are not the defaults. */
  readonly dense?: { readonly demand: { readonly cpu: number }; readonly verifyBytesPerSecond: number }
  readonly nodesInProcess: number
  /** How long the fleet is left alone before it is measured at rest, and how long it is measured. */
  readonly restMs: number
  readonly splitMs: number
  /** How long a step may make no progress, and a call may go unanswered. */
  readonly patienceMs: number
}

const COSTS = { processorMs: ['processor', 'ms/s'], sentBytes: ['traffic', 'B/s'] } as const
const TIMES = [
  'all are members',
  'all classes run',
  'all classes answer',
  'the release is rolled out',
  'after the kill: the classes of killed nodes answer',
  'after the kill: all classes answer',
  'after the kill: all have their replicas',
  'after the split: all classes answer',
  'after the split: all have their replicas',
] as const
const MOST_GAINED = 'after the kill: most copies that one node has gained'
const NEW_OWNERS = 'before the kill: changes of owner'
const METRICS: readonly Metric[] = [
  ...TIMES.map((name) => ({ name, unit: 's' })),
  ...Object.values(COSTS).flatMap(([cost, unit]) => ['leader', 'learner'].map((role) => ({ name: `${cost} at rest: ${role}`, unit }))),
  { name: NEW_OWNERS, unit: 'changes' },
  { name: MOST_GAINED, unit: 'copies' },
].map((metric) => ({ ...metric, better: 'lower', exact: false }))
const CALLER = 'caller'
const SPEC = 'counter'
const WORKER = { role: 'worker' }
/** Nearly each call wakes a class, of which every node hears. */
const CALL_GAP_MS = 2000
const SLEEP_AFTER_MS = 3000
const LOOK_MS = 1000
const REPORT_MS = 15_000

export const planeCase = (name: string, size: PlaneSize): Case => ({
  name,
  metrics: METRICS,
  runs: 1,
  warmups: 0,
  open: async () => ({
    data: {
      kind: `${size.nodes} whole nodes with TLS, of which all but the seed are members, and ${size.classes} durable classes`,
      bytes: 0,
    },
    contenders: [{ name: 'dwcp', ours: true, timeoutMs: 40 * size.patienceMs, run: () => measure(size) }],
    [Symbol.asyncDispose]: async () => undefined,
  }),
})

async function measure(size: PlaneSize): Promise<Measurement> {
  await using stage = new Stage()
  const root = stage.folder
  const workers = memberNames(size.nodes - VOTERS.length - 2)
  await makeIdentities(root, SEED, [...VOTERS, CALLER, ...workers])
  const run = new PlaneRun(stage.hold(await WholeFleet.open(root, THIS_BUILD)), size)
  await run.grow(workers)
  await run.declare()
  await run.rest()
  await run.release()
  await run.kill()
  await run.split()
  return run.figures
}

/** The steps of one run. From the release on, the classes are called all the time, and any wrong answer fails the run. */
class PlaneRun {
  readonly figures: Record<string, number> = {}
  readonly #fleet: WholeFleet
  readonly #size: PlaneSize
  /** The processes of the workers. Each is a zone, so that no class has both of its copies in one. The first is killed. */
  readonly #racks: FleetHost[] = []

  constructor(fleet: WholeFleet, size: PlaneSize) {
    this.#fleet = fleet
    this.#size = size
  }

  async grow(workers: readonly string[]): Promise<void> {
    const { dense, nodes, nodesInProcess } = this.#size
    const fleet = this.#fleet
    const beganMs = performance.now()
    const group = { members: [] }
    await fleet.start(await fleet.addHost(), [{ id: CALLER, group }])
    const options = { group, wasm: { sleepAfterMs: SLEEP_AFTER_MS }, ...(dense && { verifyBytesPerSecond: dense.verifyBytesPerSecond }) }
    const left = [...workers]
    // With the leader of the group, the first rack is a tenth of the fleet.
    const racks = [left.splice(0, Math.max(1, Math.round(nodes / 10) - 1))]
    for (let count = Math.max(2, Math.ceil(left.length / nodesInProcess)); count > 0; count--)
      racks.push(left.splice(0, Math.ceil(left.length / count)))
    for (const [at, ids] of racks.entries()) {
      const host = await fleet.addHost()
      this.#racks.push(host)
      const plans = ids.map((id) => ({ id, labels: { ...WORKER, zone: `rack-${at}` }, ...options }))
      await fleet.grow(new Map([[host, plans]]))
    }
    await fleet.untilNobody('whoDoubts', fleet.size, this.#size.patienceMs)
    const learners = [CALLER, ...workers]
    await this.#until('all are members', () => this.#askLeader('addLearners', (id) => ({ id, learners })))
    await this.#until('all members have caught up', async () => {
      const { newcomers } = await this.#askLeader<ReturnType<DwcpNode['group']['status']>>('groupStatus', (id) => id)
      return newcomers.length === 0 ? undefined : `${newcomers.length} have not, such as ${newcomers[0]}`
    })
    this.#keepTime('all are members', beganMs)
  }

  async declare(): Promise<void> {
    const { classes, classesAtOnce, patienceMs, splitMs } = this.#size
    const program = await buildProgram(new URL('../idle/counter.js', import.meta.url))
    const beganMs = performance.now()
    for (let count = 0; count < classes;) {
      count = Math.min(classes, count + classesAtOnce)
      await this.#apply(program, count)
    }
    this.#keepTime('all classes run', beganMs)
    const names = Array.from({ length: classes }, (_, at) => `${SPEC}-${at}`)
    await this.#askCaller('openCounters', { id: CALLER, names, timeoutMs: patienceMs + splitMs })
    const calledMs = performance.now()
    await this.#askCaller('sweep', {})
    this.#keepTime('all classes answer', calledMs)
  }

  async rest(): Promise<void> {
    const { restMs } = this.#size
    await sleep(restMs)
    const before = await this.#fleet.usage()
    const beganMs = performance.now()
    await sleep(restMs)
    const after = await this.#fleet.usage()
    const seconds = (performance.now() - beganMs) / 1000
    const leader = this.#fleet.hostOf(await this.#fleet.leader())
    for (const figure of ['processorMs', 'sentBytes'] as const) {
      const of = (usage: ReadonlyMap<FleetHost, Usage>, host: FleetHost): number => usage.get(host)?.[figure] ?? Number.NaN
      const ofNode = (host: FleetHost): number => (of(after, host) - of(before, host)) / seconds / host.nodes.length
      this.#keep(`${COSTS[figure][0]} at rest: leader`, ofNode(leader))
      this.#keep(`${COSTS[figure][0]} at rest: learner`, quantileOf(this.#racks.map(ofNode), 0.5))
    }
  }

  async release(): Promise<void> {
    await this.#askCaller('load', CALL_GAP_MS)
    const program = await buildProgram(new URL('next-counter.js', import.meta.url))
    const beganMs = performance.now()
    await this.#apply(program, this.#size.classes)
    this.#keepTime('the release is rolled out', beganMs)
    // No node has failed so far, so each is a needless failover, or a move of the loop.
    this.#keep(
      NEW_OWNERS,
      (await this.#grants()).reduce((sum, { epoch }) => sum + epoch - 1, 0),
    )
    await this.#askCaller('sweep', { isReleased: true })
  }

  async kill(): Promise<void> {
    const fleet = this.#fleet
    const victims = [...this.#racks.splice(0, 1), fleet.hostOf(await fleet.leader())]
    const killed = new Set(victims.flatMap(({ nodes }) => nodes.map(({ id }) => id)))
    // A replica that has replaced a slow one may be in its owner's zone for some seconds.
    await this.#until('each class has a copy that survives', async () => {
      const doomed = (await this.#grants()).find(({ keepers = [] }) => keepers.every((id) => killed.has(id)))
      return doomed && `${doomed.workload} has all its copies in one zone: ${doomed.keepers?.join(', ')}`
    })
    const before = await this.#grants()
    const names = before.flatMap(({ keepers = [], workload }) => (keepers.some((id) => killed.has(id)) ? [workload] : []))
    report(`killing ${killed.size} nodes, which have copies of ${names.length} classes`)
    const beganMs = performance.now()
    await Promise.all(victims.map(({ process }) => process[Symbol.asyncDispose]()))
    for (const victim of victims) fleet.hosts.splice(fleet.hosts.indexOf(victim), 1)
    await this.#askCaller('sweep', { names })
    this.#keepTime('after the kill: the classes of killed nodes answer', beganMs)
    await this.#askCaller('sweep', {})
    this.#keepTime('after the kill: all classes answer', beganMs)
    await this.#untilRunning(killed)
    this.#keepTime('after the kill: all have their replicas', beganMs)
    const copiesOn = (grants: readonly Grant[], id: string): number => grants.filter(({ keepers }) => keepers?.includes(id)).length
    const after = await this.#grants()
    const survivors = this.#racks.flatMap(({ nodes }) => nodes)
    this.#keep(MOST_GAINED, Math.max(...survivors.map(({ id }) => copiesOn(after, id) - copiesOn(before, id))))
  }

  /** Cuts a voter and a third of the racks off. The caller reaches both sides, so two owners of one class would both be heard. */
  async split(): Promise<void> {
    const fleet = this.#fleet
    const leader = await fleet.leader()
    const voter = fleet.hosts.filter(({ nodes }) => nodes.some(({ id }) => id !== leader && VOTERS.includes(id))).slice(0, 1)
    const minority = [...voter, ...this.#racks.slice(0, Math.ceil(this.#racks.length / 3))]
    const others = fleet.hosts.filter((host) => !minority.includes(host) && host !== fleet.hostOf(CALLER))
    const addresses = `{ ${others.map(({ place }) => place.address).join(', ')} }`
    const chain = (hook: string, match: string): string =>
      `add chain ip split ${hook} { type filter hook ${hook} priority 0; }; add rule ip split ${hook} ip ${match} ${addresses} drop`
    report(`cutting ${minority.flatMap(({ nodes }) => nodes).length} nodes off for ${this.#size.splitMs / 1000} s`)
    await Promise.all(
      minority.map(({ place }) => place.run(`nft 'add table ip split; ${chain('input', 'saddr')}; ${chain('output', 'daddr')}'`)),
    )
    await sleep(this.#size.splitMs)
    await Promise.all(minority.map(({ place }) => place.run('nft delete table ip split')))
    const beganMs = performance.now()
    await this.#askCaller('sweep', { isReleased: true })
    this.#keepTime('after the split: all classes answer', beganMs)
    await this.#untilRunning()
    this.#keepTime('after the split: all have their replicas', beganMs)
    await this.#askCaller('sweep', {})
    report(`${await this.#askCaller<number>('stopLoad')} calls were answered, and none was lost or doubled`)
  }

  /** Gives the spec, and waits until all of its classes run. */
  async #apply(program: Uint8Array, count: number): Promise<void> {
    const { dense } = this.#size
    const specs = [
      { kind: 'workload', name: SPEC, count, program, nodeLabels: WORKER, upgradePause: '0s', ...(dense && { demand: dense.demand }) },
    ]
    await this.#askCaller('apply', { id: CALLER, specs })
    await this.#untilRunning()
  }

  #untilRunning(killed: ReadonlySet<string> = new Set()): Promise<void> {
    return this.#until('all classes run as declared', async () => {
      const { leader = 'nobody', specs } = await this.#askCaller<SpecList>('specs', CALLER)
      const [spec] = specs
      if (spec?.state === 'halted' || spec?.state === 'failed') throw new Error(`the spec has ${spec.state}: ${spec.why}`)
      if (spec?.state !== 'running')
        return `${spec?.running} do, and ${spec?.inState} are ${spec?.state}: ${spec?.why} (${leader} leads the loop)`
      const short = (await this.#grants()).filter(({ keepers = [] }) => keepers.filter((id) => !killed.has(id)).length < 2)
      return short.length === 0 ? undefined : `${short.length} lack a replica, such as ${short[0]?.workload}`
    })
  }

  /** Waits until `whyNot` gives no reason. @throws if no new reason has come for `patienceMs` */
  async #until(goal: string, whyNot: () => Promise<string | undefined>): Promise<void> {
    const seen = new Set<string>()
    let progressMs = performance.now()
    let reportedMs = progressMs
    // A group without a leader refuses the question for a moment.
    const look = (): Promise<string | undefined> =>
      whyNot().catch((error: unknown) => (error instanceof Error && 'code' in error && error.code ? error.message : Promise.reject(error)))
    for (let why = await look(); why !== undefined; why = await look()) {
      const nowMs = performance.now()
      if (seen.size < seen.add(why).size) progressMs = nowMs
      if (nowMs - progressMs > this.#size.patienceMs) throw new Error(`no progress while waiting until ${goal}: ${why}`)
      if (nowMs - reportedMs >= REPORT_MS) {
        report(`waiting until ${goal}: ${why}`)
        reportedMs = nowMs
      }
      await sleep(Math.max(LOOK_MS / 4, (LOOK_MS * this.#size.classes) / 200))
    }
  }

  #grants(): Promise<readonly Grant[]> {
    return this.#askCaller('grants', CALLER)
  }

  #askCaller<Answer>(method: string, argument?: unknown): Promise<Answer> {
    return this.#fleet.hostOf(CALLER).process.ask({ method, argument })
  }

  async #askLeader<Answer>(method: string, argumentFor: (leader: string) => unknown): Promise<Answer> {
    const id = await this.#fleet.leader()
    return this.#fleet.hostOf(id).process.ask({ method, argument: argumentFor(id) })
  }

  #keepTime(name: (typeof TIMES)[number], beganMs: number): void {
    this.#keep(name, (performance.now() - beganMs) / 1000)
  }

  #keep(name: string, value: number): void {
    this.figures[name] = value
    report(`${name}: ${value.toFixed(2)}`)
  }
}

const report = (text: string): void => void process.stderr.write(`  ${text}\n`)
