import { generateKeyPairSync } from 'node:crypto'
import { type Peer, startPeer } from '../../harness/process.js'
import type { Case, Measurement, Metric, OpenCase, SuiteContext } from '../../harness/suite.js'
import type { Cluster } from '../consensus/cluster.js'
import { dwcpCluster } from '../consensus/clusters.js'
import { cpuSecondsOf } from '../consensus/cpu-time.js'
import type { MemberSettings } from '../consensus/member-process.js'
import type { Load, LoadResult } from './client-process.js'

/** A group of processes, and what one run does with it. */
interface Entrant {
  readonly protocol: 'raft' | 'pbft'
  readonly options?: MemberSettings['group']
  run(cluster: Cluster, clients: Peer): Promise<Measurement>
}

/** The smallest groups that bear one fault. */
const MEMBERS = { raft: 3, pbft: 4 } as const
/** This is the default. */
const ELECTION_TIMEOUT_MS = 1000
const SECONDS = { full: 3, short: 0.2 } as const
/** Each of four members then has enough commands to fill two signatures of 64. */
const CLIENTS = 512

const milliseconds = (name: string): Metric => ({ name, unit: 'ms', better: 'lower', exact: false })
export const LATENCIES: readonly Metric[] = [milliseconds('latency p50'), milliseconds('latency p99')]
const LOAD_METRICS: readonly Metric[] = [
  { name: 'commits', unit: '1/s', better: 'higher', exact: false },
  ...LATENCIES,
  { name: 'CPU per commit', unit: 'µs', better: 'lower', exact: false },
]

/** A member signs at most so many of its clients' commands together. CPU time is that of all members. */
export const throughputCase = (commandsPerSignature: number): Case => ({
  name: commandsPerSignature === 1 ? 'each command signed' : `one signature for ${commandsPerSignature} commands`,
  metrics: LOAD_METRICS,
  runs: 5,
  open: (context) => openEntrants([{ ...loaded('pbft', CLIENTS, context), options: { commandsPerSignature } }]),
})

/** The client asks the primary, or the leader. */
export const latencyCase: Case = {
  name: 'one command at a time',
  metrics: LOAD_METRICS,
  runs: 5,
  open: (context) => openEntrants([loaded('pbft', 1, context), loaded('raft', 1, context)]),
}

/** V8 compiles PBFT's code during its first few thousand commands, which at one at a time is most of the case above. */
export const warmLatencyCase: Case = { ...latencyCase, name: 'one command at a time after 30 s', warmups: 30 / SECONDS.full }

/** A killed process closes its connections. A stopped one does not, like a machine that has lost power. */
export const primaryCase = (signal: 'SIGKILL' | 'SIGSTOP'): Case => ({
  name: signal === 'SIGKILL' ? 'the primary is killed' : 'the primary freezes',
  metrics: [milliseconds('next answer')],
  runs: 8,
  warmups: 0,
  open: () =>
    openEntrants([
      {
        protocol: 'pbft',
        async run(cluster, clients) {
          const argument = { ports: cluster.ports, pids: cluster.pids, protocol: 'pbft', signal }
          const { member, silenceMs } = await clients.ask<{ member: number; silenceMs: number }>({ method: 'stopPrimary', argument })
          await cluster.restart(member)
          return { 'next answer': silenceMs }
        },
      },
    ]),
})

export const switchCase: Case = {
  name: 'switch under load',
  metrics: [milliseconds('gap to Raft'), milliseconds('gap to PBFT')],
  runs: 10,
  warmups: 0,
  open() {
    const { publicKey, privateKey: operatorKey } = generateKeyPairSync('ed25519', {
      publicKeyEncoding: { type: 'spki', format: 'pem' },
      privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
    })
    const run: Entrant['run'] = async ({ ports }, clients) => {
      const gapMs = (protocol: string): Promise<number> =>
        clients.ask({ method: 'switchProtocol', argument: { ports, protocol, operatorKey } })
      return { 'gap to Raft': await gapMs('raft'), 'gap to PBFT': await gapMs('pbft') }
    }
    return openEntrants([{ protocol: 'pbft', options: { operators: [publicKey] }, run }])
  },
}

function loaded(protocol: Entrant['protocol'], clientCount: number, { short }: SuiteContext): Entrant {
  return {
    protocol,
    async run({ pids, ports }, clients) {
      const load: Load = { ports, protocol, clients: clientCount, seconds: short ? SECONDS.short : SECONDS.full }
      const beforeSeconds = await cpuSecondsOf(pids)
      const { answers, seconds, latencyMsP50, latencyMsP99 } = await clients.ask<LoadResult>({ method: 'load', argument: load })
      const cpuUs = ((await cpuSecondsOf(pids)) - beforeSeconds) * 1e6
      return { commits: answers / seconds, 'latency p50': latencyMsP50, 'latency p99': latencyMsP99, 'CPU per commit': cpuUs / answers }
    },
  }
}

async function openEntrants(entrants: readonly Entrant[]): Promise<OpenCase> {
  const held: AsyncDisposable[] = []
  const close = async (): Promise<void> => {
    await Promise.all(held.map((one) => one[Symbol.asyncDispose]()))
  }
  try {
    const contenders = []
    for (const entrant of entrants) {
      const { protocol, options } = entrant
      const clients = startPeer(new URL('./client-process.js', import.meta.url))
      held.push(clients)
      const cluster = await dwcpCluster({ members: MEMBERS[protocol], electionTimeoutMs: ELECTION_TIMEOUT_MS }, { ...options, protocol })
      held.push(cluster)
      const ours = protocol === 'pbft'
      contenders.push({ name: ours ? 'dwcp' : 'Raft of DWCP', ours, run: () => entrant.run(cluster, clients) })
    }
    return { data: { kind: 'random values', bytes: 256 }, contenders, [Symbol.asyncDispose]: close }
  } catch (error) {
    await close()
    throw error
  }
}
