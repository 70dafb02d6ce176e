import { setTimeout as delay } from 'node:timers/promises'
import { randomBytes } from '../../harness/data.js'
import { quantileOf } from '../../harness/statistics.js'
import type { Case, Contender, Measurement } from '../../harness/suite.js'
import type { WanSettings } from '../../wanlab/settings.js'
import { openCase } from '../migration/open-case.js'
import { contender, lower } from './moves.js'
import { bytesOn, openLab, openPair, VERSIONS } from './pair.js'

const ENTRIES = 2000
const VALUE_BYTES = 100
/** v1 pushes its state twice in this time, so a run sees writes at all distances from a push. */
const SPAN_MS = 10_000
const WRITES = 20
/** A node classes a link by its last ten samples, a second apart. All of them should come from the near path. */
const SETTLE_MS = 11_000
const GIVE_UP_MS = 60_000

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

/** Times how long a node that sends requests takes to notice that the path has become long. v1 treats all links alike. */
export function classCase(name: string, near: WanSettings, far: WanSettings): Case {
  return {
    name,
    metrics: [lower('the class changes', 'ms')],
    warmups: 0,
    open: (context) =>
      openCase({ kind: 'one request after the other', bytes: 0 }, async (stack) => {
        const lab = await openLab(near, context, stack)
        const run = async (seed: number): Promise<Measurement> => {
          await lab.set(near)
          const { a } = await openPair('v3', stack, { lab })
          const workload = 'asked'
          await a('run', { workload, options: { pages: 1, seed, changingPages: 1, pagesPerSecond: 0, randomWords: 16 } })
          await a('move', { workload, to: 'b' })
          const askWhile = async (holds: () => boolean | Promise<boolean>): Promise<void> => {
            for (const endMs = performance.now() + GIVE_UP_MS; await holds(); await a('ask', workload))
              if (performance.now() > endMs) throw new Error(`the link has not changed its class within ${GIVE_UP_MS} ms`)
          }
          const startMs = performance.now()
          await askWhile(() => !context.short && performance.now() - startMs < SETTLE_MS)
          if ((await a<string>('classOf', 'b')) === 'internet') throw new Error('the near path is taken for the internet')
          await lab.set(far)
          return { 'the class changes': await timeOf(askWhile(async () => (await a<string>('classOf', 'b')) !== 'internet')) }
        }
        return [contender('v3', run)]
      }),
  }
}

/** Times the switch of a running fleet to each version, until the last echo is back. */
export function modeCase(name: string, link: WanSettings): Case {
  return {
    name,
    metrics: [lower('both nodes obey', 'ms')],
    runs: 5,
    warmups: 0,
    open: (context) =>
      openCase({ kind: 'two nodes at rest', bytes: 0 }, async (stack) => {
        const { a, b } = await openPair('v3', stack, { lab: await openLab(link, context, stack) })
        await b('set', { ready: 'yes' })
        await a('untilHeld', { ready: 'yes' })
        await a('call', 'flags.kill')
        const order = async (operation: string): Promise<Measurement> => {
          const answer = a<{ nodes: readonly { state: string }[] }>('call', operation)
          const tookMs = await timeOf(answer)
          if ((await answer).nodes.filter(({ state }) => state === 'obeys').length !== 2)
            throw new Error(`a node does not obey ${operation}`)
          return { 'both nodes obey': tookMs }
        }
        return [contender('v3', () => order('flags.restore')), contender('v1', () => order('flags.kill'))]
      }),
  }
}
