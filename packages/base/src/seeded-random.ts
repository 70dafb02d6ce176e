/** Returns a generator of numbers from 0 to 1 that depend only on the seed: Mulberry32 (T. Ettinger 2017). */
export function seededRandom(seed: number): () => number {
  let state = seed >>> 0
  return () => {
    state = (state + 0x6d2b79f5) >>> 0
    let mixed = Math.imul(state ^ (state >>> 15), state | 1)
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61)
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32
  }
}

/** Returns a generator of whole numbers from 0 to below its `bound`, which depend only on the seed. */
export function seededIntegers(seed: number): (bound: number) => number {
  const next = seededRandom(seed)
  return (bound) => Math.floor(next() * bound)
}
