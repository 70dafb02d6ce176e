import { asError, codeOf } from '@dwcp/base'
import { type Clock, isDwcpError, type Logger, type NodeId } from '@dwcp/interface'
import { CONNECT_TIMEOUT_MS, type DialHooks } from '../connect/open-session.js'
import { race } from '../connect/race.js'
import type { Route, RouteConnection } from '../connect/routes.js'
import type { Turns } from '../connect/turns.js'

/** What the owner of a dial contributes to its handshake. */
export type DialAttempt = Required<Pick<DialHooks, 'previous' | 'beforeHello' | 'opened'>>

export interface PeerDialerEnvironment {
  readonly clock: Clock
  readonly logger: Logger
  /** Undefined without TLS. */
  readonly turns: Turns | undefined
  /** The peer's addresses, and then its homes. */
  readonly routes: () => readonly Route[]
  readonly open: (connection: RouteConnection, hooks: DialHooks, signal: AbortSignal) => Promise<unknown>
}

/** Why a dial has failed. */
export interface DialFailure {
  readonly error: Error
  /** Whether a handshake was wasted that would probably fail again if it were repeated at once. */
  readonly isCostly: boolean
}

const REFUSED_CERTIFICATE = 'a certificate was refused'
/** The failures of a handshake that an operator must mend. */
const WARNINGS: Readonly<Record<string, string>> = {
  ERR_AMST_IDENTITY: 'the names of the nodes are wrong',
  ERR_AMST_SECURITY_MISMATCH: 'it is secured in another way',
  ERR_AMST_TLS: REFUSED_CERTIFICATE,
  ERR_AMST_UNTRUSTED: REFUSED_CERTIFICATE,
}
const COSTLY: readonly string[] = ['ERR_AMST_TIMEOUT', 'ERR_AMST_TLS', 'ERR_AMST_UNTRUSTED']

/** Tries the routes to one peer, remembers which of them led astray, and warns of each fault once. */
export class PeerDialer {
  readonly #peer: NodeId
  readonly #environment: PeerDialerEnvironment
  /** The routes on which the last handshake failed, such as a private address at which another node answers. They are tried last. */
  #doubted = new Set<string>()
  /** What has been warned of since the last session, by code. */
  readonly #warned = new Set<string>()

  constructor(peer: NodeId, environment: PeerDialerEnvironment) {
    this.#peer = peer
    this.#environment = environment
  }

  /** Changes when the routes do. Empty if there are none. */
  get routeNames(): string {
    return this.#environment
      .routes()
      .map(({ name }) => name)
      .toSorted()
      .join()
  }

  /** Tries all routes once. @returns undefined if a session was opened, or the signal aborted. */
  async dial(attempt: DialAttempt, signal: AbortSignal): Promise<DialFailure | undefined> {
    const all = this.#environment.routes()
    const isDoubted = ({ name }: Route): number => Number(this.#doubted.has(name))
    this.#doubted = new Set(all.filter(isDoubted).map(({ name }) => name))
    const faults: [Route, Error][] = []
    try {
      const routes = all.toSorted((a, b) => isDoubted(a) - isDoubted(b))
      await this.#race(routes, attempt, signal, (route, error) => faults.push([route, error]))
      return undefined
    } catch (error) {
      if (signal.aborted) return undefined
      this.#environment.logger.debug(
        { peer: this.#peer, code: codeOf(error), error: asError(error).message },
        'could not connect to a peer',
      )
      // Private addresses repeat, so another node at the address of one that has homes is nobody's mistake.
      const hasHomes = all.some(({ isRelayed }) => isRelayed)
      const isStranger = ([route, fault]: [Route, Error]): boolean => hasHomes && !route.isRelayed && isOtherNode(fault)
      for (const [, fault] of faults.filter((one) => !isStranger(one))) this.#warn(fault)
      return { error: asError(error), isCostly: faults.some((one) => isStranger(one) || COSTLY.includes(codeOf(one[1]))) }
    }
  }

  /** Tries the peer's own addresses once. It is no fault if none of them works. @returns whether a handshake was wasted. */
  async dialDirectly(attempt: DialAttempt, signal: AbortSignal): Promise<boolean> {
    const routes = this.#environment.routes().filter(({ isRelayed }) => !isRelayed)
    let isWasted = false
    await this.#race(routes, attempt, signal, () => (isWasted = true)).catch((error: unknown) =>
      this.#environment.logger.debug({ peer: this.#peer, error: asError(error).message }, 'a session stays relayed'),
    )
    return isWasted
  }

  /** There is a session now, so the next fault is a new one. */
  connected(): void {
    this.#warned.clear()
  }

  #race(routes: readonly Route[], attempt: DialAttempt, signal: AbortSignal, failed: (route: Route, error: Error) => void): Promise<void> {
    const { clock, open, turns } = this.#environment
    const handshake = async (connection: RouteConnection, handshakeTimeoutMs: number, route: Route): Promise<void> => {
      try {
        using _turn = await turns?.take(signal)
        await open(connection, { ...attempt, handshakeTimeoutMs }, signal)
        this.#doubted.delete(route.name)
      } catch (error) {
        connection.socket.destroy()
        if (!signal.aborted && codeOf(error) !== 'ERR_AMST_REFUSED') this.#doubted.add(route.name)
        failed(route, asError(error))
        throw error
      }
    }
    return race(routes, { clock, signal, timeoutMs: CONNECT_TIMEOUT_MS, open: handshake })
  }

  #warn(error: Error): void {
    const code = codeOf(error)
    if (WARNINGS[code] === undefined || this.#warned.has(code)) return
    this.#warned.add(code)
    this.#environment.logger.warn({ peer: this.#peer, error }, `could not connect to a peer: ${WARNINGS[code]}`)
  }
}

/** Whether this end has found a node of another name. A refusal with that code is about this node's own name. */
const isOtherNode = (error: Error): boolean => isDwcpError(error, 'ERR_AMST_IDENTITY') && error.details?.['peerCode'] === undefined
