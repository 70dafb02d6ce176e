import { checkOneOf } from '@dwcp/base'
import { type Address, systemClock } from '@dwcp/interface'
import { parseAddress } from '../address.js'
import { checkOptions } from '../check-options.js'
import { secured } from '../protocol/user-key.js'
import type { Session } from '../session/session-types.js'
import { SESSION_MODES } from '../streams/path-mode.js'
import type { ConnectOptions } from './connect-options.js'
import { CONNECT_TIMEOUT_MS, type OpenedSession, openSession } from './open-session.js'
import { race } from './race.js'
import { directRoute, relayedRoute } from './routes.js'

/**
 * Opens a session. Resolves once the first stream is open; the others join in the background, and are replaced when they die.
 *
 * @throws `ERR_AMST_UNREACHABLE`, `ERR_AMST_TIMEOUT`, `ERR_AMST_TLS`, `ERR_AMST_SECURITY_MISMATCH`, `ERR_AMST_IDENTITY`,
 * `ERR_AMST_UNTRUSTED`, `ERR_AMST_PLAINTEXT_REFUSED`, `ERR_AMST_REFUSED`, `ERR_AMST_RELAY`, `ERR_AMST_VERSION`, `ERR_AMST_HANDSHAKE`, or
 * `signal.reason`.
 */
export async function connect(address: Address | string, options: ConnectOptions): Promise<Session> {
  checkOptions(options, 'nodeId')
  try {
    checkOneOf('mode', options.mode ?? 'auto', SESSION_MODES)
    const to = parseAddress(address)
    if (options.tls && options.relays?.length) return (await raceRelays(to, options)).session
    return (await openSession(to, await secured(options.nodeId, options), {})).session
  } catch (error) {
    options.socket?.destroy()
    throw error
  }
}

function raceRelays(address: Address, options: ConnectOptions): Promise<OpenedSession> {
  const { clock = systemClock, expect, relays = [], signal, timeoutMs = CONNECT_TIMEOUT_MS } = options
  if (typeof expect !== 'string') throw new TypeError('"relays" needs "expect": the name of the node to which they lead')
  const homes = relays.map((relay, index) =>
    relayedRoute(`home ${index + 1} of "${expect}"`, expect, async () => {
      const session = await relay()
      return { session, address: session.remote }
    }),
  )
  return race([directRoute(address, options.socket), ...homes], {
    clock,
    signal,
    timeoutMs,
    open: ({ address: to, relay, socket }, limitMs) => openSession(to, { ...options, socket }, { relay, handshakeTimeoutMs: limitMs }),
  })
}
