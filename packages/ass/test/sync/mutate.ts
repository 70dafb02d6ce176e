import type { SeededRandom } from '@dwcp/sim'

/** Changes, cuts, removes or inserts bytes of a message, behind the tag of its fleet. */
export function mutate(bytes: Uint8Array, random: SeededRandom): Uint8Array {
  const at = 4 + random.below(Math.min(bytes.length - 4, random.chance(0.5) ? 24 : Infinity))
  const kind = random.below(6)
  if (kind === 0) return bytes.slice(0, at)
  if (kind === 1) return Buffer.concat([bytes.subarray(0, at), bytes.subarray(at + 1 + random.below(8))])
  if (kind === 2) return Buffer.concat([bytes.subarray(0, at), Buffer.alloc(1 + random.below(8), 0xff), bytes.subarray(at)])
  const mutant = new Uint8Array(bytes)
  for (const place of [at, 4 + random.below(bytes.length * 2)]) mutant[place] = random.below(random.chance(0.5) ? 12 : 256)
  return mutant
}
