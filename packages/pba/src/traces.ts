import { readTable } from '@dwcp/table'
import type { PbaErrorCode } from './errors.js'
import type { Observation } from './link-history.js'

/** The recorded observations of one link, in order. */
export interface Trace {
  readonly name: string
  readonly observations: readonly Observation[]
}

const NEEDED = ['trace', 'time_s', 'mbps'] as const
const FIGURES = ['time_s', 'mbps', 'rtt_ms', 'retx', 'cwnd_kb'] as const
const MEGABIT_BYTES = 125_000
const SEGMENT_BYTES = 1448

/**
 * Reads a table with the columns `trace,time_s,mbps[,rtt_ms,retx,cwnd_kb]`. The times of each trace must rise. `retx` counts retransmitted
 * segments. Empty fields are unknown. If a name appears again later and its times start again, it is another trace.
 *
 * @throws `ERR_PBA_TRACE`
 */
export function parseTraces(text: string): readonly Trace[] {
  const traces: { readonly name: string; readonly lines: Line[] }[] = []
  const open = new Map<string, Line[]>()
  let last: Line[] | undefined
  for (const row of readTable(text, { code: 'ERR_PBA_TRACE' satisfies PbaErrorCode, needed: NEEDED, numbers: FIGURES })) {
    const name = row.text('trace')
    const time = row.seconds('time_s')
    let lines = open.get(name)
    if (lines === undefined || (lines !== last && time <= (lines[0]?.time ?? 0))) {
      lines = []
      open.set(name, lines)
      traces.push({ name, lines })
    }
    const before = lines.at(-1)?.time
    if (before !== undefined && time <= before) throw row.refuse(`time_s is ${time} after ${before} in the same trace`)
    const known = (column: (typeof FIGURES)[number]): number | undefined => (row.has(column) ? row.number(column) : undefined)
    lines.push({ time, megabits: row.number('mbps'), rttMs: known('rtt_ms'), resent: known('retx'), cwndKilobytes: known('cwnd_kb') })
    last = lines
  }
  return traces.map((trace) => ({
    name: trace.name,
    observations: trace.lines.map((line, at) => observationOf(line, secondsOf(trace.lines, at))),
  }))
}

interface Line {
  readonly time: number
  readonly megabits: number
  readonly rttMs: number | undefined
  readonly resent: number | undefined
  readonly cwndKilobytes: number | undefined
}

/** Returns the duration of an observation. That of the first one is unknown, so it is assumed to equal the second. */
function secondsOf(lines: readonly Line[], at: number): number {
  const from = lines[Math.max(0, at - 1)]
  const to = lines[Math.max(1, at)]
  return from && to ? to.time - from.time : 1
}

function observationOf({ cwndKilobytes, megabits, resent, rttMs }: Line, seconds: number): Observation {
  const bytesPerSecond = megabits * MEGABIT_BYTES
  const sent = (bytesPerSecond * seconds) / SEGMENT_BYTES
  return {
    bytesPerSecond,
    seconds,
    rttMs,
    cwndBytes: cwndKilobytes === undefined ? undefined : cwndKilobytes * 1000,
    lossRatio: resent === undefined ? undefined : resent / Math.max(1, sent + resent),
  }
}
