import { cp } from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { quantileOf } from '../../harness/statistics.js'
import type { Case, Contender, Measurement, Metric } from '../../harness/suite.js'
import { goProgram } from '../consensus/go-program.js'
import { admit, makeIdentities } from '../crowd/identities.js'
import { Stage } from '../programs/stage.js'
import { fourthRelease } from './builds.js'
import { measureMemberlist } from './memberlist.js'
import { type FleetHost, memberNames, SEED, THIS_BUILD, type Usage, VOTERS, WholeFleet } from './whole-fleet.js'

export interface FleetSize {
  readonly nodes: number
  readonly nodesInProcess: number
  /** How long the fleet is left alone before a measurement. Idle sessions close within 45 s. */
  readonly settleMs: number
  readonly restMs: number
  /** The time between two joins, and between two admissions. */
  readonly gapMs: number
  readonly besideRelease: boolean
}

const ROLES = ['median node', 'seed', 'leader'] as const
const FIGURES = {
  'processor at rest': 'ms/s',
  'traffic at rest': 'B/s',
  'open files': 'files',
  'processor for a write': 'ms',
  'processor for an admission': 'ms',
  'processor for a join': 'ms',
  'processor for a restart of all': 'ms',
} as const
const TIMES = ['all have started', 'a write reaches all', 'all know each other after a restart'] as const
const METRICS: readonly Metric[] = [
  ...Object.entries(FIGURES).flatMap(([figure, unit]) => ROLES.map((role) => ({ name: `${figure}: ${role}`, unit }))),
  ...TIMES.map((name) => ({ name, unit: 's' })),
].map((metric) => ({ ...metric, better: 'lower', exact: false }))
const NEWCOMERS = ['j1', 'j2', 'j3', 'j4', 'j5']
const WAIT_MS = 900_000
const RESTART_MS = 240_000

export const sizeCase = (name: string, size: FleetSize): Case => ({
  name,
  metrics: METRICS,
  runs: 1,
  warmups: 0,
  async open(context) {
    const memberlist = context.short ? undefined : await goProgram('memberlist', 'github.com/hashicorp/memberlist', 'membership')
    if (!context.short && !memberlist)
      context.note('without memberlist: apt-get install -y golang-go golang-github-hashicorp-memberlist-dev')
    const stage = new Stage()
    const identities = stage.folder
    await makeIdentities(identities, SEED, [...VOTERS, ...memberNames(size.nodes - VOTERS.length - 1)])
    const contender = (title: string, build: string): Contender => ({
      name: title,
      ours: build === THIS_BUILD,
      timeoutMs: 4 * WAIT_MS,
      run: () => measure(size, build, identities, (text) => context.note(`${name}, ${title}: ${text}`)),
    })
    return {
      data: { kind: `${size.nodes} whole nodes with TLS, up to ${size.nodesInProcess} in a process, of which five are voters`, bytes: 0 },
      contenders: [
        contender('dwcp', THIS_BUILD),
        ...(size.besideRelease ? [contender('3.1.0', await fourthRelease())] : []),
        ...(memberlist ? [{ name: 'memberlist', ours: false, timeoutMs: WAIT_MS, run: () => measureMemberlist(memberlist, size) }] : []),
      ],
      [Symbol.asyncDispose]: () => stage[Symbol.asyncDispose](),
    }
  },
})

async function measure(size: FleetSize, build: string, identities: string, note: (text: string) => void): Promise<Measurement> {
  await using stage = new Stage()
  const root = stage.folder
  await cp(identities, root, { recursive: true })
  const figures: Record<string, number> = {}
  const keep = (name: string, value: number): void => {
    figures[name] = value
    process.stderr.write(`  ${name}: ${value.toFixed(2)}\n`)
  }
  const time = async (name: (typeof TIMES)[number], work: () => Promise<unknown>): Promise<void> => {
    const beganMs = performance.now()
    await work()
    keep(name, (performance.now() - beganMs) / 1000)
  }
  const fleet = stage.hold(await WholeFleet.open(root, build))
  const allKnow = (): Promise<void> => fleet.untilNobody('whoDoubts', fleet.size, WAIT_MS)
  await time('all have started', () => grow(fleet, size).then(allKnow))
  const shared = fleet.hosts.slice(1 + VOTERS.length)
  const keepEach = async (figure: keyof typeof FIGURES, ofHost: (host: FleetHost) => number): Promise<void> => {
    const ofNode = (host: FleetHost): number => ofHost(host) / host.nodes.length
    keep(`${figure}: median node`, quantileOf(shared.map(ofNode), 0.5))
    keep(`${figure}: seed`, ofNode(fleet.hostOf(SEED)))
    keep(`${figure}: leader`, ofNode(fleet.hostOf(await fleet.leader())))
  }

  await sleep(size.settleMs)
  await fleet.askAll('watchDeaths')
  const rest = await during(fleet, () => sleep(size.restMs))
  const falseDeaths = (await fleet.askAll<Map<string, string>>('stopWatching')).flatMap((deaths) =>
    [...deaths].map(([dead, witness]) => `${witness} took ${dead} for dead`),
  )
  await keepEach('processor at rest', (host) => rest.growth(host, 'processorMs') / rest.seconds)
  await keepEach('traffic at rest', (host) => rest.growth(host, 'sentBytes') / rest.seconds)
  await keepEach('open files', (host) => rest.after.get(host)?.files ?? Number.NaN)
  if (falseDeaths.length > 0) throw new Error(`${falseDeaths[0]} while the fleet was at rest; false deaths in all: ${falseDeaths.length}`)
  const aboveRest = (busy: Period, host: FleetHost): number =>
    busy.growth(host, 'processorMs') - (busy.seconds / rest.seconds) * rest.growth(host, 'processorMs')
  const writing = await during(fleet, async () => {
    await time('a write reaches all', async () => {
      await fleet.hostOf('n0').process.ask({ method: 'write', argument: { id: 'n0', value: 'written' } })
      await fleet.untilNobody('whoLacks', 'written', WAIT_MS)
    })
    // The sessions that a write opens would be charged to the next figure.
    await sleep(size.settleMs)
  })
  await keepEach('processor for a write', (host) => aboveRest(writing, host))

  const newHost = await fleet.addHost()
  const eachNewcomer = async (figure: keyof typeof FIGURES, step: (id: string) => Promise<void>): Promise<void> => {
    const busy = await during(fleet, async () => {
      for (const id of NEWCOMERS) await step(id).then(() => sleep(size.gapMs))
      await sleep(size.gapMs)
    })
    await keepEach(figure, (host) => aboveRest(busy, host) / NEWCOMERS.length)
  }
  await eachNewcomer('processor for an admission', (id) => admit(root, SEED, id))
  await eachNewcomer('processor for a join', (id) => fleet.start(newHost, [{ id }]))
  // Work that is left for later would be missing in the figure.
  await fleet.untilNobody('whoDoubts', fleet.size, size.gapMs)

  // All nodes share the cores of one host, so a large fleet may need more of them than there are. The figures before still hold then.
  const beganMs = performance.now()
  const restart = fleet.restart(fleet.hosts).then(allKnow)
  if (!(await Promise.race([restart.then(() => true), sleep(RESTART_MS, false, { ref: false })]))) {
    note(`${RESTART_MS / 1000} s after a restart of all, the nodes did not know each other yet`)
    return figures
  }
  keep('all know each other after a restart', (performance.now() - beganMs) / 1000)
  const restarted = await fleet.usage()
  await keepEach('processor for a restart of all', (host) => restarted.get(host)?.processorMs ?? Number.NaN)
  return figures
}

async function grow(fleet: WholeFleet, { nodes, nodesInProcess }: FleetSize): Promise<void> {
  const plans = memberNames(nodes - fleet.size).map((id) => ({ id }))
  const byHost = new Map<FleetHost, typeof plans>()
  for (let left = Math.ceil(plans.length / nodesInProcess); left > 0; left--)
    byHost.set(await fleet.addHost(), plans.splice(0, Math.ceil(plans.length / left)))
  await fleet.grow(byHost)
}

interface Period {
  readonly seconds: number
  readonly after: ReadonlyMap<FleetHost, Usage>
  growth(host: FleetHost, figure: keyof Usage): number
}

async function during(fleet: WholeFleet, work: () => Promise<unknown>): Promise<Period> {
  const before = await fleet.usage()
  const beganMs = performance.now()
  await work()
  const after = await fleet.usage()
  return {
    seconds: (performance.now() - beganMs) / 1000,
    after,
    growth: (host, figure) => (after.get(host)?.[figure] ?? Number.NaN) - (before.get(host)?.[figure] ?? Number.NaN),
  }
}
