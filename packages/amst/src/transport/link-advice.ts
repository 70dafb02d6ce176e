import { every } from '@dwcp/base'
import type { Clock, NodeId, RateAdvisor } from '@dwcp/interface'
import type { ClassRates } from '../scheduling/class-scheduler.js'
import type { TcpSession } from '../session/session.js'
import { LinkSampler } from './link-sampler.js'

/** An advisor for the links of a transport. It gets measurements and the backlog, and gives caps and floors for the traffic classes. */
export type LinkAdvisor = Pick<RateAdvisor, 'observe'> &
  Partial<Pick<RateAdvisor, 'demand' | 'floors' | 'rates'>> & {
    /** Whether the advisor handles a link. Other links are neither measured nor limited. @defaultValue all links */
    readonly advises?: (link: NodeId) => boolean
    /** Gets a function to call when a link's rates have changed and must apply at once, not only when they are next asked for. */
    readonly onRates?: (hear: (link: NodeId) => void) => void
  }

const NONE: ClassRates = new Map()
const SAMPLE_MS = 1000
/** Short enough that changed rates apply within a few round trips. */
const ADVICE_MS = 100

/** Connects the sessions of one transport with its advisor. */
export class LinkAdvice implements Disposable {
  readonly #advisor: LinkAdvisor
  readonly #clock: Clock
  readonly #links = new Map<NodeId, { readonly session: TcpSession; readonly sampler: LinkSampler }>()
  readonly #sampling: Disposable
  #advising: Disposable | undefined

  constructor(advisor: LinkAdvisor, clock: Clock) {
    this.#advisor = advisor
    this.#clock = clock
    this.#sampling = every(clock, SAMPLE_MS, () => {
      for (const [link, { session, sampler }] of this.#links) {
        if (!this.#isAdvised(link)) continue
        sampler.sample()
        for (const [name, backlogBytes] of session.sender.chunks.backlogBytes) advisor.demand?.(link, { class: name, backlogBytes })
        this.#advise(link, session)
      }
    })
    advisor.onRates?.((link) => {
      const session = this.#links.get(link)?.session
      if (session) this.#advise(link, session)
    })
  }

  up(session: TcpSession): void {
    const { nodeId } = session.peer
    this.#links.set(nodeId, { session, sampler: new LinkSampler(nodeId, session, this.#clock, this.#advisor) })
    if (this.#isAdvised(nodeId)) this.#advise(nodeId, session)
  }

  down(peer: NodeId): void {
    this.#links.delete(peer)
  }

  sample(peer: NodeId): void {
    if (this.#isAdvised(peer)) this.#links.get(peer)?.sampler.sample()
  }

  [Symbol.dispose](): void {
    this.#sampling[Symbol.dispose]()
    this.#advising?.[Symbol.dispose]()
  }

  /** Asked each time, because the advisor may learn of a link only after its session has opened. */
  #isAdvised(link: NodeId): boolean {
    return this.#advisor.advises?.(link) ?? true
  }

  #advise(link: NodeId, session: TcpSession): void {
    const { floors, onRates, rates } = this.#advisor
    if (!rates && !floors) return
    const advice = [this.#advisor.rates?.(link) ?? NONE, this.#advisor.floors?.(link) ?? NONE] as const
    session.sender.scheduler.advise(...advice)
    // An advisor that limits nothing, and that tells of its changes, need not wake an idle node.
    if (onRates && advice.every(({ size }) => size === 0)) return
    this.#advising ??= this.#clock.after(ADVICE_MS, () => this.#adviseAll())
  }

  #adviseAll(): void {
    this.#advising = undefined
    for (const [link, { session }] of this.#links) if (this.#isAdvised(link)) this.#advise(link, session)
  }
}
