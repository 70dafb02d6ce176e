// The text format of Prometheus: https://prometheus.io/docs/instrumenting/exposition_formats/
import { Histogram } from './histogram.js'
import type { Metric } from './metric.js'
import { METRICS } from './metrics.js'
import type { Sample } from './sample.js'

export const EXPOSITION_TYPE = 'text/plain; version=0.0.4; charset=utf-8'

export const expose = (sample: Sample): string => `${METRICS.flatMap((metric) => linesOf(metric, sample)).join('\n')}\n`

function linesOf(metric: Metric, sample: Sample): readonly string[] {
  const { help, labels = [], name, type } = metric
  const found = metric.read(sample)
  if (found === undefined) return []
  const head = [`# HELP ${name} ${help}`, `# TYPE ${name} ${type}`]
  if (found instanceof Histogram) {
    const buckets = found.buckets().map(([bound, count]) => `${name}_bucket{le="${bound}"} ${count}`)
    return [...head, ...buckets, `${name}_sum ${numberText(found.sum)}`, `${name}_count ${found.count}`]
  }
  if (typeof found !== 'object') return [...head, `${name} ${numberText(found)}`]
  const pairsOf = (values: readonly string[]): string => values.map((value, at) => `${labels[at]}="${escaped(value)}"`).join(',')
  return [...head, ...found.map(([value, ...values]) => `${name}{${pairsOf(values)}} ${numberText(value)}`)]
}

const escaped = (text: string): string => text.replace(/["\\]/g, '\\$&').replaceAll('\n', '\\n')

/** The format spells infinity in its own way. */
const numberText = (value: number | boolean): string =>
  String(Number(value))
    .replace(/^Infinity/, '+Inf')
    .replace('-Infinity', '-Inf')
