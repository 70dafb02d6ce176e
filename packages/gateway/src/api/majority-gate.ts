import type { IncomingMessage } from 'node:http'
import type { DwcpNode } from '@dwcp/core'
import { DwcpError } from '@dwcp/interface'
import type { ServerParts } from '../http/server.js'

/** A client that has found no member with a majority may read from this one for so long, and then looks again. */
const STAY_MS = 10_000

/** Sends the clients away that ask for a member with a majority, by the header `Dwcp-Majority`, while this one has none. */
export class MajorityGate {
  readonly #clock: ServerParts['clock']
  #isCutOff = false

  constructor(node: DwcpNode, { clock, closing }: ServerParts) {
    this.#clock = clock
    const follow = async (): Promise<void> => {
      for await (const contact of node.ownership.contact({ signal: closing })) this.#isCutOff = contact === 'cut off'
    }
    // It ends when the server or the node closes.
    follow().catch(() => undefined)
  }

  /** Gives the check that ends a stream of this request. Both throw `ERR_GATEWAY_BUSY`. */
  admit({ headers: { 'dwcp-majority': wish } }: IncomingMessage): () => void {
    const untilMs = this.#clock.monotonicMs() + STAY_MS
    const check = (): void => {
      if (!this.#isCutOff || !(wish === 'required' || (wish === 'preferred' && this.#clock.monotonicMs() > untilMs))) return
      throw new DwcpError('ERR_GATEWAY_BUSY', 'this member reaches no majority of its group', {
        retryable: true,
        details: { reason: 'no-majority' },
      })
    }
    check()
    return check
  }
}
