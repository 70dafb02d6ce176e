import type { MemberState, NodeId } from '@dwcp/interface'
import type { SwimContext } from './context.js'
import type { Accusation, Claim, Version } from './messages.js'

export interface Entry {
  readonly claim: Claim
  /** The hash of the member's name, which gives its bucket and its places on the rings. */
  readonly place: number
  state: MemberState
  /** What this member tells those who still take a gone member for alive. It is kept so that it is signed only once. */
  hearsay?: Accusation
}

/** Three rings give six neighbours, which connect 1,000 members in about six hops. */
const RINGS = [1, 2, 3]

/** The other members, and which of them are this member's neighbours. */
export class MemberTable {
  readonly #context: SwimContext
  readonly #entries = new Map<NodeId, Entry>()
  /** Since when members are gone, the oldest first. */
  readonly goneAtMs: Map<NodeId, number> = new Map()
  /** Members that have failed this member's own probe. The next ones on the rings take their places. */
  readonly #bypassed = new Set<NodeId>()
  #neighbours: readonly NodeId[] | undefined
  #digest = 0

  constructor(context: SwimContext) {
    this.#context = context
  }

  get liveCount(): number {
    return this.#entries.size - this.goneAtMs.size
  }

  get(id: NodeId): Entry | undefined {
    return this.#entries.get(id)
  }

  isLive(id: NodeId): boolean {
    return this.#entries.has(id) && !this.goneAtMs.has(id)
  }

  live(): Entry[] {
    return [...this.#entries.values()].filter(({ state }) => state !== 'gone')
  }

  /** The digest of all live members, including this one. */
  digest(own: Claim): number {
    return (this.#digest ^ versionHash(placeOf(own.id), own)) >>> 0
  }

  /** Lists a claim. @returns false if there is no room for it. */
  put(claim: Claim): boolean {
    const former = this.#entries.get(claim.id)
    if (!former && this.#entries.size >= this.#context.tuning.membersMax) {
      const [oldest] = this.goneAtMs.keys()
      if (oldest === undefined) return false
      this.remove(oldest)
    }
    // A new claim of a live member moves nobody on the rings.
    const neighbours = this.isLive(claim.id) && !claim.hasLeft && !this.#bypassed.has(claim.id) ? this.#neighbours : undefined
    if (former) this.#enter(former, 'gone')
    const entry: Entry = { claim, place: placeOf(claim.id), state: 'gone' }
    this.#entries.set(claim.id, entry)
    this.setState(entry, claim.hasLeft ? 'gone' : 'alive')
    this.#neighbours = neighbours
    return true
  }

  setState(entry: Entry, state: MemberState): void {
    this.#enter(entry, state)
    this.goneAtMs.delete(entry.claim.id)
    if (state === 'gone') this.goneAtMs.set(entry.claim.id, this.#context.nowMs)
    this.#context.outputs.push({ kind: 'member', claim: entry.claim, state })
  }

  remove(id: NodeId): void {
    const entry = this.#entries.get(id)
    if (!entry) return
    this.#enter(entry, 'gone')
    this.#entries.delete(id)
    this.goneAtMs.delete(id)
    this.#context.outputs.push({ kind: 'member', claim: entry.claim, state: 'unlisted' })
  }

  bypass(id: NodeId): void {
    this.#bypassed.add(id)
    this.#neighbours = undefined
  }

  /** The members next to this one on each ring, or all in a small fleet. The first one is its successor on the first ring. */
  neighbours(): readonly NodeId[] {
    if (this.#neighbours) return this.#neighbours
    const candidates = this.live().filter(({ claim }) => !this.#bypassed.has(claim.id))
    const adjacent = RINGS.flatMap((ring) => adjacentOn(ring, placeOf(this.#context.self), candidates))
    if (candidates.length <= 2 * RINGS.length) adjacent.push(...candidates)
    this.#neighbours = [...new Set(adjacent)].map(({ claim }) => claim.id)
    return this.#neighbours
  }

  #enter(entry: Entry, state: MemberState): void {
    if ((entry.state === 'gone') !== (state === 'gone')) {
      this.#digest ^= versionHash(entry.place, entry.claim)
      this.#bypassed.delete(entry.claim.id)
      this.#neighbours = undefined
    }
    entry.state = state
  }
}

export function placeOf(id: NodeId): number {
  let hash = 0
  for (let index = 0; index < id.length; index += 1) hash = mix(hash + id.charCodeAt(index))
  return hash
}

export const versionHash = (place: number, { incarnation }: Version): number => mix(place ^ mix(incarnation))

function adjacentOn(ring: number, ownPlace: number, entries: readonly Entry[]): Entry[] {
  const origin = mix(ownPlace + ring)
  const adjacent: Entry[] = []
  let least = 2 ** 32
  let most = -1
  for (const entry of entries) {
    const distance = (mix(entry.place + ring) - origin) >>> 0
    if (distance < least) [least, adjacent[0]] = [distance, entry]
    if (distance > most) [most, adjacent[1]] = [distance, entry]
  }
  return adjacent
}

/** The 32-bit finalizer of MurmurHash3. */
function mix(value: number): number {
  const first = Math.imul(value ^ (value >>> 16), 0x85ebca6b)
  const second = Math.imul(first ^ (first >>> 13), 0xc2b2ae35)
  return (second ^ (second >>> 16)) >>> 0
}
