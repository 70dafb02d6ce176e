import type { Clock, NodeId } from '@dwcp/interface'
import type { FleetRecord } from './fleet-messages.js'
import type { FleetRecords } from './fleet-view.js'
import { STARVED_KIND } from './starvation-watch.js'

/** So many starved nodes show that the fleet is overloaded. */
const STARVED_LISTED = 3
/** The longest that a starved node leaves it to others to say so. */
const WAIT_MS = 60_000

interface OverloadParts {
  readonly self: NodeId
  readonly clock: Pick<Clock, 'monotonicMs'>
  /** The warnings that this node knows of. */
  readonly warnings: () => readonly { readonly kind: string; readonly node: NodeId }[]
}

/**
 * Keeps a large fleet from telling itself that it is overloaded. If each starved node said so, each would have to verify the word of all
 * others, and none would recover. So a few speak for all, and links, which look slow or broken then, stay as they were published.
 */
export class OverloadNews {
  readonly #parts: OverloadParts
  /** When this node says that it is starved, unless enough others have. */
  #dueMs: number | undefined

  constructor(parts: OverloadParts) {
    this.#parts = parts
  }

  get isWaiting(): boolean {
    return this.#dueMs !== undefined
  }

  /** Returns the records to publish in place of `next`, after `told`, in a fleet of that size. */
  without(next: FleetRecords, told: FleetRecords, members: number): FleetRecords {
    const { clock, self, warnings } = this.#parts
    const isKnown = warnings().filter(({ kind, node }) => kind === STARVED_KIND && node !== self).length >= STARVED_LISTED
    const isNews = saysStarved(next.get('warnings')) && !saysStarved(told.get('warnings'))
    // The number of nodes that are due grows by the same factor each second, so the first few are heard before the many speak.
    const drawDueMs = (): number => clock.monotonicMs() + WAIT_MS * Math.max(0, 1 + Math.log(Math.random()) / Math.log(members))
    this.#dueMs = isNews && !isKnown ? (this.#dueMs ?? drawDueMs()) : undefined
    const isLink = ([key]: readonly [string, FleetRecord]): boolean => key.startsWith('links')
    const records = new Map(isKnown ? [...[...next].filter((entry) => !isLink(entry)), ...[...told].filter(isLink)] : next)
    const own = records.get('warnings')
    if (!isNews || clock.monotonicMs() >= (this.#dueMs ?? Infinity) || own === undefined || !('warnings' in own)) return records
    const rest = { ...own, warnings: own.warnings.filter(({ kind }) => kind !== STARVED_KIND) }
    if (rest.warnings.length > 0 || rest.unloaded) records.set('warnings', rest)
    else records.delete('warnings')
    return records
  }
}

const saysStarved = (record: FleetRecord | undefined): boolean =>
  record !== undefined && 'warnings' in record && record.warnings.some(({ kind }) => kind === STARVED_KIND)
