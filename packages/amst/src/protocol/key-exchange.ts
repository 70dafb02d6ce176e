// The exchange is OpenSSL's: X25519 together with ML-KEM-768 (draft-ietf-tls-ecdhe-mlkem). Sealed streams and datagrams take their keys
// from the TLS connection, so it protects them too.
import type { Socket } from 'node:net'
import { TLSSocket } from 'node:tls'
import { checkOneOf } from '@dwcp/base'

export const POST_QUANTUM_GROUP = 'X25519MLKEM768'

/** Gives the options of `node:tls` that allow only the post-quantum key exchange, or none if it is not required. */
export function keyExchangeOptions(postQuantum: 'require' | undefined): { readonly ecdhCurve?: string } {
  if (postQuantum === undefined || postQuantum === null) return {}
  checkOneOf('postQuantum', postQuantum, ['require'])
  return { ecdhCurve: POST_QUANTUM_GROUP }
}

/** Names the group of a connection's key exchange. Node tells it only to the caller. */
export function keyExchangeOf(socket: Socket, postQuantum: 'require' | undefined): string | undefined {
  if (!(socket instanceof TLSSocket)) return undefined
  if (postQuantum) return POST_QUANTUM_GROUP
  const told = socket.getEphemeralKeyInfo()
  return told !== null && 'name' in told ? told.name : undefined
}
