import type { MemberId } from './quorum.js'

/** A seed from the member's name (FNV-1a), so that members have different election timeouts. */
export function seedOf(id: MemberId): number {
  let seed = 0x811c9dc5
  for (const character of id) seed = Math.imul(seed ^ (character.codePointAt(0) ?? 0), 0x01000193)
  return seed >>> 0
}

/** A number from 0 up to 1 for each name. Knuth's multiplicative hashing spreads the seeds of similar names. */
export const hashOf = (id: MemberId): number => (Math.imul(seedOf(id), 0x9e3779b1) >>> 0) / 2 ** 32
