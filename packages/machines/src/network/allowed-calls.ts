import type { LookupAddress } from 'node:dns'
import { connect, type LookupFunction, type Socket } from 'node:net'
import { lookUpPermitted, SerialQueue } from '@dwcp/base'
import {
  type AllowedHost,
  addressIn,
  addressText,
  GATEWAY,
  isForbidden,
  isIn,
  NAME_SERVER,
  NAMES,
  parseAllowed,
  withoutDomain,
} from './addresses.js'
import type { Flow } from './packets.js'

/** The names that a guest has looked up, each with the address that stands for it. */
export type AskedNames = readonly (readonly [address: number, name: string])[]

/** How many names that only a pattern allows are remembered. */
const MAX_NAMES = 1024
const MAX_LOOKUPS = 512
/** How long one address of a name may stay silent before the next is tried. One SYN may be lost in that time. */
const ATTEMPT_MS = 2_500

/**
 * Decides which connections a guest may open, by the "allow" of its definition. An allowed name gets an address that stands for it, and
 * the node looks the name up when the guest connects. So no question of a guest reaches a name server unless it may reach that host.
 */
export class AllowedCalls {
  readonly #rules: readonly AllowedHost[]
  readonly #named = new Map<number, string>()
  readonly #asked = new Map<number, string>()
  /** A look-up takes a thread of the node and cannot be cancelled, so a guest gets one at a time. */
  readonly #lookups = new SerialQueue()
  #waitingLookups = 0

  constructor(allow: readonly string[]) {
    this.#rules = allow.flatMap((text) => parseAllowed(text) ?? [])
    for (const { name } of this.#rules) if (name !== undefined && !name.startsWith('*')) this.#named.set(this.#freeAddress(name), name)
  }

  /** The address that stands for a name. It is undefined unless the name is allowed. */
  resolve(asked: string): number | undefined {
    // A guest asks for "mirror" as "mirror.internal".
    const name = [asked, withoutDomain(asked)].find((one) => this.#rules.some((rule) => allowsName(rule, one)))
    if (name === undefined) return undefined
    const address = this.#freeAddress(name)
    this.#remember(address, name)
    return address
  }

  get asked(): AskedNames {
    return [...this.#asked]
  }

  /** Takes over what the guest has looked up on another node. This node's own rules still decide each connection. */
  adopt(names: AskedNames): void {
    for (const [address, name] of names) if (isIn(NAMES, address)) this.#remember(address, name)
  }

  /** Whether some port of this address is allowed. */
  mayCall(address: number): boolean {
    return this.#rules.some(({ port = 1 }) => this.hostOf({ address, port }) !== undefined)
  }

  /** Begins to connect. It is undefined if that is not allowed. */
  dial(flow: Flow): Socket | undefined {
    const host = this.hostOf(flow)
    if (host === undefined || this.#waitingLookups >= MAX_LOOKUPS) return undefined
    // Where both are allowed, as by "*", only the look-up tells whether the guest has appended its search domain.
    const short = withoutDomain(host)
    const hasBoth = short !== host && this.#rules.some((rule) => (rule.port ?? flow.port) === flow.port && allowsName(rule, short))
    const lookUp: LookupFunction = (name, _options, done) => this.#lookUp(name, hasBoth ? short : undefined, done)
    const eachAddress = { lookup: lookUp, autoSelectFamily: true, autoSelectFamilyAttemptTimeout: ATTEMPT_MS }
    return connect({ host, port: flow.port, ...eachAddress, allowHalfOpen: true, noDelay: true })
  }

  /** The name or address to which a connection leads. It is undefined if that is not allowed. */
  hostOf({ address, port }: Pick<Flow, 'address' | 'port'>): string | undefined {
    const rules = this.#rules.filter((rule) => (rule.port ?? port) === port)
    const name = this.#nameOf(address)
    const isHost = !isForbidden(address) && !isIn(NAMES, address) && address !== GATEWAY && address !== NAME_SERVER
    const allowsAddress = (rule: AllowedHost): boolean => (rule.range === undefined ? rule.name === '*' : isIn(rule.range, address))
    const isAllowed = name === undefined ? isHost && rules.some(allowsAddress) : rules.some((rule) => allowsName(rule, name))
    return isAllowed && port > 0 ? (name ?? addressText(address)) : undefined
  }

  #lookUp(name: string, otherwise: string | undefined, done: Parameters<LookupFunction>[2]): void {
    this.#waitingLookups++
    const answer = async (): Promise<void> => {
      const found = await addressesOf(name)
        .catch((error: unknown) => (otherwise === undefined ? Promise.reject(error) : addressesOf(otherwise)))
        .catch((cause: unknown) => new Error(`${name} cannot be reached`, { cause }))
      this.#waitingLookups--
      if (Array.isArray(found)) done(null, found)
      else done(found, '')
    }
    void this.#lookups.run(answer)
  }

  #remember(address: number, name: string): void {
    this.#asked.delete(address)
    this.#asked.set(address, name)
    for (const oldest of this.#asked.keys()) if (this.#asked.size <= MAX_NAMES || !this.#asked.delete(oldest)) break
  }

  #nameOf(address: number): string | undefined {
    return this.#named.get(address) ?? this.#asked.get(address)
  }

  #freeAddress(name: string): number {
    let address = addressIn(NAMES, name)
    while ((this.#nameOf(address) ?? name) !== name) address = isIn(NAMES, address + 1) ? address + 1 : NAMES.first
    return address
  }
}

/** A name that is an address would be dialled without the look-up that checks it. */
function allowsName({ name: pattern }: AllowedHost, name: string): boolean {
  if (pattern === undefined || /^[\d.]*$/.test(name)) return false
  return pattern.startsWith('*') ? name.endsWith(pattern.slice(1)) : name === pattern
}

async function addressesOf(name: string): Promise<LookupAddress[]> {
  const { permitted } = await lookUpPermitted(name, 4)
  if (permitted.length === 0) throw new Error(`${name} has no address that a guest may reach`)
  return permitted
}
