import { seededRandom } from '@dwcp/base'

/** A seeded generator of uniform integers from 0 up to the given limit, which is not included. */
export function seeded(seed: number): (below: number) => number {
  const fraction = seededRandom(seed)
  return (below) => (fraction() * 2 ** 32) % below
}
