import type { Address } from '@dwcp/interface'
import { Broadcast } from '../broadcast.js'
import { type Advertised, chooseHost, isAnyHost, isLoopback, listInterfaces } from './advertised-address.js'

type Choice = ReturnType<typeof chooseHost>

interface OwnAddressParts {
  /** The hosts of the nodes that this one is to join. */
  readonly contacts: readonly Pick<Address, 'host'>[]
  readonly listensOnIPv6: boolean
}

/** The address that a node announces. One that the node has chosen by itself follows the host into another network. */
export class OwnAddress implements Advertised {
  readonly changes: Broadcast<Address> = new Broadcast()
  address: Address
  isGuess: boolean
  /** Undefined if the user has named the host. */
  readonly #choose: (() => Choice) | undefined
  readonly #first: Choice

  /** @param told - The address from the options. A host that stands for all addresses leaves the choice to the node. */
  constructor(told: Address, { contacts, listensOnIPv6 }: OwnAddressParts) {
    this.#choose = isAnyHost(told.host) ? () => chooseHost(contacts, undefined, listensOnIPv6) : undefined
    this.#first = this.#choose?.() ?? { host: told.host, isGuess: false }
    this.address = { host: this.#first.host, port: told.port }
    this.isGuess = this.#first.isGuess
  }

  /** Called when the host's addresses have changed. The first choice stands whenever the host has it, and the last one while it is offline. */
  renew(): void {
    const hasFirst = listInterfaces().some(({ address, internal }) => !internal && address === this.#first.host)
    const chosen = hasFirst ? this.#first : this.#choose?.()
    if (chosen === undefined || isLoopback(chosen) || chosen.host === this.address.host) return
    this.address = { host: chosen.host, port: this.address.port }
    this.isGuess = chosen.isGuess
    this.changes.send(this.address)
  }
}
