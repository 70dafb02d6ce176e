import type { WorkloadFigures } from '@dwcp/core'
import { Histogram } from './histogram.js'
import type { Metric, Series } from './metric.js'
import { graph, rate } from './metric-parts.js'
import type { Sample } from './sample.js'

/** Each workload adds 22 series, so a node lists only this many by default. */
export const WORKLOADS_LISTED = 100

/** The workloads with the most calls lately, and then with the most processor time. */
export const busiest = (all: readonly WorkloadFigures[], count: number): readonly WorkloadFigures[] =>
  all.toSorted((one, other) => other.recentCalls - one.recentCalls || (other.cpuMs ?? 0) - (one.cpuMs ?? 0)).slice(0, count)

const each =
  (read: (figures: WorkloadFigures) => number | undefined) =>
  ({ workloads }: Sample): readonly Series[] =>
    workloads.listed.flatMap((figures): Series[] => {
      const value = read(figures)
      return value === undefined ? [] : [[value, figures.workload]]
    })

const top = (query: string): string => `topk(10, ${query})`
const share = (name: string): string => `sum by (job, workload) (rate(dwcp_workload_${name}_total[5m]))`

/** The metrics that name a workload. */
export const WORKLOAD_METRICS: readonly Metric[] = [
  {
    name: 'dwcp_workload_calls_total',
    type: 'counter',
    help: 'The calls of each workload on this node, over sockets too. Reads of feeds do not count.',
    labels: ['workload'],
    read: each(({ calls }) => calls),
    panel: graph('Calls of the busiest workloads', top(rate('dwcp_workload_calls_total', 'workload')), 'workload', 'reqps'),
  },
  {
    name: 'dwcp_workload_failures_total',
    type: 'counter',
    help: 'The calls that have thrown, named no method of the class, given a status from 500 on, or got no answer in 30 s.',
    labels: ['workload'],
    read: each(({ failures }) => failures),
    panel: graph('Failures by workload', top(rate('dwcp_workload_failures_total', 'workload')), 'workload', 'reqps'),
    alerts: [
      {
        name: 'DwcpWorkloadCallsFail',
        query: `${share('failures')} / ${share('calls')} > 0.25`,
        for: '5m',
        severity: 'warning',
        summary: '{{ $value | humanizePercentage }} of the calls of {{ $labels.workload }} fail.',
        section: 'A workload is unhealthy',
      },
    ],
  },
  {
    name: 'dwcp_workload_call_duration_seconds',
    type: 'histogram',
    help: 'How long each workload takes for a call. Calls over sockets are not timed.',
    labels: ['workload'],
    read: ({ workloads }) =>
      workloads.listed.map(({ latency: { boundsMs, counts, sumMs }, workload }) => {
        const bounds = boundsMs.map((boundMs) => boundMs / 1000)
        return [new Histogram(bounds, counts, sumMs / 1000), workload]
      }),
    panel: graph(
      'Slowest workloads, 99th percentile',
      top(`histogram_quantile(0.99, ${rate('dwcp_workload_call_duration_seconds_bucket', 'le, workload')}) > 0`),
      'workload',
      's',
    ),
  },
  {
    name: 'dwcp_workload_memory_bytes',
    type: 'gauge',
    help: 'The memory of each program, or the memory that a machine was given.',
    labels: ['workload'],
    read: each(({ memoryBytes }) => memoryBytes || undefined),
    panel: graph('Largest workloads', top('max by (workload) (dwcp_workload_memory_bytes{$nodes})'), 'workload', 'bytes'),
  },
  {
    name: 'dwcp_workload_cpu_seconds_total',
    type: 'counter',
    help: 'For a machine, the CPU time of its process. For a program, its running time, without the runs that have crashed.',
    labels: ['workload'],
    read: each(({ cpuMs }) => cpuMs && cpuMs / 1000),
    panel: graph('Cores by workload', top(rate('dwcp_workload_cpu_seconds_total', 'workload')), 'workload'),
  },
  {
    name: 'dwcp_workload_restarts_total',
    type: 'counter',
    help: 'How often the command of each image with `--restart` was started again since its machine was last off.',
    labels: ['workload'],
    read: ({ status: { workloads = [] } }) =>
      workloads.flatMap(({ id, restarts }): Series[] => (restarts === undefined ? [] : [[restarts, id]])),
  },
  {
    name: 'dwcp_workloads_unlisted',
    type: 'gauge',
    help: `The workloads of this node that have no series of their own. Only the ${WORKLOADS_LISTED} with the most calls in the last 15 minutes get series. \`--metrics-workloads\` changes that number.`,
    read: ({ workloads }) => workloads.unlisted,
  },
]
