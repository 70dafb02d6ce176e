import { disposable, sleep } from '@dwcp/base'
import type { DwcpNode, TenantRules } from '@dwcp/core'
import type { Clock } from '@dwcp/interface'
import { gatewayError } from '../errors.js'
import { RateLimit } from './rate-limit.js'

type Ruled = Pick<DwcpNode, 'rules'>

const REQUESTS_PER_SECOND = 10_000
/** A tenth of what a server takes, so that the streams and slow calls of one tenant leave room for the others. */
const MAX_OPEN_REQUESTS = 1000
/** A refusal costs this node almost as much as an answer, and a caller that floods sends its next request as soon as it has one. */
const REFUSAL_DELAY_MS_MAX = 500

/** It may have been declared on another member a moment ago. */
export async function findTenant({ rules }: Ruled, name: string): Promise<TenantRules | undefined> {
  if (rules.tenant(name) === undefined) await rules.refresh(`${name}/`)
  return rules.tenant(name)
}

/** Bounds what each tenant can ask of one server. */
export class TenantGate {
  readonly #node: Ruled
  readonly #clock: Clock
  readonly #rate: RateLimit
  readonly #open = new Map<string, number>()

  constructor(node: Ruled, clock: Clock) {
    this.#node = node
    this.#clock = clock
    this.#rate = new RateLimit(REQUESTS_PER_SECOND, 'requests', clock)
  }

  /** Counts a request as open until the result is disposed. @throws `ERR_GATEWAY_RATE`, `ERR_GATEWAY_FORBIDDEN` */
  async admit(name: string): Promise<Disposable> {
    const tenant = await findTenant(this.#node, name)
    if (tenant === undefined) throw gatewayError('ERR_GATEWAY_FORBIDDEN', `the tenant ${name} of this token is not declared`)
    const count = (change: number): void => void this.#open.set(name, (this.#open.get(name) ?? 0) + change)
    if ((this.#open.get(name) ?? 0) >= MAX_OPEN_REQUESTS)
      throw gatewayError('ERR_GATEWAY_RATE', `the tenant ${name} has ${MAX_OPEN_REQUESTS} requests open already`)
    count(1)
    try {
      this.#rate.take(`the tenant ${name}`, tenant.quota?.requestsPerSecond)
    } catch (error) {
      // The delays differ, so that the requests of many connections do not come back together.
      await sleep(this.#clock, Math.random() * REFUSAL_DELAY_MS_MAX)
      count(-1)
      throw error
    }
    return disposable(() => count(-1))
  }
}
