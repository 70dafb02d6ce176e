import { probeRdma } from '@dwcp/native-rdma/rdma'
import { startPeer } from '../harness/process.js'
import type { Case, Contender, Measurement, Metric, Suite } from '../harness/suite.js'
import type { Meeting, Way, Work } from './rdma/ends.js'

const MIB = 2 ** 20
const TCP = 'tcp;ofi_rxm'

/** What one run has taken. */
interface Costs {
  readonly seconds: number
  /** This counts both processes, with all their threads. */
  readonly cpuSeconds: number
  readonly targetCallbacks: number
}

interface Plan {
  readonly name: string
  readonly work: Work
  readonly contenders: Readonly<Record<string, { readonly way: Way; readonly work?: Partial<Work> }>>
  readonly metrics: readonly Metric[]
  measure(costs: Costs, count: number): Measurement
}

const timed = (name: string, unit: string, better: Metric['better']): Metric => ({ name, unit, better, exact: false })
const OURS = { [TCP]: { way: TCP }, shm: { way: 'shm' } } as const

export const suite: Suite = {
  name: 'rdma',
  purpose: "Writes into another process's memory on one host through libfabric, beside Node's sockets.",
  tools: [],
  async cases(context) {
    const { available, reason } = probeRdma()
    context.note(available ? `${reason}; no device for RDMA takes part` : `nothing is measured: ${reason}`)
    if (!available) return []
    context.note(
      "each run sends new random bytes, and ends with a comparison of both ends' memories; each answer is compared with its question",
    )
    context.note("Node net only keeps the chunks that it receives; with onread it reads them into the target's memory, as RDMA does")
    context.note("a write is answered by the target's native thread; a notification and a socket are answered by its JavaScript")
    return plans(context.short ? 1 / 32 : 1).map(caseOf)
  },
}

function plans(share: number): readonly Plan[] {
  return [
    {
      name: '1 MiB writes, 16 under way',
      work: { kind: 'stream', memoryBytes: 16 * MIB, count: 1024 * share },
      contenders: { ...OURS, 'Node net': { way: 'net' }, 'Node net, onread': { way: 'onread' } },
      metrics: [timed('throughput', 'GB/s', 'higher'), timed('per CPU second', 'GB', 'higher')],
      measure: ({ seconds, cpuSeconds }, count) => ({
        throughput: (count * MIB) / 1e9 / seconds,
        'per CPU second': (count * MIB) / 1e9 / cpuSeconds,
      }),
    },
    {
      name: '8-byte write and answer',
      work: { kind: 'ping', memoryBytes: 8, count: 8192 * share },
      contenders: { ...OURS, 'shm, notifications': { way: 'shm', work: { kind: 'notify' } }, 'Unix socket': { way: 'unix' } },
      metrics: [timed('round trip', 'µs', 'lower')],
      measure: ({ seconds }, count) => ({ 'round trip': (seconds * 1e6) / count }),
    },
    {
      name: '4 KiB writes scattered over 256 MiB',
      work: { kind: 'scatter', memoryBytes: 256 * MIB * share, count: 131_072 * share },
      contenders: OURS,
      metrics: [timed('writes', '/s', 'higher'), timed('per CPU second', 'writes', 'higher')],
      measure: ({ seconds, cpuSeconds }, count) => ({ writes: count / seconds, 'per CPU second': count / cpuSeconds }),
    },
    {
      name: 'JavaScript at the target, 1 MiB writes',
      work: { kind: 'stream', memoryBytes: 16 * MIB, count: 32, countsCallbacks: true },
      contenders: { ...OURS, 'Node net': { way: 'net' } },
      metrics: [{ name: 'callbacks', unit: 'per write', better: 'lower', exact: false }],
      measure: ({ targetCallbacks }, count) => ({ callbacks: targetCallbacks / count }),
    },
  ]
}

function caseOf(plan: Plan): Case {
  return {
    name: plan.name,
    metrics: plan.metrics,
    runs: 7,
    async open() {
      const pairs = await Promise.all(
        Object.entries(plan.contenders).map(([name, { way, work }]) => openPair(name, way, { ...plan.work, ...work }, plan)),
      )
      return {
        data: { kind: 'random bytes', bytes: plan.work.memoryBytes },
        contenders: pairs,
        async [Symbol.asyncDispose]() {
          for (const pair of pairs) await pair[Symbol.asyncDispose]()
        },
      }
    },
  }
}

async function openPair(name: string, way: Way, work: Work, plan: Plan): Promise<Contender & AsyncDisposable> {
  const file = new URL('./rdma/end-process.js', import.meta.url)
  const source = startPeer(file)
  const target = startPeer(file)
  const both = <Answer>(method: string, argument?: unknown): Promise<[Answer, Answer]> =>
    Promise.all([source.ask<Answer>({ method, argument }), target.ask<Answer>({ method, argument })])
  const [ofSource, ofTarget] = await Promise.all(
    [source, target].map((end) => end.ask<Meeting>({ method: 'open', argument: { way, work, isSource: end === source } })),
  )
  await Promise.all([source.ask({ method: 'meet', argument: ofTarget }), target.ask({ method: 'meet', argument: ofSource })])
  const countCallbacks = async <Result>(during: () => Promise<Result>): Promise<[Result, number]> => {
    await target.ask({ method: 'startCounting' })
    return [await during(), await target.ask<number>({ method: 'stopCounting' })]
  }
  const ours = way === TCP || way === 'shm'
  return {
    name,
    ours,
    async run() {
      await source.ask({ method: 'refill' })
      // The questions run callbacks too. They are counted without any write, and subtracted.
      const [, ofQuestions] = await countCallbacks(async () => {})
      const before = await both<number>('cpuSeconds')
      const [seconds, callbacks] = await countCallbacks(() => source.ask<number>({ method: 'run' }))
      const after = await both<number>('cpuSeconds')
      const [sent, arrived] = await both<string>('digest')
      if (sent !== arrived) throw new Error(`${name}: the target's memory differs from the source's`)
      const targetCallbacks = callbacks - ofQuestions
      if (ours && targetCallbacks > 0) throw new Error(`${name}: the target has run ${targetCallbacks} callbacks`)
      return plan.measure({ seconds, cpuSeconds: after[0] + after[1] - before[0] - before[1], targetCallbacks }, work.count)
    },
    async [Symbol.asyncDispose]() {
      await both('close')
      await Promise.all([source[Symbol.asyncDispose](), target[Symbol.asyncDispose]()])
    },
  }
}
