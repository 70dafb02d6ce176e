import { randomInt } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { quantileOf } from '../harness/statistics.js'
import type { Case, Measurement, Metric, Suite } from '../harness/suite.js'
import { labObstacle } from '../wanlab/host.js'
import { Sites } from './soak/sites.js'

const DURATION_MS = 120_000
/** These nodes are never killed, so that a leak in them has the whole run to grow. */
const SPARED = ['a1', 'b1']
/** This is longer than a keeper waits before it takes over. */
const CUT_MS = 6000
const SWITCHES = [
  ['set', 'enableV3Transport=false', 'enableV3Compression=false'],
  ['kill'],
  ['restore'],
  ['unset', 'enableV3Transport', 'enableV3Compression'],
  ['set', 'v3RolloutPercentage=50'],
  ['unset', 'v3RolloutPercentage'],
]
const MIB = 2 ** 20

const metric = (name: string, unit: string, better: Metric['better'] = 'lower'): Metric => ({ name, unit, better, exact: false })
const METRICS = [
  metric('duration', 's', 'higher'),
  ...['kills', 'cuts', 'switches of flags', 'migrations', 'answers checked'].map((name) => metric(name, 'times', 'higher')),
  metric('lost answers', 'times'),
  ...['kill', 'cut'].flatMap((fault) => ['median', 'longest'].map((which) => metric(`time to heal after a ${fault}, ${which}`, 's'))),
  ...['larger', 'smaller'].map((site) => metric(`time without answers on the ${site} site`, '%')),
  ...['all nodes', 'the two nodes that are never killed'].map((nodes) => metric(`growth of memory of ${nodes}`, 'MiB')),
]

export const suite: Suite = {
  name: 'soak',
  purpose: 'Nine nodes on two sites run declared workloads under load, while nodes are killed, the link is cut and flags are switched.',
  tools: [],
  async cases(context) {
    const obstacle = await labObstacle()
    if (obstacle !== undefined) context.note(`There is no WAN lab, so nothing runs: ${obstacle.message}`)
    return obstacle === undefined ? [soakCase] : []
  },
}

const soakCase: Case = {
  name: 'kills, cuts and flags',
  metrics: METRICS,
  async open(context) {
    const { durationMs, short } = context
    const wantedMs = durationMs ?? (short ? 0 : DURATION_MS)
    context.note('One answered write that is lost or doubled, or one request without an answer for 60 s, ends the run and fails the suite.')
    context.note(
      'Healed means that each workload has all its copies and has answered both sites. That is timed from a kill, and from the end of a cut.',
    )
    context.note(
      `A caller is without answers during each wait of more than a second. One fault follows another, and a cut lasts ${CUT_MS / 1000} s.`,
    )
    context.note(
      'Memory is resident memory, from the end of the first round to the end. It includes the workloads that a node has taken over.',
    )
    const sites = await Sites.open(context.short)
    return {
      data: { kind: sites.setting, bytes: 0 },
      contenders: [
        { name: 'dwcp', ours: true, slow: true, timeoutMs: Math.min(2 ** 31 - 1, wantedMs + 600_000), run: () => soak(sites, wantedMs) },
      ],
      [Symbol.asyncDispose]: () => sites[Symbol.asyncDispose](),
    }
  },
}

/** A round has a kill and a cut, each after a switch of flags and a migration. The first round is always finished. */
async function soak(sites: Sites, durationMs: number): Promise<Measurement> {
  const startMs = Date.now()
  const healed = { kill: new Array<number>(), cut: new Array<number>() }
  const memory = (nodes: readonly string[]): number => nodes.reduce((sum, node) => sum + sites.residentBytes(node), 0) / MIB
  let early = { all: 0, spared: 0 }
  let turn = 0
  let migrations = 0
  for (; turn < 2 || Date.now() - startMs < durationMs; turn++) {
    const words = SWITCHES[turn % SWITCHES.length] ?? []
    // The command fails while a node is silent, and an order may be repeated.
    await sites.until('all nodes obey the flags', () => sites.dwcp(pick(sites.nodes), 'flags', ...words).then(Boolean, complain))
    const { id: workload, owner = 'a1' } = pick(await sites.safeWorkloads())
    if (await sites.call(owner, 'fleet-migrate', { workload, to: 'auto' }).then(Boolean, complain)) migrations++
    await sites.untilHealed(Date.now())
    const fault = turn % 2 === 0 ? 'kill' : 'cut'
    const { seconds, what } = await (fault === 'kill' ? killOne(sites) : cutLink(sites))
    healed[fault].push(seconds)
    await sites.untilWhole()
    await sites.untilHealed(Date.now())
    if (turn === 1) early = { all: memory(sites.nodes), spared: memory(SPARED) }
    console.error(`${Math.round((Date.now() - startMs) / 1000)} s: flags ${words.join(' ')}; ${what}; healed in ${seconds.toFixed(1)} s`)
  }
  await sites.dwcp('a1', 'audit', 'verify')
  const reports = await sites.reports()
  const values = [
    (Date.now() - startMs) / 1000,
    healed.kill.length,
    healed.cut.length,
    turn,
    migrations,
    reports.reduce((sum, { answers }) => sum + answers, 0),
    reports.flatMap(({ faults }) => faults).length,
    ...[healed.kill, healed.cut].flatMap((times) => [quantileOf(times, 0.5), Math.max(...times)]),
    ...reports.map(({ callerMs, stalledMs }) => (100 * stalledMs) / callerMs),
    memory(sites.nodes) - early.all,
    memory(SPARED) - early.spared,
  ]
  return Object.fromEntries(METRICS.map(({ name }, at) => [name, values[at] ?? Number.NaN]))
}

interface Healing {
  readonly what: string
  readonly seconds: number
}

/** The victim owns a workload if any node that may be killed does. It stays dead until the others have healed. */
async function killOne(sites: Sites): Promise<Healing> {
  const mortal = sites.nodes.filter((node) => !SPARED.includes(node))
  const owners = (await sites.safeWorkloads()).flatMap(({ owner = '' }) => (mortal.includes(owner) ? [owner] : []))
  const victim = pick(owners.length > 0 ? owners : mortal)
  await sites.kill(victim)
  const seconds = await timeToHeal(sites)
  await sites.start(victim)
  return { what: `${victim} killed`, seconds }
}

async function cutLink(sites: Sites): Promise<Healing> {
  await sites.lab.set({ lossRatio: 0.999999 })
  await sleep(CUT_MS)
  await sites.lab.set({ lossRatio: 0 })
  return { what: 'link cut', seconds: await timeToHeal(sites) }
}

async function timeToHeal(sites: Sites): Promise<number> {
  const sinceMs = Date.now()
  await sites.untilHealed(sinceMs)
  return (Date.now() - sinceMs) / 1000
}

function complain(error: unknown): false {
  console.error(String(error))
  return false
}

function pick<T>(choices: readonly T[]): T {
  const chosen = choices[randomInt(Math.max(1, choices.length))]
  if (chosen === undefined) throw new RangeError('there is nothing to choose from')
  return chosen
}
