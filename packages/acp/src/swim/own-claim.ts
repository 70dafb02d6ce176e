import { Budgets } from './budgets.js'
import type { SwimContext } from './context.js'
import type { Claim, Rumour } from './messages.js'

export type Profile = Pick<Claim, 'address' | 'region' | 'metadata'>

/** What this member says of itself. Changes and refutations that come too fast are joined into one new claim. */
export class OwnClaim {
  current: Claim
  readonly #context: SwimContext
  readonly #renewals: Budgets
  #next: Claim | undefined
  /** The last claim that another process has made in this member's name. */
  #rival: Claim | undefined

  constructor(context: SwimContext, first: Claim) {
    this.#context = context
    this.current = first
    this.#renewals = new Budgets(4, context.tuning.probeIntervalMs / 2)
  }

  get isRenewing(): boolean {
    return this.#next !== undefined
  }

  change(change: Partial<Profile & Pick<Claim, 'hasLeft'>>, above: number = this.current.incarnation): Claim {
    const latest = this.#next ?? this.current
    this.#next = { ...latest, ...change, incarnation: Math.min(Number.MAX_SAFE_INTEGER, Math.max(latest.incarnation, above + 1)) }
    return this.#next
  }

  isContradictedBy(rumour: Rumour): boolean {
    const { incarnation, instance } = this.current
    if (rumour.kind === 'accusation') return rumour.incarnation === incarnation
    return rumour.incarnation > incarnation || (rumour.incarnation === incarnation && rumour.instance !== instance)
  }

  refute(rumour: Rumour): void {
    if (!this.isContradictedBy(rumour)) return
    this.change({}, rumour.incarnation)
    if (rumour.kind !== 'claim') return
    // A former process may have left a higher incarnation behind, but only a running one outbids the refutation.
    if (rumour.instance === this.#rival?.instance && this.current.incarnation > this.#rival.incarnation)
      this.#context.outputs.push({ kind: 'same-name', address: rumour.address })
    this.#rival = rumour
  }

  /** @returns whether there is a new claim now. */
  renew(): boolean {
    if (!this.#next || !this.#renewals.take('', this.#context.nowMs)) return false
    this.current = this.#next
    this.#next = undefined
    return true
  }
}
