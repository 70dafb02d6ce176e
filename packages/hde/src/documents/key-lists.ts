import { corrupt } from '../errors.js'
import { codeInteger, integerOdds } from './integers.js'
import type { Odds } from './range-coder.js'
import { type Session, SHARED } from './session.js'
import { TextColumn } from './text-column.js'

type Keys = readonly string[]

/** Codes the keys of maps in one column. Each list of keys is one that the column already had, or a new one, coded as texts. */
export class KeyLists {
  readonly #known: Keys[]
  /** The index of each known list by its JSON text. Only a writer needs it. */
  readonly #indexes: Map<string, number>
  readonly #odds: Odds
  readonly #counts: Odds
  readonly #keys: TextColumn

  constructor(parent?: KeyLists) {
    this.#known = parent === undefined ? [] : [...parent.#known]
    this.#indexes = new Map(parent === undefined ? [] : parent.#indexes)
    this.#odds = parent === undefined ? integerOdds() : parent.#odds.slice()
    this.#counts = parent === undefined ? integerOdds() : parent.#counts.slice()
    this.#keys = parent === undefined ? new TextColumn() : parent.#keys.fork()
  }

  code(session: Session, count: number, tuples: readonly Keys[]): Keys[] {
    const { coder } = session
    const rows: number[] = []
    const fresh: number[] = []
    const newKeys: string[] = []
    const known = this.#known.length
    const names = coder.writing ? tuples.map((keys) => JSON.stringify(keys)) : []
    const isUniform =
      count > 1 && coder.bit(session.shared, SHARED.uniform, coder.writing && names.every((name) => name === names[0]) ? 1 : 0) === 1
    for (let row = 0; row < (isUniform ? 1 : count); row += 1) {
      const wanted = coder.writing ? this.#indexes.get(names[row] ?? '') : undefined
      const index = codeInteger(coder, this.#odds, wanted === undefined ? 0 : wanted + 1)
      if (index > known + fresh.length) throw corrupt('a reference to keys that do not exist')
      rows.push(index === 0 ? known + fresh.length : index - 1)
      if (index > 0) continue
      const length = codeInteger(coder, this.#counts, tuples[row]?.length ?? 0)
      session.budget.spendNodes(length)
      if (coder.writing) {
        this.#indexes.set(names[row] ?? '', known + fresh.length)
        newKeys.push(...(tuples[row] ?? []))
      }
      fresh.push(length)
    }
    const keyCount = fresh.reduce((sum, length) => sum + length, 0)
    const keys = this.#keys.code(session, keyCount, newKeys)
    let at = 0
    for (const length of fresh) {
      this.#known.push(keys.slice(at, at + length))
      at += length
    }
    return Array.from({ length: count }, (_, row) => this.#known[rows[isUniform ? 0 : row] ?? 0] ?? [])
  }
}
