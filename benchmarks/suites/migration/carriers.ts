import type { SimulationOptions } from '@dwcp/migration'
import type { Case, Contender, Measurement } from '../../harness/suite.js'
import { openFleet } from './fleet.js'
import { openCase } from './open-case.js'

const PAGE_BYTES = 4096

/** Moves a workload between two processes of one host through shared memory, beside the same nodes over TCP. */
export function carriersCase(
  name: string,
  optionsFor: (short: boolean) => SimulationOptions,
  describe: (options: SimulationOptions) => string,
): Case {
  return {
    name,
    runs: 9,
    metrics: [
      { name: 'total', unit: 'ms', better: 'lower', exact: false },
      { name: 'wire bytes', unit: 'B', better: 'lower', exact: false },
    ],
    open(context) {
      const options = optionsFor(context.short)
      return openCase({ kind: describe(options), bytes: options.pages * PAGE_BYTES, seed: options.seed }, async (stack) => [
        await moves('shared-memory', options, stack),
        await moves('tcp', options, stack),
      ])
    },
  }
}

async function moves(carrier: 'shared-memory' | 'tcp', options: SimulationOptions, stack: AsyncDisposable[]): Promise<Contender> {
  const { a, b } = await openFleet({ style: carrier === 'tcp' ? 'v3 tcp' : 'v3' }, stack)
  let runs = 0
  const run = async (): Promise<Measurement> => {
    const workload = `simulation-${++runs}`
    await a.run(workload, options)
    const moved = await a.move({ workload, to: b.address })
    if (moved.carrier !== carrier) throw new Error(`the workload has moved over ${moved.carrier}, and not over ${carrier}`)
    await b.check(workload, options)
    await b.end(workload)
    return { total: moved.totalMs, 'wire bytes': moved.wireBytes }
  }
  return { name: carrier, ours: carrier !== 'tcp', run }
}
