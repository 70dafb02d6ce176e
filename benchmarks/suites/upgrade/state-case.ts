import { setTimeout as delay } from 'node:timers/promises'
import { randomBytes } from '../../harness/data.js'
import { quantileOf } from '../../harness/statistics.js'
import type { Case, Contender } from '../../harness/suite.js'
import type { WanSettings } from '../../wanlab/settings.js'
import { openCase } from '../migration/open-case.js'
import { contender, lower } from './moves.js'
import { bytesOn, openLab, openPair, VERSIONS } from './pair.js'

const ENTRIES = 2000
const VALUE_BYTES = 100
/** v1 pushes its state twice in this time, so a run sees writes at all distances from a push. */
const SPAN_MS = 10_000
const WRITES = 20

const textOf = (seed: number): string => Buffer.from(randomBytes(seed, VALUE_BYTES / 2)).toString('hex')
const timeOf = async (work: Promise<unknown>, startMs = performance.now()): Promise<number> => work.then(() => performance.now() - startMs)

export function stateCase(name: string, link: WanSettings): Case {
  return {
    name,
    metrics: [lower('a write arrives', 'ms'), lower('traffic', 'kB/s')],
    // A run is the median of its writes, and timers decide both figures.
    runs: 1,
    warmups: 0,
    open: (context) =>
      openCase({ kind: `${ENTRIES} entries, of which two are written each second`, bytes: ENTRIES * VALUE_BYTES }, (stack) =>
        // A node of v1 sends all the time, so each version has a link of its own.
        Promise.all(
          VERSIONS.map(async (version): Promise<Contender> => {
            const lab = await openLab(link, context, stack)
            const { a, b } = await openPair(version, stack, { lab })
            const entries = Object.fromEntries(Array.from({ length: ENTRIES }, (_, at) => [`key ${at}`, textOf(at + 1)]))
            await a('set', entries)
            await b('untilHeld', entries)
            return contender(version, async (seed) => {
              const before = await bytesOn(lab)
              const startMs = performance.now()
              const write = async (at: number): Promise<number> => {
                const entry = { [`key ${at}`]: textOf(ENTRIES * seed + at + 1) }
                await delay((at * SPAN_MS) / WRITES)
                return timeOf(Promise.all([a('set', entry), b('untilHeld', entry)]))
              }
              const arrivals = Promise.all(Array.from({ length: context.short ? 1 : WRITES }, (_, at) => write(at)))
              await delay(context.short ? 0 : SPAN_MS)
              const traffic = ((await bytesOn(lab)) - before) / (performance.now() - startMs)
              return { 'a write arrives': quantileOf(await arrivals, 0.5), traffic }
            })
          }),
        ),
      ),
  }
}
