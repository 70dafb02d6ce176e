/**
 * A rateless invertible Bloom lookup table (Yang, Gilad and Alizadeh, SIGCOMM 2024). A set has an endless sequence of cells, and about 1.4
 * cells per differing item decode a difference. A cell is two words: the XOR of 40-bit fingerprints and of their 24-bit checks. It needs
 * no count, because the decoder can look up whether a fingerprint is its own.
 */
import type { KeyedSet } from './keyed-set.js'

export const WORDS_PER_CELL = 2

/** Returns the first `count` cells of a set. */
export function cellsOf(set: KeyedSet, count: number): Uint32Array {
  const words = new Uint32Array(count * WORDS_PER_CELL)
  for (let index = 0; index < set.items.length; index++) toggle(words, set.fingerprint(index))
  return words
}

/** Returns the fingerprints that only one of the two sets has, or undefined if the cells do not suffice. */
export function decodeDifference(own: KeyedSet, theirs: readonly number[]): Set<number> | undefined {
  const count = theirs.length / WORDS_PER_CELL
  const words = cellsOf(own, count).map((word, at) => word ^ (theirs[at] ?? 0))
  const found = new Set<number>()
  const candidates = Array.from({ length: count }, (_, cell) => cell)
  for (let cell = candidates.pop(); cell !== undefined; cell = candidates.pop()) {
    const high = words[2 * cell] ?? 0
    const low = words[2 * cell + 1] ?? 0
    if (low !== secondWord(high, low >>> 24)) continue
    const fingerprint = high * 256 + (low >>> 24)
    // Crafted cells could be peeled for ever. Honest ones give each fingerprint once, and at most one per cell.
    if (found.has(fingerprint) || found.size === count) return undefined
    found.add(fingerprint)
    toggle(words, fingerprint, candidates)
  }
  return words.every((word) => word === 0) ? found : undefined
}

/** Adds a fingerprint to its cells, or removes it. It lies in cell i with a probability of 1 / (1 + i / 2). */
function toggle(words: Uint32Array, fingerprint: number, touched?: number[]): void {
  const high = Math.floor(fingerprint / 256)
  const low = secondWord(high, fingerprint - high * 256)
  for (let cell = 0, state = high | 0; 2 * cell < words.length;) {
    words[2 * cell] = (words[2 * cell] ?? 0) ^ high
    words[2 * cell + 1] = (words[2 * cell + 1] ?? 0) ^ low
    touched?.push(cell)
    state = (state + (low | 1)) | 0
    cell += Math.ceil((cell + 1.5) * (65_536 / Math.sqrt(mix(state) + 0.5) - 1))
  }
}

/** The last byte of a fingerprint, followed by its check. */
const secondWord = (high: number, last: number): number => ((last << 24) | (mix(mix(high) + last + 1) >>> 8)) >>> 0

/** The finaliser of MurmurHash3. */
function mix(word: number): number {
  const first = Math.imul(word ^ (word >>> 16), 0x85ebca6b)
  const second = Math.imul(first ^ (first >>> 13), 0xc2b2ae35)
  return (second ^ (second >>> 16)) >>> 0
}
