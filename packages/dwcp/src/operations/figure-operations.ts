import { unlessLate } from '@dwcp/base'
import { DwcpError } from '@dwcp/interface'
import * as v from 'valibot'
import { POINTS_MAX } from '../workloads/meter.js'
import { type Operations, operation, VIEW } from './entry/operation.js'
import { Amount, Count, Text } from './entry/schemas.js'

/** A workload that is busy answers late, and its last figures do as well. */
const MEASURE_MS = 500
const Calls = { calls: Count, failures: Count }
const Point = v.object({
  atMs: Amount,
  ...Calls,
  medianMs: v.optional(Amount),
  p99Ms: v.optional(Amount),
  cpuMilli: v.optional(Amount),
  memoryBytes: Amount,
})

/** The figures of one workload, from its owner. */
export const FIGURE_OPERATIONS: Operations = {
  figures: operation({
    summary:
      'Gives the calls, failures, latency, memory and processor time of a workload since it began to run on its node. `points` has them for each 5 s of the last 15 minutes.',
    ...VIEW,
    tenants: 'confined',
    args: v.object({ workload: Text }),
    result: v.object({
      workload: Text,
      node: Text,
      sinceMs: Amount,
      ...Calls,
      release: v.object({ ...Calls, sinceMs: Amount }),
      former: v.optional(v.object(Calls)),
      latency: v.object({ boundsMs: v.array(Amount), counts: v.array(Count), sumMs: Amount }),
      memoryBytes: Amount,
      cpuMs: v.optional(Amount),
      recentCalls: Count,
      points: v.pipe(v.array(Point), v.maxLength(POINTS_MAX)),
    }),
    forwarding: { request: async ({ workload }) => ({ kind: 'figures', workload }) },
    async handle({ workload }, { context: { clock, counter }, node, runtime: { table } }) {
      const local = table.findLoaded(workload)
      if (local === undefined)
        throw new DwcpError('ERR_CORE_UNKNOWN_WORKLOAD', `${workload} does not run on ${node.id}`, { details: { workload } })
      await unlessLate(clock, MEASURE_MS, counter.meters.measure(local))
      return { ...counter.meters.figures(workload, local), points: counter.meters.points(local) }
    },
  }),
}
