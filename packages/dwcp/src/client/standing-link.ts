import { randomInt } from 'node:crypto'
import { sleepUntilAborted } from '@dwcp/base'
import type { Address, Clock } from '@dwcp/interface'
import { isLoopback } from '../links/advertised-address.js'
import { MAX_STANDBYS, type NodePlace } from '../workloads/request-messages.js'

interface StandingLinkParts {
  readonly isLinked: () => boolean
  /** Begins to open a link. */
  readonly dial: (node: NodePlace) => void
  readonly clock: Clock
  readonly signal: AbortSignal
}

/** The pause between two dials. It doubles when all contacts have been tried. */
const PAUSE_MS = { first: 250, longest: 30_000 }
/** The contacts that were named before stay too, since a node names only those that it holds to be alive. */
const CONTACTS_MAX = 2 * MAX_STANDBYS

/** Keeps a client linked to some node, also while it is idle. Otherwise it would not hear of it when all hosts are replaced one by one. */
export class StandingLink {
  readonly #parts: StandingLinkParts
  #contacts: readonly NodePlace[] = []
  #isSeeking = false

  constructor(parts: StandingLinkParts) {
    this.#parts = parts
  }

  /** Takes the contacts that the node at `from` has named. */
  learn(from: Address, nodes: readonly NodePlace[]): void {
    // On another host, an address on loopback would mean the client's own.
    const usable = nodes.filter(({ address }) => !isLoopback(address) || isLoopback(from))
    const others = this.#contacts.filter((old) => !usable.some(({ name }) => name === old.name))
    this.#contacts = [...usable, ...others].slice(0, CONTACTS_MAX)
  }

  /** Call this when a link has ended. If it was the last one, the contacts are dialled until one answers. */
  async restore(): Promise<void> {
    const { clock, dial, isLinked, signal } = this.#parts
    if (this.#isSeeking || this.#contacts.length === 0) return
    this.#isSeeking = true
    // The clients of a node that has died do not all go to the same one.
    const first = randomInt(this.#contacts.length)
    for (let attempt = 0; !signal.aborted && !isLinked(); attempt++) {
      const { length } = this.#contacts
      await sleepUntilAborted(clock, Math.min(PAUSE_MS.first * 2 ** Math.floor(attempt / length), PAUSE_MS.longest), signal)
      const contact = this.#contacts[(first + attempt) % length]
      if (contact !== undefined && !signal.aborted && !isLinked()) dial(contact)
    }
    this.#isSeeking = false
  }
}
