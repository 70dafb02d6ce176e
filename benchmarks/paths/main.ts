// Records what TCP reached on emulated paths, second by second, for `@dwcp/pba` to learn from.
import { appendFile, mkdir, writeFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { startPeer } from '../harness/process.js'
import { type IperfInterval, iperf } from '../suites/wan/contenders.js'
import { openWanLab, type WanLab } from '../wanlab/lab.js'
import type { TrafficLoad } from './cross-traffic.js'
import { type PathKind, type Scenario, scenarioOf } from './scenario.js'

const HELP = `pnpm --filter benchmarks paths --out DIR [options]

Makes paths with real TCP at both ends (rates that step and wander, loss, other traffic, caps on each flow, cubic and BBR) and writes what one
connection reached on each: wan.csv, or dc_lab_1s.csv and dc_lab_100ms.csv, to be learned from by pnpm --filter @dwcp/pba train.

  --kind K      wan or datacenter [wan]
  --paths N     [48]
  --at-once N   paths that are recorded side by side [6]
  --seconds N   of each [150]
  --seed N      of the first path; the next one has the next [1]`

const DATACENTER_FILES = [
  { file: 'dc_lab_1s.csv', merged: 10 },
  { file: 'dc_lab_100ms.csv', merged: 1 },
] as const
const TITLE = 'trace,time_s,mbps,rtt_ms,retx,cwnd_kb\n'
/** If packets are later than this on average, the host was too busy and the recording is discarded. */
const LATE_US = 1000
const TRAFFIC = new URL('./cross-traffic.js', import.meta.url)

const { values } = parseArgs({
  args: process.argv.slice(2).filter((word) => word !== '--'),
  options: {
    out: { type: 'string' },
    kind: { type: 'string', default: 'wan' },
    paths: { type: 'string', default: '48' },
    'at-once': { type: 'string', default: '6' },
    seconds: { type: 'string', default: '150' },
    seed: { type: 'string', default: '1' },
    help: { type: 'boolean', default: false },
  },
})
const { kind, out } = values
if (values.help || out === undefined || (kind !== 'wan' && kind !== 'datacenter')) {
  console.log(HELP)
  process.exitCode = values.help ? 0 : 2
} else await recordAll(kind, resolve(process.env['INIT_CWD'] ?? process.cwd(), out))

async function recordAll(of: PathKind, folder: string): Promise<void> {
  const steps = of === 'wan' ? [{ file: 'wan.csv', merged: 1 }] : DATACENTER_FILES
  await mkdir(folder, { recursive: true })
  for (const { file } of steps) await writeFile(join(folder, file), TITLE)
  const seconds = Number(values.seconds)
  const first = Number(values.seed)
  const seeds = Array.from({ length: Number(values.paths) }, (_, at) => first + at)
  const all = seeds.length
  const work = async (slot: number): Promise<void> => {
    for (let seed = seeds.shift(); seed !== undefined; seed = seeds.shift()) {
      const scenario = scenarioOf(of, seed, seconds)
      const intervals = await record(scenario, of === 'wan' ? 1 : 0.1, slot)
      if (intervals === undefined) console.error(`${scenario.name}: left out, the host was too busy`)
      else for (const { file, merged } of steps) await appendFile(join(folder, file), lines(scenario.name, intervals, merged))
      console.error(`${all - seeds.length} of ${all} paths begun`)
    }
  }
  await Promise.all(Array.from({ length: Number(values['at-once']) }, (_, slot) => work(slot)))
}

async function record(scenario: Scenario, stepSeconds: number, slot: number): Promise<readonly IperfInterval[] | undefined> {
  const { congestionControl, link, rates, streams, windowBytes } = scenario
  const network = `10.${80 + slot}`
  await using lab = await openWanLab({ ...link, congestionControl, network, seed: scenario.seed })
  await using sink = startPeer(TRAFFIC, (command) => lab.command('b', command))
  await using source = startPeer(TRAFFIC, (command) => lab.command('a', command))
  const port = await sink.ask<number>({ method: 'sink' })
  const load: TrafficLoad = { host: lab.address('b'), port, seed: scenario.seed, traffic: scenario.crossTraffic }
  await source.ask({ method: 'load', argument: load })
  const window = windowBytes === undefined ? [] : ['-w', String(windowBytes)]
  const options = ['-C', congestionControl, '-P', String(streams), '-t', String(rates.length), '-i', String(stepSeconds), ...window]
  const changing = new AbortController()
  const changes = change(lab, scenario, changing.signal)
  const { intervals } = await iperf(lab, options)
  changing.abort()
  await changes
  return (await lab.stats()).ab.lateUsMean > LATE_US ? undefined : intervals
}

async function change(lab: WanLab, { link, rates }: Scenario, signal: AbortSignal): Promise<void> {
  let now = 1
  for (const rate of rates) {
    if (signal.aborted) return
    if (rate !== now) await lab.set({ rateBitsPerSecond: link.rateBitsPerSecond * rate })
    now = rate
    await sleep(1000)
  }
}

/** @param merged - How many intervals make one line. */
function lines(name: string, intervals: readonly IperfInterval[], merged: number): string {
  const texts: string[] = []
  for (let at = 0; at + merged <= intervals.length; at += merged) {
    const part = intervals.slice(at, at + merged)
    const sum = (pick: (interval: IperfInterval) => number): number => part.reduce((all, interval) => all + pick(interval), 0)
    const mean = (pick: (stream: IperfInterval['streams'][number]) => number): number =>
      sum(({ streams }) => streams.reduce((all, stream) => all + pick(stream), 0)) / merged
    const megabits = (sum((interval) => interval.sum.bytes) * 8) / 1e6 / sum((interval) => interval.sum.seconds)
    const rttMs = mean(({ rtt }) => rtt) / 1000 / (part[0]?.streams.length ?? 1)
    const resent = sum((interval) => interval.sum.retransmits)
    const second = part[0]?.sum.start ?? 0
    texts.push(
      `${name},${second.toFixed(2)},${megabits.toFixed(3)},${rttMs.toFixed(3)},${resent},${(mean(({ snd_cwnd }) => snd_cwnd) / 1000).toFixed(1)}\n`,
    )
  }
  return texts.join('')
}
