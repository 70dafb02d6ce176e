import { ratioText, runsOf, withWorst } from './headlines.js'
import type { SuiteResult } from './run-suite.js'

/** The case, the metric and the title of each line. */
const LINES: readonly (readonly [string, string, string])[] = [
  ['lossy link', 'first move: time', '32 MiB of random data cross a link that loses 1 %'],
  ['memory', 'first move: time', 'A busy program of 64 MiB moves for the first time'],
  ['memory', 'first move: bytes', '… put on the link'],
  ['memory', 'first move: pause', '… and is paused for'],
  ['memory', 'way back: time', 'Its way back'],
  ['memory', 'way back: bytes', '… put on the link'],
  ['disk', 'first move: time', 'A machine of 128 MiB with 128 MiB of files on its disk moves over 100 Mbit/s'],
  ['disk', 'way back: time', 'Its way back'],
  ['state', 'a write arrives', 'A write to a state of 2,000 entries reaches the other node'],
  ['state', 'traffic', '… traffic at two writes a second'],
  ['placement', 'GPUs allocated', 'GPUs of a recorded cluster that were allocated'],
  ['TLS', 'TLS: time', '128 MiB of random data move over loopback, with TLS'],
]

/** Returns the table of benchmarks/results/upgrade.md. */
export function upgradeTable(result: SuiteResult): string {
  const lines = LINES.map(([name, metric, title]) => {
    const row = result.rows.find((one) => one.case === name && one.metric === metric)
    if (row?.value === undefined || row.peerValue === undefined) return `| ${title} | not measured | | |`
    const isLower = row.better === 'lower'
    const v3 = withWorst(row.value, isLower ? row.max : row.min, row.runs, row.unit)
    const v1 = withWorst(row.peerValue, isLower ? row.peerMax : row.peerMin, row.peerRuns, row.unit)
    return `| ${title} | ${v3} | ${v1} | ${ratioText(isLower ? row.peerValue / row.value : row.value / row.peerValue)} |`
  })
  const shown = LINES.map(([name]) => ({ suite: result.suite, case: name }))
  return ['| | v3 | v1 | ratio |', '| --- | --- | --- | --- |', ...lines, '', runsOf(shown, [result])].join('\n')
}
