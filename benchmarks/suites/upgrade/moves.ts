import type { MigrationReport } from '@dwcp/core'
import type { SimulationOptions } from '@dwcp/wasm/internal'
import type { Case, Contender, Measurement, Metric } from '../../harness/suite.js'
import type { WanLab } from '../../wanlab/lab.js'
import type { WanSettings } from '../../wanlab/settings.js'
import { openCase } from '../migration/open-case.js'
import { bytesOn, openLab, openPair, type Pair, VERSIONS, type Version } from './pair.js'

interface Program {
  readonly kind: string
  readonly mib: number
  readonly shape: (pages: number) => Omit<SimulationOptions, 'pages' | 'seed'>
}

const MIB = 2 ** 20
const PAGES_PER_MIB = 256
const SHORT_MIB = 4

export const lower = (name: string, unit: string): Metric => ({ name, unit, better: 'lower', exact: false })

const resting = (mib: number): Program => ({
  kind: 'a program at rest, whose memory is random',
  mib,
  shape: () => ({ changingPages: 1, pagesPerSecond: 0, randomWords: 16 }),
})
const BUSY: Program = {
  kind: 'a program that rewrites a quarter of its memory at 4 MiB/s; half of each page is random',
  mib: 64,
  shape: (pages) => ({ changingPages: pages / 4, pagesPerSecond: 4 * PAGES_PER_MIB, randomWords: 8 }),
}

export const lossyCase = (name: string, link: WanSettings): Case => linkCase(name, link, resting(32), ['first move'])
export const memoryCase = (name: string, link: WanSettings): Case => linkCase(name, link, BUSY, ['first move', 'way back'])

function linkCase(name: string, link: WanSettings, program: Program, moves: readonly string[]): Case {
  return {
    name,
    metrics: moves.flatMap((move) => [lower(`${move}: time`, 'ms'), lower(`${move}: bytes`, 'MiB'), lower(`${move}: pause`, 'ms')]),
    warmups: 0,
    open: (context) =>
      openCase({ kind: program.kind, bytes: program.mib * MIB }, async (stack) => {
        const lab = await openLab(link, context, stack)
        const contenders: Contender[] = []
        for (const version of VERSIONS) {
          const pair = await openPair(version, stack, { lab })
          contenders.push(contender(version, (seed) => moveAround(pair, optionsOf(program, context.short, seed), moves, lab)))
        }
        return contenders
      }),
  }
}

/** No flag touches TLS, so each version runs with it and without it. */
export function tlsCase(name: string): Case {
  const program = resting(128)
  return {
    name,
    metrics: [lower('plaintext: time', 'ms'), lower('TLS: time', 'ms')],
    warmups: 0,
    open: ({ short }) =>
      openCase({ kind: program.kind, bytes: program.mib * MIB }, async (stack) => {
        const contenders: Contender[] = []
        for (const version of VERSIONS) {
          const [plain, secure] = await Promise.all([openPair(version, stack, {}), openPair(version, stack, { hasTls: true })])
          const run = async (seed: number): Promise<Measurement> => ({
            ...(await moveAround(plain, optionsOf(program, short, seed), ['plaintext'])),
            ...(await moveAround(secure, optionsOf(program, short, seed), ['TLS'])),
          })
          contenders.push(contender(version, run))
        }
        return contenders
      }),
  }
}

/** Each run has the next seed, so that no node has seen its data before. */
export function contender(version: Version, run: (seed: number) => Promise<Measurement>): Contender {
  let seed = 0
  return { name: version, ours: version === 'v3', run: () => run(++seed) }
}

function optionsOf({ mib, shape }: Program, short: boolean, seed: number): SimulationOptions {
  const pages = (short ? SHORT_MIB : mib) * PAGES_PER_MIB
  return { pages, seed, ...shape(pages) }
}

/** Moves a new program to and fro, once for each name, and checks its memory after each move. */
async function moveAround({ a, b }: Pair, options: SimulationOptions, moves: readonly string[], lab?: WanLab): Promise<Measurement> {
  const workload = `simulation-${options.seed}`
  const figures: Record<string, number> = {}
  let here = a
  let there = b
  await here('run', { workload, options })
  for (const move of moves) {
    const before = lab && (await bytesOn(lab))
    const { pausedMs, totalMs } = await here<MigrationReport>('move', { workload, to: there === a ? 'a' : 'b' })
    if (lab) figures[`${move}: bytes`] = ((await bytesOn(lab)) - (before ?? 0)) / MIB
    Object.assign(figures, { [`${move}: time`]: totalMs, [`${move}: pause`]: pausedMs })
    await there('check', { workload, options })
    ;[here, there] = [there, here]
  }
  await here('end', workload)
  return figures
}
