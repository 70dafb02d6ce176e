// The staggered start of connections follows RFC 8305 ("Happy Eyeballs").

import { setMaxListeners } from 'node:events'
import { asError, codeOf, LinkedAbort, patientClock, sleepUntilAborted, unlessLate } from '@dwcp/base'
import { type Clock, isDwcpError } from '@dwcp/interface'
import { amstError } from '../errors.js'
import { BROKEN_OFF } from './open-session.js'
import type { Route, RouteConnection } from './routes.js'

export interface RaceOptions<T> {
  readonly clock: Clock
  readonly signal: AbortSignal | undefined
  /** How long connecting may take, and then a handshake. */
  readonly timeoutMs: number
  /** Makes the handshake on a connection, which it owns. */
  readonly open: (connection: RouteConnection, timeoutMs: number, route: Route) => Promise<T>
}

/** How long a route is tried alone. A second home would get the same target to call back, so it waits longer. */
const HEAD_START_MS = { direct: 250, relayed: 1000 }
/** The pauses after which a route that has failed is tried again, for as long as another one is silent. */
const RETRY = { firstMs: 100, maxMs: 1000 }

/**
 * Opens a session over the first of the routes that works. Only the TCP connections race: handshakes cost far more, so there is one at a
 * time.
 *
 * @throws the peer's own refusal; the error of the only route; an error that names the reason of each; or the signal's reason.
 */
export async function race<T>(routes: readonly Route[], options: RaceOptions<T>): Promise<T> {
  const failures = new Map<Route, Error>()
  for (let left = routes; left.length > 0; left = routes.filter((route) => !failures.has(route))) {
    const winner = await connectFirst(left, failures, options)
    if (winner === undefined) break
    const { connection, route } = winner
    // Anything may listen at a private address, and stay silent.
    const isHurried = !route.isRelayed && left.some((other) => other.isRelayed && !failures.has(other))
    try {
      return await options.open(connection, options.timeoutMs / (isHurried ? 2 : 1), route)
    } catch (error) {
      if (options.signal?.aborted || isFinal(error, route, routes)) throw error
      failures.set(route, asError(error))
    }
  }
  options.signal?.throwIfAborted()
  const errors = routes.flatMap((route) => failures.get(route) ?? [])
  if (errors.length === 1) throw asError(errors[0])
  const code = errors.some((error) => codeOf(error) === 'ERR_AMST_RELAY') ? 'ERR_AMST_RELAY' : 'ERR_AMST_UNREACHABLE'
  throw amstError(code, errors.map(({ message }) => message).join('; ') || 'it has no address', { retryable: true })
}

/** Whether the error is certainly the peer's own, so that another route would end in the same way. */
function isFinal(error: unknown, route: Route, routes: readonly Route[]): boolean {
  if (route.isRelayed) return !BROKEN_OFF.includes(codeOf(error))
  // There are relays only with TLS, where only the expected node gets a hello that it could refuse.
  return isDwcpError(error) && error.details?.['peerCode'] !== undefined && routes.some(({ isRelayed }) => isRelayed)
}

interface Winner {
  readonly route: Route
  readonly connection: RouteConnection
}

/** Starts each route when the one before it has failed or has had its head start. Frees all connections but the first. */
async function connectFirst(
  routes: readonly Route[],
  failures: Map<Route, Error>,
  { clock, signal, timeoutMs }: RaceOptions<unknown>,
): Promise<Winner | undefined> {
  using over = new LinkedAbort(signal).abortAfter(patientClock(clock), timeoutMs, () => undefined)
  setMaxListeners(0, over.signal)
  let winner: Winner | undefined
  const run = async (route: Route, failed: () => void): Promise<void> => {
    for (let pauseMs = RETRY.firstMs; !over.signal.aborted; pauseMs = Math.min(RETRY.maxMs, 2 * pauseMs)) {
      try {
        const connection = await route.connect(over.signal)
        if (over.signal.aborted) return void connection.socket.destroy()
        winner = { route, connection }
        failures.delete(route)
        return over.abort()
      } catch (error) {
        if (over.signal.aborted) return
        failures.set(route, asError(error))
        if (routes.every((other) => failures.has(other))) return over.abort()
        failed()
        await sleepUntilAborted(clock, pauseMs, over.signal)
      }
    }
  }
  const running: Promise<void>[] = []
  for (const route of routes) {
    if (over.signal.aborted) break
    const turn = Promise.withResolvers<void>()
    running.push(run(route, turn.resolve).then(turn.resolve))
    if (route !== routes.at(-1)) await unlessLate(clock, HEAD_START_MS[route.isRelayed ? 'relayed' : 'direct'], turn.promise)
  }
  await Promise.all(running)
  if (winner !== undefined) return winner
  for (const route of routes.slice(0, running.length).filter((silent) => !failures.has(silent)))
    failures.set(route, amstError('ERR_AMST_TIMEOUT', `${route.name} did not answer within ${timeoutMs} ms`, { retryable: true }))
  return undefined
}
