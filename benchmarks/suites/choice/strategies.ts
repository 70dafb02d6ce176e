import { type Cost, type CostModel, finishMs, MethodChooser, pagesWorthSampling, withoutOldContent } from '@dwcp/hde/internal/choice'
import type { RegionCosts } from './cost-table.js'

/** Chooses the method for a region, and says how long the sampling takes. A strategy sees the regions of one group in order. */
export type Strategy = (row: RegionCosts) => { readonly index: number; readonly samplingMs: number }

/** Chooses the best method by the first timing. It is judged by the second, so that a lucky timing does not flatter it. */
export function oracle(bytesPerSecond: number): Strategy {
  return ({ first }) => ({ index: leastOf(first, (cost) => finishMs(cost, bytesPerSecond)), samplingMs: 0 })
}

/** Chooses as an encoder does: sampling costs time, and the model learns from the result of each choice. */
export function learned(model: CostModel, bytesPerSecond: number): Strategy {
  const chooser = new MethodChooser(model, { explorationRatio: 0.01 })
  return (row) => {
    const { features, hasOld, payloadBytes, allowed, second } = row
    const question = { hasOld, payloadBytes, allowed, bytesPerSecond, mayExplore: true }
    const looks = pagesWorthSampling(payloadBytes, chooser.roughMs(question)) > 0
    const choice = chooser.choose(looks ? { ...question, features } : question)
    const index = allowed.indexOf(choice.method)
    const cost = second[index]
    if (cost !== undefined) chooser.learn(choice, cost.encodeMs, cost.bytes)
    return { index, samplingMs: looks ? row.samplingMs : 0 }
  }
}

/** Uses one method for all regions. For a region without old content it uses the same level without old content. */
export function fixed(method: number): Strategy {
  return ({ allowed }) => ({ index: allowed.indexOf(allowed.includes(method) ? method : withoutOldContent(method)), samplingMs: 0 })
}

/** Returns the total time for the regions of one group, by the second timing. */
export function totalMs(rows: readonly RegionCosts[], strategy: Strategy, timeOf: (cost: Cost, samplingMs: number) => number): number {
  return rows.reduce((sum, row) => {
    const { index, samplingMs } = strategy(row)
    const cost = row.second[index]
    return sum + (cost === undefined ? 0 : timeOf(cost, samplingMs))
  }, 0)
}

function leastOf(costs: readonly Cost[], timeOf: (cost: Cost) => number): number {
  const times = costs.map(timeOf)
  return times.indexOf(Math.min(...times))
}
