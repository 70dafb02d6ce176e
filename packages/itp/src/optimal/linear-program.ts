import type { Highs } from 'highs'

/** A variable and its factor in a sum. */
export interface Term {
  readonly variable: number
  readonly factor: number
}

/** Returns the terms of a plain sum. */
export const sumOf = (variables: readonly number[]): readonly Term[] => variables.map((variable) => ({ variable, factor: 1 }))

/** Maximises a sum of variables, under bounds for other sums. HiGHS solves it (Huangfu and Hall 2018). */
export class LinearProgram {
  readonly #variables: { readonly worth: number; readonly most: number; readonly isWhole: boolean }[] = []
  readonly #rows: { readonly terms: readonly Term[]; readonly least: number; readonly most: number }[] = []

  /** Adds a variable from 0 to `most`. @param worth - Its factor in the sum that is maximised. @returns its number */
  variable(worth: number, most: number, isWhole: boolean): number {
    return this.#variables.push({ worth, most, isWhole }) - 1
  }

  atMost(most: number, terms: readonly Term[]): void {
    if (terms.length > 0) this.#rows.push({ terms, least: Number.NEGATIVE_INFINITY, most })
  }

  equal(sum: number, terms: readonly Term[]): void {
    if (terms.length > 0) this.#rows.push({ terms, least: sum, most: sum })
  }

  /** @returns the value of each variable, the sum, and whether it is proven to be the largest. */
  async solve(timeoutMs: number): Promise<{ readonly values: Float64Array; readonly worth: number; readonly isProven: boolean }> {
    loaded ??= load()
    const highs = await loaded
    const starts = [0]
    for (const { terms } of this.#rows) starts.push((starts.at(-1) ?? 0) + terms.length)
    const entries = this.#rows.flatMap(({ terms }) => terms)
    const { continuous, integer } = highs.constants.variableType
    using model = highs.createModel({
      numCols: this.#variables.length,
      numRows: this.#rows.length,
      sense: highs.constants.objectiveSense.maximize,
      colCost: this.#variables.map(({ worth }) => worth),
      colLower: this.#variables.map(() => 0),
      colUpper: this.#variables.map(({ most }) => most),
      rowLower: this.#rows.map(({ least }) => least),
      rowUpper: this.#rows.map(({ most }) => most),
      matrix: {
        format: 'csr',
        numRows: this.#rows.length,
        numCols: this.#variables.length,
        starts,
        indices: entries.map(({ variable }) => variable),
        values: entries.map(({ factor }) => factor),
      },
      integrality: this.#variables.map(({ isWhole }) => (isWhole ? integer : continuous)),
    })
    // By default, HiGHS calls a solution optimal that is within 0.01 % of the optimum.
    model.options.set({ output_flag: false, time_limit: timeoutMs / 1000, mip_rel_gap: 0, mip_abs_gap: 0 })
    model.run()
    const isProven = model.getModelStatus() === highs.constants.modelStatus.optimal
    return { values: Float64Array.from(model.getSolution().colValue), worth: model.getObjectiveValue(), isProven }
  }
}

let loaded: Promise<Highs> | undefined

async function load(): Promise<Highs> {
  type Loader = () => Promise<Highs>
  // By Node's rules the package has the types of its CommonJS build, where the function is the property `default`. By a bundler's it has not.
  const highs: { readonly default: Loader | { readonly default: Loader } } = await import('highs')
  return await (typeof highs.default === 'function' ? highs.default : highs.default.default)()
}
