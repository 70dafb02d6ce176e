import { checkOneOf } from '@dwcp/base'
import type { Address } from '@dwcp/interface'
import { parseAddress } from '../address.js'
import { checkOptions } from '../check-options.js'
import type { Session } from '../session/session-types.js'
import { SESSION_MODES } from '../streams/path-mode.js'
import type { ConnectOptions } from './connect-options.js'
import { openSession } from './open-session.js'

/**
 * Opens a session. Resolves once the first stream is open; the others join in the background, and are replaced when they die.
 *
 * @throws `ERR_AMST_UNREACHABLE`, `ERR_AMST_TIMEOUT`, `ERR_AMST_TLS`, `ERR_AMST_SECURITY_MISMATCH`, `ERR_AMST_IDENTITY`,
 * `ERR_AMST_UNTRUSTED`, `ERR_AMST_PLAINTEXT_REFUSED`, `ERR_AMST_REFUSED`, `ERR_AMST_VERSION`, `ERR_AMST_HANDSHAKE`, or `signal.reason`.
 */
export async function connect(address: Address | string, options: ConnectOptions): Promise<Session> {
  checkOptions(options, 'nodeId')
  try {
    checkOneOf('mode', options.mode ?? 'auto', SESSION_MODES)
    return (await openSession(parseAddress(address), options, {})).session
  } catch (error) {
    options.socket?.destroy()
    throw error
  }
}
