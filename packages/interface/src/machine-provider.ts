/** A machine that a provider has, in whatever state, until it is destroyed. */
export interface RentedMachine {
  /** What the provider knows it by. */
  readonly id: string
  /** The name of its order, which is also that of its node. */
  readonly name: string
  /** Set if the provider has failed to make it, and lists it all the same. */
  readonly hasFailed?: boolean
}

/** Asks for one machine. */
export interface MachineOrder {
  /** Up to 63 small letters, digits and dashes. */
  readonly name: string
  readonly type: string
  readonly isSpot: boolean
  /** The cloud-init data with which it joins. It has a token, so never log it. */
  readonly userData: string
}

/** Supplies the machines of one cluster at one place. Each call rejects when its signal aborts, and may have had its effect even then. */
export interface MachineProvider {
  /** All machines with this cluster's tag. A new one may be missing for a moment. */
  list(signal: AbortSignal): Promise<readonly RentedMachine[]>
  /** An order for a name that has a machine gives that one, and makes no second. */
  create(order: MachineOrder, signal: AbortSignal): Promise<RentedMachine>
  /** Destroys a machine with its disk. It is no error if it is gone already. */
  destroy(id: string, signal: AbortSignal): Promise<void>
}
