import type { Histogram } from './histogram.js'
import type { Sample } from './sample.js'

/** A value, followed by the values of the metric's labels. */
export type Series = readonly [value: number | boolean | Histogram, ...labels: string[]]

/** A rule for Prometheus. */
export interface Alert {
  readonly name: string
  readonly query: string
  /** How long the query must hold, as a duration of Prometheus. */
  readonly for: string
  readonly severity: 'critical' | 'warning'
  /** What has happened. It may have templates of Prometheus. */
  readonly summary: string
  /** The heading in docs/operating/troubleshooting.md that says what to do. */
  readonly section: string
}

/** A graph of the dashboard. Its query selects the chosen nodes with `$nodes`. */
export interface Panel {
  readonly title: string
  readonly query: string
  readonly legend: string
  /** A unit of Grafana. */
  readonly unit: string
}

/** An entry of the list from which the page `/metrics`, the reference, the alert rules and the dashboard are made. */
export interface Metric {
  readonly name: string
  readonly type: 'counter' | 'gauge' | 'histogram'
  readonly help: string
  readonly labels?: readonly string[]
  /** Gives undefined if the node has no such thing. */
  read(sample: Sample): number | boolean | readonly Series[] | Histogram | undefined
  readonly panel?: Panel
  readonly alerts?: readonly Alert[]
}
