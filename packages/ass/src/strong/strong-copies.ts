import { isUint8Array } from 'node:util/types'
import type { Version } from '../crdt/resolve.js'
import type { Replica } from '../replica/replica.js'
import { spaceOf } from '../spaces.js'
import type { StrongEntry } from './map-machine.js'

/** Which write of a key counts: a strong `entry`, or without one the eventual value, which follows the strong writes up to `rank`. */
export interface Precedence {
  readonly rank: number
  readonly entry?: StrongEntry
}

const NEVER_STRONG: Precedence = { rank: 0 }
/** A rank counts at most as this plus the time of its write. So after a liar's rank there is always a higher one. */
const RANK_BASE = 2 ** 48

/**
 * Copies of strong writes in eventual state, for the nodes outside the group. The highest rank wins, so any member may copy a write at
 * any time, and a late copy never replaces a newer value.
 */
export class StrongCopies {
  readonly #replica: Replica

  constructor(replica: Replica) {
    this.#replica = replica
  }

  get(map: string, key: string): Precedence {
    let best = NEVER_STRONG
    for (const version of this.#replica.versions(spaceOf('strong', map), key)) {
      const next = precedenceOf(version)
      if (next.rank > best.rank || (next.rank === best.rank && next.entry === undefined)) best = next
    }
    return best
  }

  keys(map: string): readonly string[] {
    return this.#replica.keys(spaceOf('strong', map))
  }

  copy(map: string, key: string, { rank, author, timeMs, value }: StrongEntry): void {
    if (this.get(map, key).rank < rank) this.#replica.set(spaceOf('strong', map), key, [rank, author, timeMs, value])
  }

  /** Removes the copies of a key that the log has forgotten, and the eventual value that its last strong write has replaced. */
  forget(map: string, key: string, { rank, timeMs }: StrongEntry): void {
    const copy = this.get(map, key)
    const values = spaceOf('map', map)
    // A log that is applied again after a restart finds the key written anew.
    if (copy.rank > rank || (copy.rank === rank && copy.entry === undefined)) return
    if (this.#replica.versions(values, key).every((version) => version.timeMs <= timeMs)) this.#replica.delete(values, key)
    this.#replica.delete(spaceOf('strong', map), key)
  }

  /** Lets the eventual value of a key count again. */
  supersede(map: string, key: string, rank: number): void {
    this.#replica.set(spaceOf('strong', map), key, [rank])
  }
}

function precedenceOf(version: Version): Precedence {
  const [claimed, author, timeMs, value]: readonly unknown[] = Array.isArray(version.value) ? version.value : []
  if (typeof claimed !== 'number' || !Number.isSafeInteger(claimed)) return NEVER_STRONG
  const rank = Math.min(claimed, RANK_BASE + Math.floor(version.timeMs))
  const isCopy = typeof author === 'string' && typeof timeMs === 'number' && isUint8Array(value)
  return isCopy ? { rank, entry: { rank, author, timeMs, value } } : { rank }
}
