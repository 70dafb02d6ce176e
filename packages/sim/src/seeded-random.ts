import type { Random } from '@dwcp/interface/internal'

/**
 * A random generator (sfc32 of Chris Doty-Humphrey's PractRand) that can be split into named streams. A stream depends only on the seed and
 * its name, so a node that draws one more number, or a new node, does not change the numbers of others. Do not use it for secrets.
 */
export class SeededRandom implements Random {
  readonly #low: number
  readonly #high: number
  #a: number
  #b: number
  #c: number
  #counter = 1

  /** @param seed - A safe integer of at least 0. */
  constructor(seed: number) {
    if (!Number.isSafeInteger(seed) || seed < 0) throw new RangeError(`A seed is a safe integer of at least 0, not ${seed}`)
    this.#low = seed >>> 0
    this.#high = Math.floor(seed / 2 ** 32)
    this.#a = mix(this.#low)
    this.#b = mix(this.#high ^ 0x9e3779b9)
    this.#c = mix(this.#a ^ this.#b)
    // These twelve rounds are the author's seeding. After them each bit of the seed has affected each bit of the state.
    for (let round = 0; round < 12; round++) this.uint32()
  }

  /** Gives the stream with this name. It does not depend on the numbers that were drawn before. */
  stream(name: string): SeededRandom {
    let low = this.#low
    let high = this.#high
    for (let i = 0; i < name.length; i++) {
      const unit = name.charCodeAt(i)
      low = mix(low ^ unit)
      high = mix(high + Math.imul(unit, 0x9e3779b1))
    }
    return new SeededRandom((high & 0x1fffff) * 2 ** 32 + mix(low ^ name.length))
  }

  uint32(): number {
    const sum = (this.#a + this.#b + this.#counter) | 0
    this.#counter = (this.#counter + 1) | 0
    this.#a = this.#b ^ (this.#b >>> 9)
    this.#b = (this.#c + (this.#c << 3)) | 0
    this.#c = (((this.#c << 21) | (this.#c >>> 11)) + sum) | 0
    return sum >>> 0
  }

  /** A uniform number in [0, 1), in steps of 2^-32. */
  unit(): number {
    return this.uint32() / 2 ** 32
  }

  /** A uniform integer in [0, bound). Its bias of at most bound / 2^32 does not matter here. */
  below(bound: number): number {
    return Math.floor(this.unit() * bound)
  }

  /** Returns true with the probability `ratio`. For 0 and 1 it draws no number. */
  chance(ratio: number): boolean {
    return ratio > 0 && (ratio >= 1 || this.unit() < ratio)
  }

  /** Picks one of `items`; undefined if there are none. */
  pick<Item>(items: readonly Item[]): Item | undefined {
    return items[this.below(items.length)]
  }
}

/** The finaliser of MurmurHash3, in which each bit of the input changes half of the output's bits on average. */
function mix(word: number): number {
  let mixed = word | 0
  mixed = Math.imul(mixed ^ (mixed >>> 16), 0x85ebca6b)
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35)
  return (mixed ^ (mixed >>> 16)) >>> 0
}
