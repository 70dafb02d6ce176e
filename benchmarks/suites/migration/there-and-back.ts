import type { Address } from '@dwcp/interface'
import type { SimulationOptions } from '@dwcp/wasm/internal'
import { startPeer } from '../../harness/process.js'
import type { Case, Contender, Measurement, OpenCase } from '../../harness/suite.js'
import { holdMemory, TOUCH_METRICS } from '../machines/held-memory.js'
import { openFleet } from './fleet.js'
import { openCase } from './open-case.js'
import { peakMemoryBytes, resetPeakMemory } from './peak-memory.js'

const PAGE_BYTES = 4096
const COPY = new URL('./copy-process.js', import.meta.url)

/**
 * Moves a workload to a node that has never seen it and back, beside a plain copy of as many bytes over one socket. The peak memory is that
 * of the node that needs more, as a multiple of the workload's memory.
 *
 * @param hasNewNodes - Whether each run starts its own nodes, which have then neither met nor compiled their code.
 */
export function thereAndBackCase(
  name: string,
  optionsFor: (short: boolean) => SimulationOptions,
  describe: (options: SimulationOptions) => string,
  hasNewNodes = false,
): Case {
  return {
    name,
    ...(hasNewNodes ? { runs: 5, warmups: 0 } : { runs: 25 }),
    metrics: [
      { name: 'there', unit: 'ms', better: 'lower', exact: false },
      { name: 'back', unit: 'ms', better: 'lower', exact: false },
      { name: 'longest wait there', unit: 'ms', better: 'lower', exact: false, quantile: 0.5 },
      { name: 'longest wait there', unit: 'ms', better: 'lower', exact: false, quantile: 1 },
      { name: 'longest wait back', unit: 'ms', better: 'lower', exact: false, quantile: 0.5 },
      { name: 'longest wait back', unit: 'ms', better: 'lower', exact: false, quantile: 1 },
      { name: 'peak memory, of the workload', unit: '1', better: 'lower', exact: false },
      ...TOUCH_METRICS,
    ],
    open(context): Promise<OpenCase> {
      const options = optionsFor(context.short)
      const bytes = options.pages * PAGE_BYTES
      return openCase({ kind: describe(options), bytes, seed: options.seed }, async (stack) => [
        hasNewNodes ? movesBetweenNewNodes(options, bytes) : await moves(options, bytes, stack),
        await plainCopy(bytes, stack),
      ])
    },
  }
}

async function moves(options: SimulationOptions, bytes: number, stack: AsyncDisposable[]): Promise<Contender> {
  const fleet = await openFleet({ style: 'v3' }, stack)
  const { a, b } = fleet
  let runs = 0
  const run = async (): Promise<Measurement> => {
    const workload = `simulation-${++runs}`
    await using memory = holdMemory(bytes)
    await a.run(workload, options)
    const touches = await memory.offer()
    await Promise.all([a, b].map(({ pid }) => resetPeakMemory(pid)))
    const there = await fleet.watched(workload, () => a.move({ workload, to: b.address }))
    await b.check(workload, options)
    const back = await fleet.watched(workload, () => b.move({ workload, to: a.address }))
    const peaks = await Promise.all([a, b].map(({ pid }) => peakMemoryBytes(pid)))
    await a.check(workload, options)
    await a.end(workload)
    return {
      ...touches,
      there: there.moved.totalMs,
      back: back.moved.totalMs,
      'longest wait there': there.seen.silenceMs,
      'longest wait back': back.seen.silenceMs,
      'peak memory, of the workload': Math.max(...peaks) / bytes,
    }
  }
  return { name: 'v3', ours: true, run }
}

function movesBetweenNewNodes(options: SimulationOptions, bytes: number): Contender {
  const run = async (): Promise<Measurement> => {
    await using open = await openCase({ kind: '', bytes }, async (stack) => [await moves(options, bytes, stack)])
    return (await open.contenders[0]?.run()) ?? {}
  }
  return { name: 'v3', ours: true, run }
}

async function plainCopy(bytes: number, stack: AsyncDisposable[]): Promise<Contender> {
  const sender = startPeer(COPY)
  const receiver = startPeer(COPY)
  stack.push(sender, receiver)
  const from = await sender.ask<Address>({ method: 'offer', argument: { bytes } })
  await receiver.ask({ method: 'receive', argument: { from, bytes } })
  const run = async (): Promise<Measurement> => {
    await using memory = holdMemory(bytes)
    const touches = await memory.offer()
    const copyMs = await sender.ask<number>({ method: 'copy' })
    return { ...touches, there: copyMs, back: copyMs }
  }
  return { name: 'plain socket copy', ours: false, run }
}
