import { isOfCase } from './rows.js'
import type { CaseRun, SuiteResult } from './run-suite.js'

/** A figure that people ask for first, beside the strongest program or baseline that does the same. */
interface Headline {
  readonly what: string
  readonly suite: string
  readonly case: string
  readonly metric: string
  /** Only these contenders do the same. By default all do. */
  readonly like?: RegExp
}

const MOVE = { suite: 'migration', case: 'there and back' } as const
const WAIT = { suite: 'migration', case: 'loopback', metric: 'downtime p50' } as const
const MACHINE = { suite: 'machines', case: '512 MiB there and back, 100 Mbit/s and 40 ms' } as const
const serverOf = (name: string, link: string): Pick<Headline, 'suite' | 'case'> => ({
  suite: 'machines',
  case: `${name} to its replica, ${link}`,
})
const SLOW = '100 Mbit/s and 40 ms'
const FAST = '1 Gbit/s and 0.5 ms'
const preparedOf = (name: string): Pick<Headline, 'suite' | 'case'> => ({ suite: 'machines', case: `${name} prepared, 1 Gbit/s` })
const SERVERS = Object.entries({ 'application host': 'The application host', PostgreSQL: 'PostgreSQL' })
const MACHINE_TIME = { suite: 'machines', metric: 'first move: time' } as const
const MACHINE_LOOPBACK = { ...MACHINE_TIME, case: '512 MiB, loopback, default' } as const
const HOST_DEATH = { suite: 'keepers', case: "the host's death, with the keeper 40 ms away" } as const
const PORT = { suite: 'ports', case: 'a client beside the source, 100 Mbit/s and 40 ms' } as const
const MACHINE_BACKUP = { suite: 'backup', case: 'a machine with 4 GiB on its disk, 1 % changed' } as const
const PUTS = { suite: 'programs', case: 'HTTP, 32 clients', metric: 'answers' } as const
const SORTING = { suite: 'programs', case: 'sorting and JSON', metric: 'time' } as const
const OBJECTS = { suite: 'programs', case: '100,000 small objects' } as const
const SLEEPING_CART = { suite: 'sleepers', case: 'HTTP to a sleeping cart' } as const
const MANY_CARTS = { suite: 'sleepers', case: '100,000 carts with one replica' } as const
const SILENCE = { suite: 'durable', metric: 'longest silence' } as const
const LOOPBACK = { suite: 'transport', metric: 'goodput' } as const
const LARGE_WRITES = { suite: 'rdma', metric: 'throughput' } as const
const RELEASE = { suite: 'delta', metric: 'bytes' } as const
const LOSSY = { suite: 'wan', case: '500 Mbit/s, 100 ms, 1 % lost', metric: 'goodput' } as const
const UPDATES = { suite: 'state', case: 'updates of 10,000 nodes, 10 per batch' } as const
const HAND_OVER = { suite: 'handover', case: '64 MiB, 20 ms apart' } as const

/** Chooses no contender, for a figure whose contenders do another job. */
const NOBODY = /^$/

/** The headlines of each table, by the name of its place in README.md or docs/performance.md. */
const HEADLINES: Readonly<Record<string, readonly Headline[]>> = {
  readme: [
    { what: `A Debian guest of 2 GiB moves to its replica over ${SLOW}`, ...serverOf('application host', SLOW), metric: 'time' },
    { what: '… bytes sent', ...serverOf('application host', SLOW), metric: 'bytes' },
    { what: "… its client's longest wait", ...serverOf('application host', SLOW), metric: 'longest wait' },
    { what: `… the move over ${FAST}`, ...serverOf('application host', FAST), metric: 'time' },
    { what: '… the same move, if prepared beforehand', ...preparedOf('application host'), metric: 'time' },
    { what: `A guest of 512 MiB without a disk moves over ${SLOW}`, ...MACHINE, metric: 'first move: time' },
    { what: '… the move back', ...MACHINE, metric: 'way back: time' },
    { what: '… the first move over loopback', ...MACHINE_LOOPBACK },
    { what: 'A program of 256 MiB moves: its clients wait for', ...WAIT },
    { what: 'Durable puts to a class over HTTP, by 32 clients', ...PUTS },
    { what: 'A class makes and sorts 50,000 objects, with JSON', ...SORTING },
  ],
  servers: SERVERS.flatMap(([name, title]) => [
    { what: `${title} over ${SLOW}`, ...serverOf(name, SLOW), metric: 'time' },
    { what: '… bytes sent', ...serverOf(name, SLOW), metric: 'bytes' },
    { what: "… the client's longest wait", ...serverOf(name, SLOW), metric: 'longest wait' },
    { what: `${title} over ${FAST}`, ...serverOf(name, FAST), metric: 'time' },
    { what: "… the client's longest wait", ...serverOf(name, FAST), metric: 'longest wait' },
  ]),
  prepared: [...SERVERS, ['four guests of 512 MiB leave a host,', 'Four guests of 512 MiB leave a host']].flatMap(
    ([name = '', title = '']) => [
      { what: `${title}: from the order`, ...preparedOf(name), metric: 'time' },
      { what: "… the client's longest wait", ...preparedOf(name), metric: 'longest wait' },
      { what: '… preparing takes', ...preparedOf(name), metric: 'preparing: time' },
      { what: '… and keeps in memory', ...preparedOf(name), metric: 'preparing: memory' },
    ],
  ),
  machines: [
    { what: '512 MiB over 100 Mbit/s and 40 ms', ...MACHINE, metric: 'first move: time' },
    { what: '… bytes sent', ...MACHINE, metric: 'first move: bytes' },
    { what: "… the client's longest wait", ...MACHINE, metric: 'first move: longest wait' },
    { what: "… a node's peak memory", ...MACHINE, metric: 'memory of a node' },
    { what: '… the way back, 10 s later', ...MACHINE, metric: 'way back: time' },
    { what: '… bytes sent on the way back', ...MACHINE, metric: 'way back: bytes' },
    {
      what: "The same link, with 1 GiB of Debian's files on a disk",
      ...MACHINE_TIME,
      case: "disk with Debian's files, 100 Mbit/s and 40 ms",
    },
    { what: '512 MiB over loopback', ...MACHINE_LOOPBACK },
    { what: '1.5 GiB by TLS over loopback', suite: 'machines', case: '1.5 GiB by TLS over loopback', metric: 'time' },
    { what: 'A disk with 4 GiB over loopback', suite: 'machines', case: 'disk with 4 GiB', metric: 'time' },
    { what: 'A guest that writes 2 Gbit/s moves over 1 Gbit/s', suite: 'machines', case: 'a guest that outruns 1 Gbit/s', metric: 'time' },
  ],
  ports: [
    { what: "The client's longest wait in a move", ...PORT, metric: 'longest wait in the move' },
    { what: 'One connection to the guest', ...PORT, metric: 'one connection to the guest' },
  ],
  bridge: [
    { what: 'One connection to the guest', case: 'TCP and ping', metric: 'one connection to the guest' },
    { what: 'One connection from the guest', case: 'TCP and ping', metric: 'one connection from the guest' },
    { what: 'A ping', case: 'TCP and ping', metric: 'ping' },
    { what: "The client's longest wait in a move", case: 'a move to its replica', metric: 'longest wait in the move' },
  ].map((one) => ({ ...one, suite: 'bridge' })),
  keepers: [
    { what: 'A synced write', suite: 'keepers', case: 'a synced write, with the keeper 40 ms away', metric: 'median write' },
    { what: "From the host's death until the guest begins to boot on a replica", ...HOST_DEATH, metric: 'until the guest begins to boot' },
    { what: '… and until its Redis answers there', ...HOST_DEATH, metric: 'until Redis answers' },
  ],
  migration: [
    { what: 'The first move of 512 MiB', ...MOVE, metric: 'there' },
    { what: '… and back', ...MOVE, metric: 'back' },
    { what: 'A move of 256 MiB: the client waits for', ...WAIT },
  ],
  programs: [
    { what: 'Puts over HTTP, 32 clients', ...PUTS },
    { what: 'Puts over HTTP, one client', ...PUTS, case: 'HTTP, one client' },
    {
      what: 'Memory of a class without libraries',
      suite: 'programs',
      case: 'a workload without libraries',
      metric: 'memory',
      like: NOBODY,
    },
    { what: 'Heap for each of 100,000 small objects', ...OBJECTS, metric: "workload's memory for each" },
    { what: 'An upgrade of 100,000 small objects', ...OBJECTS, metric: 'upgrade' },
    { what: 'Making and sorting 50,000 objects, with JSON', ...SORTING },
    { what: '3 million steps of integer arithmetic', ...SORTING, case: 'arithmetic' },
  ],
  crypto: [
    ...['RS256', 'ES256', 'Ed25519'].flatMap((name) =>
      ['verify', 'sign'].map((metric) => ({ what: `${name}: ${metric}`, suite: 'crypto', case: name, metric })),
    ),
    { what: 'PBKDF2, 100,000 iterations', suite: 'crypto', case: 'PBKDF2', metric: 'derive' },
  ],
  sockets: [
    { what: 'Messages from 100 sockets to one room', case: '100 sockets send', metric: 'messages' },
    { what: 'An event has reached 1,000 sockets after', case: 'an event to 1,000 sockets', metric: 'last arrival' },
    { what: 'Memory for each of 10,000 idle sockets', case: '10,000 idle sockets', metric: 'memory for each' },
  ].map((one) => ({ ...one, suite: 'sockets', case: `${one.case}, plain` })),
  sleepers: [
    { what: 'A call over HTTP to a sleeping cart', ...SLEEPING_CART, metric: 'time of a call' },
    { what: 'Disk for each of 4,000 carts', ...SLEEPING_CART, metric: 'disk for a cart' },
    { what: '100,000 carts, 1,000 in use: memory of the largest node', ...MANY_CARTS, metric: 'memory of the largest node' },
    { what: '… disk for each', ...MANY_CARTS, metric: 'disk for a cart' },
    { what: '… first answer after a failover', ...MANY_CARTS, metric: 'first answer after a take-over' },
    {
      what: 'Memory for each of 1,000 idle workloads',
      suite: 'idle',
      case: '1,000 idle workloads',
      metric: 'memory for each',
      like: NOBODY,
    },
  ],
  durable: [
    { what: 'An answer to one client, with a replica', suite: 'durable', case: 'one client with a replica', metric: 'latency' },
    { what: 'Answers to 64 clients, with a replica', suite: 'durable', case: '64 clients with a replica', metric: 'answers' },
    { what: 'A node with 256 MiB restarts: first answer after', suite: 'durable', case: 'restart', metric: 'first answer' },
    { what: 'The owner is killed: a client waits for', ...SILENCE, case: 'take-over after kill -9' },
    { what: 'The owner is cut off: a client waits for', ...SILENCE, case: 'take-over after a cut link' },
  ],
  backup: [
    {
      what: 'A program of 128 MiB: the second backup adds',
      suite: 'backup',
      case: 'second backup of 128 MiB, 1 % changed',
      metric: 'added',
    },
    {
      what: '… a client waits during a backup',
      suite: 'backup',
      case: 'a client during a backup of 128 MiB',
      metric: 'longest wait',
      like: NOBODY,
    },
    { what: 'A restore of 1 GiB: first answer after', suite: 'backup', case: 'restore of 1 GiB', metric: 'time' },
    { what: 'A machine with 4 GiB on its disk: the second backup adds', ...MACHINE_BACKUP, metric: 'added' },
    { what: '… and takes', ...MACHINE_BACKUP, metric: 'time' },
  ],
  state: [
    {
      what: 'Finding and sending 100 differences in 100,000 items',
      suite: 'state',
      case: 'reconcile 100,000 items that differ in 100',
      metric: 'bytes',
    },
    { what: 'A small update in a batch of ten', ...UPDATES, metric: 'bytes per update' },
    { what: 'Small updates applied, from 10,000 writers', ...UPDATES, metric: 'updates applied' },
    { what: 'Memory for 100,000 entries of 10 fields', suite: 'state', case: '100,000 nodes with 10 fields', metric: 'memory' },
  ],
  anywhere: [
    { what: 'A relayed move over 100 Mbit/s and 40 ms', suite: 'anywhere', case: 'a relayed move, 100 Mbit/s and 40 ms', metric: 'rate' },
    {
      what: "A relay's memory for each of 50 hidden nodes",
      suite: 'crowd',
      case: '50 hidden nodes join two relays',
      metric: "a relay's memory for each hidden node",
    },
  ],
  federation: [
    { what: 'A durable program of 64 MiB is handed over in', ...HAND_OVER, metric: 'whole time' },
    { what: '… a caller that follows it waits for', ...HAND_OVER, metric: 'longest wait of a caller' },
  ],
  tenants: ['floods', 'loops'].map((what) => ({
    what: `A tenant's p99 while another one ${what}`,
    suite: 'tenants',
    case: `beside a tenant that ${what}`,
    metric: 'p99',
    like: /^(beside it|alone)$/,
  })),
  transport: [
    { what: 'Loopback, four streams (the default)', ...LOOPBACK, case: 'loopback, plaintext, amst ×4', like: /×4/ },
    { what: 'Loopback, one stream with TLS', ...LOOPBACK, case: 'loopback, TLS 1.3, amst ×1', like: /×1/ },
    { what: '500 Mbit/s and 100 ms, with 1 % lost', ...LOSSY },
    { what: '… and a kernel without BBR', ...LOSSY, case: `only cubic: ${LOSSY.case}` },
    { what: 'Writes of 1 MiB by libfabric over TCP', ...LARGE_WRITES, case: '1 MiB writes, 16 under way, tcp;ofi_rxm' },
  ],
  consensus: [
    { what: 'Writes, 1 client', suite: 'consensus', case: 'put, 1 client', metric: 'commits' },
    { what: 'Writes, 64 clients', suite: 'consensus', case: 'put, 64 clients', metric: 'commits' },
    { what: 'Linearizable reads, 64 clients', suite: 'consensus', case: 'linearizable get, 64 clients', metric: 'reads' },
    {
      what: 'A new leader, with an election timeout of 100 ms',
      suite: 'consensus',
      case: 'failover, election timeout 100 ms',
      metric: 'median',
    },
    {
      what: 'A member restarts after a bulk load of a million keys',
      suite: 'consensus',
      case: 'restart after a bulk load of a million keys',
      metric: 'restart',
    },
  ],
  pbft: [
    { what: 'Writes, one signature for up to 64', suite: 'pbft', case: 'one signature for 64 commands', metric: 'commits' },
    { what: 'One write at a time', suite: 'pbft', case: 'one command at a time', metric: 'latency p50' },
    { what: 'The primary is killed: next answer after', suite: 'pbft', case: 'the primary is killed', metric: 'next answer' },
    { what: 'The primary freezes: next answer after', suite: 'pbft', case: 'the primary freezes', metric: 'next answer' },
  ],
  delta: [
    ...['typescript', 'git', 'postgresql'].map((name) => ({
      what: `The next release of ${name}`,
      ...RELEASE,
      case: `${name}, dwcp delta balanced`,
    })),
    { what: 'The memory of a guest with Redis, 30 s later', ...RELEASE, case: 'redis guest, 0 to 30 s, dwcp delta balanced' },
  ],
  placement: [
    { what: 'GPUs of a recorded cluster that were allocated', suite: 'placement', case: 'openb default, itp', metric: 'GPUs allocated' },
  ],
}

/** These contenders are no competitors: variants of DWCP, bounds that no program can reach, or a copy slower than our whole move. */
const NO_PEER = /^(v1|v3|last release|stop-and-copy)\b|^no placement/
/** These contenders are no other programs: we have written them, or they are DWCP with other settings. */
const BASELINE = /^(plain socket copy|first backup|not durable|a direct move|Raft of DWCP|(coarse )?FGD)$|our implementation/

/** Returns the cases of a suite that a headline shows, as its rows name them. */
export function headlineCases(suite: string): string[] {
  return Object.values(HEADLINES).flatMap((headlines) => headlines.filter((one) => one.suite === suite).map((one) => one.case))
}

/** Returns the tables of README.md and docs/performance.md, by the name of their place there. */
export function headlineTables(results: readonly SuiteResult[]): ReadonlyMap<string, string> {
  const isMeasured = (headline: Headline): boolean => results.some(({ suite }) => suite === headline.suite)
  const all = Object.entries(HEADLINES).map(([name, headlines]) => [name, headlines.filter(isMeasured)] as const)
  const measured = all.filter(([, headlines]) => headlines.length > 0)
  return new Map(
    measured.map(([name, headlines]) => {
      // README.md leaves out the worst runs, because docs/performance.md states them.
      const table = tableOf(headlines, results, name === 'readme' ? medianAlone : withWorst)
      return [`headlines ${name}`, `${table}\n\n${runsOf(headlines, results)}`]
    }),
  )
}

function tableOf(headlines: readonly Headline[], results: readonly SuiteResult[], textOf: typeof withWorst): string {
  const lines = headlines.map((headline) =>
    lineOf(
      headline,
      results.find(({ suite }) => suite === headline.suite),
      textOf,
    ),
  )
  return ['| | DWCP | compared with | ratio |', '| --- | --- | --- | --- |', ...lines].join('\n')
}

/** Says with which versions, by which command and on what machine the shown cases were measured. Suites that agree share a line. */
export function runsOf(shown: readonly Pick<Headline, 'suite' | 'case'>[], results: readonly SuiteResult[]): string {
  const suitesByOrigin = new Map<string, string[]>()
  for (const result of results) {
    const cases = shown.filter(({ suite }) => suite === result.suite).map((one) => one.case)
    if (cases.length === 0) continue
    const { cpu, cores, node } = result.machine
    const runs = caseRunsOf(result, cases)
    const nodes = [...new Set(runs.map((run) => run?.node ?? node))].toSorted()
    const origin = `${versionsOf(runs)}, ${cpu}, ${cores} cores, Node ${nodes.join(' and ')}`
    suitesByOrigin.set(origin, [...(suitesByOrigin.get(origin) ?? []), result.suite])
  }
  return [...suitesByOrigin].map(([origin, suites]) => `\`pnpm bench ${suites.join(' ')}\`: ${origin}.`).join('\n')
}

function caseRunsOf({ cases = {} }: SuiteResult, shown: readonly string[]): readonly (CaseRun | undefined)[] {
  // The name of one case can begin with that of another, so the longest one that fits is meant.
  const runs = Object.entries(cases).toSorted(([one], [other]) => other.length - one.length)
  return shown.map((row) => runs.find(([name]) => isOfCase(row, name))?.[1])
}

/** Each case of a suite can be measured by itself, so a table can have figures of several versions. */
function versionsOf(runs: readonly (CaseRun | undefined)[]): string {
  const releases = new Set(runs.map((run) => run?.release))
  const known = [...releases].filter((release) => release !== undefined).toSorted()
  const names = [...known.map((release) => `DWCP ${release}`), ...(releases.has(undefined) ? ['an unrecorded version'] : [])]
  return names.join(' and ')
}

function lineOf(headline: Headline, result: SuiteResult | undefined, textOf: typeof withWorst): string {
  const { like, what } = headline
  const rows = result?.rows.filter((row) => row.case === headline.case && row.metric === headline.metric) ?? []
  const [own] = rows
  if (own?.value === undefined) throw new Error(`${what}: there is no such figure in results/`)
  const isLower = own.better === 'lower'
  const ours = textOf(own.value, isLower ? own.max : own.min, own.runs, own.unit)
  const peers = rows.filter(({ peer, peerValue }) => peer && peerValue !== undefined && !NO_PEER.test(peer) && (like?.test(peer) ?? true))
  const [best] = peers.sort((one, other) => ((one.peerValue ?? 0) - (other.peerValue ?? 0)) * (isLower ? 1 : -1))
  if (best?.peer === undefined || best.peerValue === undefined) return `| ${what} | ${ours} | | |`
  const name = BASELINE.test(best.peer) ? `${best.peer} (baseline)` : best.peer
  const ratio = isLower ? best.peerValue / own.value : own.value / best.peerValue
  return `| ${what} | ${ours} | ${name}: ${figure(best.peerValue, own.unit)} | ${ratioText(ratio)} |`
}

export const ratioText = (ratio: number): string => (ratio >= 10 ? String(Math.round(ratio)) : ratio.toPrecision(2))

/** A figure that is the same in all runs, such as a number of bytes, stands alone. */
export function withWorst(median: number, worst: number | undefined, runs: number | undefined, unit: string): string {
  if (runs === 1 && unit !== 'B') return `${figure(median, unit)} (one run)`
  if (worst === undefined || worst === median) return figure(median, unit)
  return `${figure(median, unit)} (worst of ${runs}: ${short(worst)})`
}

const medianAlone: typeof withWorst = (median, _worst, _runs, unit) => figure(median, unit)

const figure = (value: number, unit: string): string =>
  `${short(value)}${unit.startsWith('1/') ? ` a ${unit === '1/s' ? 'second' : unit.slice(2)}` : ` ${unit}`}`

const short = (value: number): string =>
  (value >= 100 ? Math.round(value) : Number(value.toPrecision(value >= 10 ? 3 : 2))).toLocaleString('en-US')
