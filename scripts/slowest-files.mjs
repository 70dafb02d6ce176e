// Shows where the time of a test run went, so that whoever makes it longer sees it.
import { relative } from 'node:path'
import { root } from './workspace.mjs'

const SHOWN = 10

/**
 * Lists the seconds of each package's files in sum, and the files that took longest.
 *
 * @param {readonly { name: string, startTime: number, endTime: number }[]} files what vitest's `json` reporter writes
 */
export function slowestFiles(files) {
  const times = files.map(({ name, startTime, endTime }) => ({ name: relative(root, name), seconds: (endTime - startTime) / 1000 }))
  const sums = [...Map.groupBy(times, ({ name }) => /^(packages\/)?[^/]*/.exec(name)?.[0])].map(([name, own]) => ({
    name,
    seconds: own.reduce((sum, { seconds }) => sum + seconds, 0),
  }))
  return ['sums by package:', ...rowsOf(sums), 'slowest files:', ...rowsOf(times).slice(0, SHOWN)].join('\n')
}

function rowsOf(times) {
  return times
    .toSorted((left, right) => right.seconds - left.seconds)
    .map(({ name, seconds }) => `${seconds.toFixed(1).padStart(7)} s  ${name}`)
}
