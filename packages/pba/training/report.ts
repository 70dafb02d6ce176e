import { meanOf, meanScores, type ScoreTable } from '../src/scores.js'
import { SCORED_HORIZONS } from './kept-out.js'
import type { PathErrors } from './path-errors.js'
import type { TransferErrors } from './transfers.js'

/** Compares `pba` with the best simple rule for each family, by the mean and the standard deviation over seeds. */
export function scoreLines(bySeed: readonly Readonly<Record<string, ScoreTable>>[]): readonly string[] {
  return SCORED_HORIZONS.map((steps) => `h${steps}`).flatMap((horizon) =>
    [...Object.keys(bySeed[0] ?? {}), 'all'].map((family) => {
      const tables = bySeed.map((table) => table[family] ?? meanScores(Object.values(table)))
      const of = (predictor: string): readonly number[] => tables.map((table) => table[predictor]?.[horizon]?.acc ?? 0)
      const simple = Object.keys(tables[0] ?? {}).filter((name) => name !== 'pba')
      const best = simple.toSorted((one, other) => meanOf(of(other)) - meanOf(of(one)))[0] ?? ''
      const coverage = meanOf(tables.map((table) => table['pba']?.[horizon]?.coverage ?? 0))
      const mean = meanOf(of('pba'))
      const spread = Math.sqrt(meanOf(of('pba').map((acc) => (acc - mean) ** 2)))
      const ours = `${mean.toFixed(2)} ± ${spread.toFixed(2)}  covers ${coverage.toFixed(1)} %`
      return `${horizon} ${family.padEnd(16)} ${ours}  ${best} ${meanOf(of(best)).toFixed(2)}`
    }),
  )
}

/** Reports how well the duration of transfers of a minute was forecast: the median and the 90th percentile of the relative errors. */
export function transferLines(transfers: ReadonlyMap<string, readonly TransferErrors[]>): readonly string[] {
  return [...transfers].flatMap(([family, all]) => {
    const errorAt = (name: string, level: number): string => {
      const sorted = all.flatMap((errors) => errors[name] ?? []).toSorted((one, other) => one - other)
      return (100 * (sorted[Math.floor(level * sorted.length)] ?? 0)).toFixed(1)
    }
    if (all.every(({ pba = [] }) => pba.length === 0)) return []
    const names = Object.keys(all[0] ?? {}).toReversed()
    return [`minute ${family.padEnd(12)} ${names.map((name) => `${name} ${errorAt(name, 0.5)} / ${errorAt(name, 0.9)}`).join('  ')}`]
  })
}

/** Reports the mean errors over all traces in which round trips, windows or losses were measured. */
export function pathLines(paths: ReadonlyMap<string, readonly PathErrors[]>): readonly string[] {
  return [...paths].flatMap(([family, all]) => {
    const measured = all.filter((errors) => Object.keys(errors).length > 0)
    return Object.entries(measured[0] ?? {}).map(([figure, errors]) => {
      const mean = (name: string): string => meanOf(measured.flatMap((one) => one[figure]?.[name] ?? [])).toFixed(2)
      return `path ${family.padEnd(14)} ${figure.padEnd(8)} ${Object.keys(errors)
        .map((name) => `${name} ${mean(name)}`)
        .join('  ')}`
    })
  })
}
