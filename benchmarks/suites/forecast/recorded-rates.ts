import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseTraces, type Trace } from '@dwcp/pba'
import { CORPORA_FOLDER, isPresent } from '../../corpora/corpora-folder.js'
import type { WanLab } from '../../wanlab/lab.js'

/** The folder with recorded rates of links, as files that `dwcp forecast` reads. */
const TRACES_FOLDER: string = process.env['DWCP_TRACES'] ?? join(CORPORA_FOLDER, 'recorded/traces')
/** Matches recordings of moving phones, second by second. Their rates vary the most. */
const MOBILE = /^(hsdpa|lte|mahimahi)/
/** The lowest rate as a share of the trace's mean. The emulator takes 0 for no limit, and a link that is dead for long is given up. */
const LEAST_SHARE = 0.05

/** Returns `count` recorded links of at least `seconds`, spread over all recordings. Returns undefined if there are not enough. */
export async function mobileTraces(count: number, seconds: number): Promise<readonly Trace[] | undefined> {
  if (!(await isPresent(TRACES_FOLDER))) return undefined
  const files = (await readdir(TRACES_FOLDER)).filter((file) => MOBILE.test(file)).toSorted()
  const texts = await Promise.all(files.map((file) => readFile(join(TRACES_FOLDER, file), 'utf8')))
  const long = texts.flatMap(parseTraces).filter(({ observations }) => observations.length >= seconds)
  if (long.length < count) return undefined
  return long.filter((_, at) => Math.floor((at * count) / long.length) !== Math.floor(((at - 1) * count) / long.length))
}

export const NO_TRACES: string = `without recorded links: ${TRACES_FOLDER} has none (DWCP_TRACES names another folder)`

/**
 * Returns the rate in each second, in bytes per second. The trace starts again when it is over.
 *
 * @param mean - The average rate to which the trace is scaled.
 */
export function ratesLike({ observations }: Trace, mean: number): (second: number) => number {
  const sum = observations.reduce((total, { bytesPerSecond }) => total + bytesPerSecond, 0)
  return (second) => {
    const { bytesPerSecond = 0 } = observations[second % observations.length] ?? {}
    return mean * Math.max(LEAST_SHARE, (bytesPerSecond * observations.length) / sum)
  }
}

const STEP_MS = 2

/**
 * Returns how many milliseconds a link needs for `bytes` from a time on.
 *
 * @param bytesPerSecond - The link's rate at a time, always more than 0.
 */
export function carryMs(bytesPerSecond: (atMs: number) => number, fromMs: number, bytes: number): number {
  let ms = 0
  for (let left = bytes; left > 0; ms += STEP_MS) left -= (STEP_MS * bytesPerSecond(fromMs + ms)) / 1000
  return ms
}

/** Sets the lab's link to these rates, second by second, until `signal` aborts. */
export async function follow(lab: WanLab, rates: (second: number) => number, signal: AbortSignal): Promise<void> {
  const startMs = performance.now()
  for (let second = 0; !signal.aborted; second += 1) {
    await lab.set({ rateBitsPerSecond: 8 * rates(second) })
    await sleep(Math.max(0, startMs + (second + 1) * 1000 - performance.now()))
  }
}
