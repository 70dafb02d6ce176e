// The text format of Prometheus: https://prometheus.io/docs/instrumenting/exposition_formats/
import { Histogram } from './histogram.js'
import type { Metric, Series } from './metric.js'
import { METRICS } from './metrics.js'
import type { Sample } from './sample.js'

export const EXPOSITION_TYPE = 'text/plain; version=0.0.4; charset=utf-8'

export const expose = (sample: Sample): string => `${METRICS.flatMap((metric) => linesOf(metric, sample)).join('\n')}\n`

function linesOf(metric: Metric, sample: Sample): readonly string[] {
  const { help, labels = [], name, type } = metric
  const found = metric.read(sample)
  if (found === undefined) return []
  const head = [`# HELP ${name} ${help}`, `# TYPE ${name} ${type}`]
  const all: readonly Series[] = found instanceof Histogram || typeof found !== 'object' ? [[found]] : found
  const lines = all.flatMap(([value, ...values]) => {
    const pairs = values.map((text, at) => `${labels[at]}="${escaped(text)}"`)
    if (!(value instanceof Histogram)) return line(name, pairs, value)
    const buckets = value.buckets().map(([bound, count]) => line(`${name}_bucket`, [...pairs, `le="${bound}"`], count))
    return [...buckets, line(`${name}_sum`, pairs, value.sum), line(`${name}_count`, pairs, value.count)]
  })
  return [...head, ...lines]
}

const line = (name: string, pairs: readonly string[], value: number | boolean): string =>
  `${name}${pairs.length === 0 ? '' : `{${pairs.join(',')}}`} ${numberText(value)}`

const escaped = (text: string): string => text.replace(/["\\]/g, '\\$&').replaceAll('\n', '\\n')

/** The format spells infinity in its own way. */
const numberText = (value: number | boolean): string =>
  String(Number(value))
    .replace(/^Infinity/, '+Inf')
    .replace('-Infinity', '-Inf')
