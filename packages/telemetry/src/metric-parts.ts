// What the entries of the list of metrics are made of.
import type { Panel, Series } from './metric.js'

export const NODE: string = '{{ $labels.instance }}'

/** The known values are listed also while nothing has them, so that their series do not come and go. */
export const countOf = (known: readonly string[], values: readonly string[]): readonly Series[] =>
  [...new Set([...known, ...values])].map((value) => [values.filter((one) => one === value).length, value])
export const seriesOf = (counts: Readonly<Record<string, number>>): readonly Series[] =>
  Object.entries(counts).map(([key, count]) => [count, key])

export const graph = (title: string, query: string, by: string, unit = 'short'): Panel => ({
  title,
  query,
  legend: by.replace(/\w+/g, '{{$&}}'),
  unit,
})
export const rate = (name: string, by: string): string => `sum by (${by}) (rate(${name}{$nodes}[$__rate_interval]))`
export const p99 = (title: string, name: string): Panel =>
  graph(`${title}, 99th percentile`, `histogram_quantile(0.99, ${rate(`${name}_bucket`, 'le, instance')})`, 'instance', 's')
