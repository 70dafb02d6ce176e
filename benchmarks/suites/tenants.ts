import { setTimeout as sleep } from 'node:timers/promises'
import { hashChain } from '@dwcp/core/samples'
import { startPeer } from '../harness/process.js'
import type { Case, Contender, Measurement, Suite } from '../harness/suite.js'
import { quietPort } from './durable/wires.js'
import type { Target } from './tenants/caller-process.js'
import { Group } from './tenants/group.js'

const CONNECTIONS = 64
const RATE = 500
const LOOPS = 4
const EVERY_MS = 4
const CALLER = new URL('./tenants/caller-process.js', import.meta.url)

/** The neighbour is the tenant `loud`, or the same without a tenant. The latter shows what the limits are worth. */
function neighbourCase(what: 'floods' | 'loops'): Case {
  const program = what === 'floods' ? { program: 'kv' } : { program: 'hash-chain', count: LOOPS }
  return {
    name: `beside a tenant that ${what}`,
    metrics: ['p99', 'p50'].map((name) => ({ name, unit: 'ms', better: 'lower', exact: false })),
    runs: 5,
    async open(context) {
      const { short } = context
      context.note('Each run begins a second after the neighbour, when that has used up its burst.')
      const port = await quietPort()
      const group = await Group.open(['a'], 'cpu=64', ['--api', String(port)])
      const caller = startPeer(CALLER)
      const flooder = startPeer(CALLER)
      await group.apply(
        [
          { kind: 'tenant', name: 'shop' },
          { kind: 'tenant', name: 'loud', quota: { cpu: 0.1 * LOOPS, requestsPerSecond: RATE } },
          { kind: 'workload', name: 'shop/kv', program: 'kv', demand: { cpu: 0.5 } },
          ...['loud/w', 'plain'].map((name) => ({ kind: 'workload', name, ...program })),
        ],
        '--wait',
      )
      const targetOf = async (workload: string, ...flags: readonly string[]): Promise<Target> => {
        const { token } = await group.json<{ token: string }>('token', 'create', '--role', 'caller', ...flags)
        return { url: `http://127.0.0.1:${port}`, token, workload }
      }
      const shop = await targetOf('shop/kv', '--tenant', 'shop')
      const loud = await targetOf('loud/w', '--tenant', 'loud')
      const plain = await targetOf('plain')
      /** @returns how much work the neighbour has done so far. */
      const pace = async ({ workload }: Target, linksPerSecond: number): Promise<number> => {
        const asked = Array.from({ length: LOOPS }, (_, at) => group.client.request(`${workload}-${at}`, hashChain.pace(linksPerSecond)))
        return (await Promise.all(asked)).reduce((sum, { payload }) => sum + hashChain.decode(payload).links, 0)
      }
      if (what === 'loops') for (const target of [loud, plain]) await pace(target, 1)
      const measure = (): Promise<Measurement> =>
        caller.ask({ method: 'pace', argument: { ...shop, count: short ? 20 : 500, everyMs: EVERY_MS } })
      const beside = async (target: Target): Promise<Measurement> => {
        const before = what === 'loops' ? await pace(target, 0) : 0
        if (what === 'floods') await flooder.ask({ method: 'flood', argument: { ...target, connections: CONNECTIONS } })
        await sleep(short ? 100 : 1000)
        const measured = await measure()
        const done = (what === 'loops' ? await pace(target, 1) : await flooder.ask<number>({ method: 'stop' })) - before
        if (!short && done < (what === 'loops' ? 1e6 : RATE)) throw new Error(`the neighbour has done only ${done} pieces of work`)
        return measured
      }
      const contenders: readonly Contender[] = [
        { name: 'beside it', ours: true, run: () => beside(loud) },
        { name: 'alone', ours: false, run: measure },
        { name: 'beside the same without a tenant', ours: false, run: () => beside(plain) },
      ]
      const neighbour =
        what === 'floods' ? `${CONNECTIONS} connections, with a quota of ${RATE} a second` : `${LOOPS} programs with 0.1 cores each`
      return {
        data: { kind: `a read of a durable kv every ${EVERY_MS} ms through the API; the neighbour has ${neighbour}`, bytes: 0 },
        contenders,
        async [Symbol.asyncDispose]() {
          for (const each of [caller, flooder, group]) await each[Symbol.asyncDispose]()
        },
      }
    },
  }
}

export const suite: Suite = {
  name: 'tenants',
  purpose: 'How long the requests of a tenant take beside another one on the same node, against alone.',
  tools: [],
  cases: async () => [neighbourCase('floods'), neighbourCase('loops')],
}
