// The exchange is OpenSSL's: X25519 together with ML-KEM-768 (draft-ietf-tls-ecdhe-mlkem). Sealed streams and datagrams take their keys
// from the TLS connection, so it protects them too.
import type { Socket } from 'node:net'
import { createSecureContext, TLSSocket } from 'node:tls'
import { checkOneOf } from '@dwcp/base'
import { amstError } from '../errors.js'

export const POST_QUANTUM_GROUP = 'X25519MLKEM768'

let hasGroup: boolean | undefined

/**
 * Gives the options of `node:tls` that allow only the post-quantum key exchange, or none if it is not required.
 *
 * @throws `ERR_AMST_TLS` if this Node lacks it.
 */
export function keyExchangeOptions(postQuantum: 'require' | undefined): { readonly ecdhCurve?: string } {
  if (postQuantum === undefined || postQuantum === null) return {}
  checkOneOf('postQuantum', postQuantum, ['require'])
  if ((hasGroup ??= tryGroup())) return { ecdhCurve: POST_QUANTUM_GROUP }
  const { node, openssl } = process.versions
  const text = `Node ${node} with OpenSSL ${openssl} lacks the post-quantum key exchange ${POST_QUANTUM_GROUP}: use a build of Node with its own OpenSSL`
  throw amstError('ERR_AMST_TLS', text)
}

/** The version does not tell, since a build or the configuration of OpenSSL may leave the group out. */
function tryGroup(): boolean {
  try {
    createSecureContext({ ecdhCurve: POST_QUANTUM_GROUP })
    return true
  } catch {
    return false
  }
}

/** Names the group of a connection's key exchange. Node tells it only to the caller. */
export function keyExchangeOf(socket: Socket, postQuantum: 'require' | undefined): string | undefined {
  if (!(socket instanceof TLSSocket)) return undefined
  if (postQuantum) return POST_QUANTUM_GROUP
  const told = socket.getEphemeralKeyInfo()
  return told !== null && 'name' in told ? told.name : undefined
}
