import { checkArray } from '@dwcp/base'
import { DwcpError, type HostTraits, type WorkloadId } from '@dwcp/interface'
import * as v from 'valibot'
import { faultOfBridge, inspectBridge, lackForDurable, visibleLacks } from './bridge-host.js'
import { Bridge } from './definition.js'

/** Says why a machine may not be on a bridge, whichever node offers that. */
type BridgeRule = (id: WorkloadId, bridge: string) => Promise<string | undefined>

/** What a machine asks of its node. It is durable if it has settings for that. */
type Wanted = { readonly bridge?: string | undefined; readonly durable?: unknown }

/** The bridges that a node offers. A definition may come from a caller or a peer, so each way of a machine onto the node asks this. */
export class BridgeOffer {
  readonly #names: readonly string[]
  readonly #rule: BridgeRule | undefined
  /** The bridges that QEMU has joined once. Each trial adds a port to the bridge for a moment, so it is repeated only if a file shows a lack. */
  readonly #proven = new Set<string>()
  #suitsDurable = false
  #problems: readonly string[] = []

  /** @throws RangeError */
  constructor(names: readonly string[] = [], rule?: BridgeRule) {
    checkArray('allowBridge', names)
    const wrong = names.findIndex((name) => !v.is(Bridge, name))
    if (wrong >= 0) throw new RangeError(`allowBridge has ${JSON.stringify(names[wrong])}, which is not the name of a bridge such as br0`)
    this.#names = [...new Set(names)]
    this.#rule = rule
  }

  /** What the fleet is told. */
  get traits(): HostTraits {
    return this.#names.length === 0 ? {} : { bridges: this.#names.join(' ') }
  }

  /** What was wrong with the bridges at the previous call. Each call looks again. */
  problems(): readonly string[] {
    void Promise.all(this.#names.map(faultOfBridge)).then((faults) => {
      this.#problems = faults.flatMap((fault) =>
        fault ? [`it offers a bridge that needs mending, since ${fault.problem}: ${fault.remedy}`] : [],
      )
    })
    return this.#problems
  }

  /** @throws `ERR_MACHINE_DEFINITION` if no node would give the machine its bridge, and `ERR_MACHINE_HOST` if this one cannot */
  async require(id: WorkloadId, { bridge, durable }: Wanted): Promise<void> {
    if (bridge === undefined) return
    const ruled = await this.#rule?.(id, bridge)
    if (ruled !== undefined)
      throw new DwcpError('ERR_MACHINE_DEFINITION', `${id} may not be on the bridge ${bridge}: ${ruled}`, {
        details: { reason: 'bridge-of-tenant' },
      })
    const refusal = (why: string): Error =>
      new DwcpError('ERR_MACHINE_HOST', `${id} needs the bridge ${bridge}, and ${why}`, { details: { reason: 'no-bridge' } })
    if (!this.#names.includes(bridge))
      throw refusal(`this node does not offer it: start the node with --allow-bridge ${bridge}, or choose another one`)
    if (durable !== undefined && !this.#suitsDurable) {
      const lack = await lackForDurable()
      if (lack !== undefined) throw refusal(`${lack.problem}: ${lack.remedy}`)
      this.#suitsDurable = true
    }
    if (this.#proven.has(bridge) && (await visibleLacks(bridge)).length === 0) return
    const lacks = (await inspectBridge(bridge)).filter(({ isTolerable }) => !isTolerable)
    if (lacks.length > 0) throw refusal(`${lacks.map(({ problem }) => problem).join('; ')}. "dwcp doctor" on that host says what to do`)
    this.#proven.add(bridge)
  }
}
