import { seededRandom } from '@dwcp/base'

/** A seeded random generator, so that a failed run can be repeated. */
export interface Chance {
  readonly seed: number
  /** Returns a random number from 0 up to, but not including, 1. */
  fraction(): number
  pick<T>(values: readonly T[]): T
  /** Returns an endless source of the values in random order. Each value comes once before any comes again. */
  deck<T>(values: readonly T[]): () => T
}

/** Creates a generator with the seed of the environment (DWCP_SEED), or with a new one. */
export function openChance(): Chance {
  const given = process.env['DWCP_SEED']
  const seed = given === undefined ? (crypto.getRandomValues(new Uint32Array(1))[0] ?? 1) : Number(given) >>> 0
  const fraction = seededRandom(seed)
  const pick = <T>(values: readonly T[]): T => {
    const value = values[Math.floor(fraction() * values.length)]
    if (value === undefined) throw new RangeError('nothing to pick from')
    return value
  }
  return {
    seed,
    fraction,
    pick,
    deck<T>(values: readonly T[]) {
      let left: T[] = []
      return () => {
        if (left.length === 0) left = [...values]
        const value = pick(left)
        left.splice(left.indexOf(value), 1)
        return value
      }
    },
  }
}
