import { type CostFit, type CostModel, OLD_PAGES_FEATURE, PAGE_FEATURES, PAGE_METHODS, placeOf, termsOf } from '@dwcp/hde/internal/choice'
import type { RegionCosts } from './cost-table.js'
import { solve } from './linear-equations.js'

const FIGURES = 3
/** Logarithms are at least this, because a cost of 0 has none. */
const LEAST_LOG = -14
/** The variance of the noise. Cross-validation over groups chose it from 0.15, 0.5 and 1. */
const NOISE = 0.5
/** The prior variance of each feature's linear weight. Cross-validation over groups chose it from 0.01, 0.03, 0.1 and 0.3. */
const LINEAR_VARIANCE = 0.03
/** The number of regions that the kernel compares the others with. 32 to 200 are equally good in cross-validation. */
const LANDMARKS = 32
/** Keeps the equations solvable if two landmarks are almost equal. */
const JITTER = 1e-4
/** A method with fewer measured regions than this is left out. */
const LEAST_ROWS = 5
/** This is added to each standard deviation, so that an almost constant feature is not scaled up. */
const LEAST_DEVIATION = 1e-2
/** The first features describe the pages alone. The others compare them with an earlier version, so they mean nothing without one. */
const FEATURES_WITHOUT_OLD = 7
/**
 * In training data for pages with an earlier version, at least this share of the pages has one. Regions with fewer, but some, are left out,
 * because the model predicts the cost of the two kinds of pages separately.
 */
const MOSTLY_OLD = 0.8

/**
 * Fits costs by kernel ridge regression on the lesser of both timings of each region, separately for pages with and without an earlier
 * version. Page deltas are learned for pages without one too, because they can build on what other pages hold.
 */
export function trainModel(rows: readonly RegionCosts[]): Omit<CostModel, 'version' | 'machine'> {
  const all = [...PAGE_FEATURES.keys()]
  const heldRatio = ({ features }: RegionCosts): number => features[OLD_PAGES_FEATURE] ?? 0
  return {
    features: [...PAGE_FEATURES],
    methods: PAGE_METHODS.map(({ name }) => name),
    withoutOld: fitOf(
      rows.filter((row) => heldRatio(row) === 0),
      all.slice(0, FEATURES_WITHOUT_OLD),
    ),
    withOld: fitOf(
      rows.filter((row) => heldRatio(row) >= MOSTLY_OLD),
      all.filter((feature) => feature !== OLD_PAGES_FEATURE),
    ),
  }
}

function fitOf(rows: readonly RegionCosts[], uses: readonly number[]): CostFit {
  const columns = uses.map((feature) => rows.map(({ features }) => features[feature] ?? 0))
  const means = columns.map(mean)
  const scales = columns.map(
    (values, at) => 1 / (Math.sqrt(mean(values.map((value) => (value - (means[at] ?? 0)) ** 2))) + LEAST_DEVIATION),
  )
  const places = rows.map(({ features }) => placeOf({ uses, means, scales }, features))
  const chosen = landmarksOf(places)
  const landmarks = chosen.flat()
  const penalty = penaltyOf(uses.length, chosen)
  const terms = places.map((place) => termsOf({ landmarks }, place))
  const centres = (terms[0] ?? []).map((_, at) => mean(terms.map((row) => row[at] ?? 0)))
  const centred = terms.map((row) => row.map((term, at) => term - (centres[at] ?? 0)))
  const often = groupSizes(rows)
  const methods = [...PAGE_METHODS.keys()].filter(
    (method) => method !== 0 && rows.filter(({ allowed }) => allowed.includes(method)).length >= LEAST_ROWS,
  )
  const weights = methods.flatMap((method) =>
    Array.from({ length: FIGURES }, (_, figure) => {
      const known = rows.flatMap((row, index) => {
        const value = figuresOf(row, method)?.[figure]
        // All groups weigh the same. Otherwise the model would be good for the largest group only.
        const weight = rows.length / often.size / (often.get(row.group) ?? 1)
        return value === undefined ? [] : [{ value, weight, terms: centred[index] ?? [] }]
      })
      return ridge(known, penalty)
    }).flat(),
  )
  return { uses, means, scales, landmarks, centres, methods, weights }
}

/** Takes the place nearest to the middle first, then always the one farthest from all that were taken. */
function landmarksOf(places: readonly (readonly number[])[]): readonly (readonly number[])[] {
  const squareTo = (one: readonly number[], other: readonly number[]): number =>
    one.reduce((sum, value, at) => sum + (value - (other[at] ?? 0)) ** 2, 0)
  const fromMiddle = places.map((place) => squareTo(place, []))
  const taken: (readonly number[])[] = []
  let next = places[fromMiddle.indexOf(Math.min(...fromMiddle))]
  const nearest = places.map(() => Number.POSITIVE_INFINITY)
  while (next !== undefined && taken.length < Math.min(LANDMARKS, places.length)) {
    taken.push(next)
    for (const [at, place] of places.entries()) nearest[at] = Math.min(nearest[at] ?? 0, squareTo(place, next))
    next = places[nearest.indexOf(Math.max(...nearest))]
  }
  return taken
}

/** The penalty on squared weights. It gives the linear part and the kernel part the variances that a Gaussian process would give them. */
function penaltyOf(features: number, landmarks: readonly (readonly number[])[]): readonly (readonly number[])[] {
  const width = features + landmarks.length
  const flat = landmarks.flat()
  return Array.from({ length: width }, (_, row) => {
    const near = row < features ? [] : termsOf({ landmarks: flat }, landmarks[row - features] ?? [])
    return Array.from({ length: width }, (_each, column) => {
      if (row < features) return row === column ? NOISE / LINEAR_VARIANCE : 0
      return column < features ? 0 : NOISE * ((near[column] ?? 0) + (row === column ? JITTER : 0))
    })
  })
}

interface Sample {
  readonly value: number
  readonly weight: number
  readonly terms: readonly number[]
}

/** Solves the regression. The result is the mean, then a weight for each term. */
function ridge(samples: readonly Sample[], penalty: readonly (readonly number[])[]): readonly number[] {
  const size = penalty.length + 1
  const matrix = new Float64Array(size * size)
  const right = new Float64Array(size)
  for (const { value, weight, terms } of samples) {
    const row = [1, ...terms]
    for (const [at, first] of row.entries()) {
      right[at] = (right[at] ?? 0) + weight * first * value
      for (const [other, second] of row.entries()) matrix[at * size + other] = (matrix[at * size + other] ?? 0) + weight * first * second
    }
  }
  for (const [row, values] of penalty.entries()) {
    for (const [column, value] of values.entries()) {
      const at = (row + 1) * size + column + 1
      matrix[at] = (matrix[at] ?? 0) + value
    }
  }
  return [...solve(matrix, right)]
}

function figuresOf({ payloadBytes, allowed, first, second }: RegionCosts, method: number): readonly number[] | undefined {
  const cost = first[allowed.indexOf(method)]
  const again = second[allowed.indexOf(method)]
  if (cost === undefined || again === undefined) return undefined
  const encodeMs = Math.min(cost.encodeMs, again.encodeMs)
  const decodeMs = Math.min(cost.decodeMs, again.decodeMs)
  const figures = [(encodeMs * 1e6) / payloadBytes, cost.bytes / payloadBytes, (decodeMs * 1e6) / payloadBytes]
  return figures.map((value) => Math.max(LEAST_LOG, Math.log2(value)))
}

function groupSizes(rows: readonly RegionCosts[]): ReadonlyMap<string, number> {
  const sizes = new Map<string, number>()
  for (const { group } of rows) sizes.set(group, (sizes.get(group) ?? 0) + 1)
  return sizes
}

function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / Math.max(1, values.length)
}
