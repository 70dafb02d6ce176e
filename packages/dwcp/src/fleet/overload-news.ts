import type { Clock } from '@dwcp/interface'
import type { FleetRecord, NodeMetadata } from './fleet-messages.js'
import type { FleetRecords } from './fleet-view.js'
import { SMALL_FLEET } from './news-delays.js'
import { STARVED } from './starvation-watch.js'

/** So many starved nodes show that the fleet is overloaded. */
const STARVED_LISTED = 3
/** The longest that a starved node leaves it to others to say so. */
const WAIT_MS = 60_000
/** Those that have spoken recover together. They take their words back about this far apart, or that would be the next overload. */
const GAP_MS = 10_000

interface News {
  readonly metadata: NodeMetadata
  readonly records: FleetRecords
}

/**
 * Keeps a large fleet from telling itself that it is overloaded. If each starved node said so, each would have to verify the word of all
 * others, and none would recover. So a few speak for all, and do it in their membership records, which cost less than a write to the shared
 * state. Links look slow or broken meanwhile, and stay as they were published.
 */
export class OverloadNews {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  #saysStarved = false
  /** When this node says the opposite, if that is true by then. */
  #dueMs: number | undefined

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock
  }

  get isWaiting(): boolean {
    return this.#dueMs !== undefined
  }

  /** Returns what to publish of the node's news, after `told`. `starved` counts the other members that say so. */
  choose({ metadata, records }: News, told: FleetRecords, fleet: { readonly members: number; readonly starved: number }): News {
    if (fleet.members <= SMALL_FLEET) {
      this.#saysStarved = false
      this.#dueMs = undefined
      return { metadata, records }
    }
    const nowMs = this.#clock.monotonicMs()
    const isKnown = fleet.starved >= STARVED_LISTED
    const isLink = ([key]: readonly [string, FleetRecord]): boolean => key.startsWith('links')
    const chosen = new Map(isKnown ? [...[...records].filter((entry) => !isLink(entry)), ...[...told].filter(isLink)] : records)
    const own = records.get('warnings')
    const isStarved = own !== undefined && 'warnings' in own && own.warnings.some(({ kind }) => kind === STARVED.kind)
    if (isStarved) {
      const rest = { ...own, warnings: own.warnings.filter(({ kind }) => kind !== STARVED.kind) }
      if (rest.warnings.length > 0 || rest.unloaded) chosen.set('warnings', rest)
      else chosen.delete('warnings')
    }
    // The number of starved nodes that are due grows by the same factor each second, so the first few are heard before the many speak.
    const waitMs = (): number =>
      isStarved ? WAIT_MS * (1 + Math.log(Math.random()) / Math.log(fleet.members)) : GAP_MS * fleet.starved * Math.random()
    this.#dueMs = isStarved === this.#saysStarved || (isStarved && isKnown) ? undefined : (this.#dueMs ?? nowMs + waitMs())
    if (nowMs >= (this.#dueMs ?? Infinity)) {
      this.#saysStarved = isStarved
      this.#dueMs = undefined
    }
    return { metadata: this.#saysStarved ? { ...metadata, isStarved: true } : metadata, records: chosen }
  }
}
