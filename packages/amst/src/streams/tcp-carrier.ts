import type { Socket } from 'node:net'
import { openFrameStream, type StreamSecrets } from '@dwcp/native-rdma/stream'
import type { Carrier } from '../carriers/carrier.js'
import { crossesNat, plainHost } from './nat.js'
import { isFar } from './path-mode.js'

/** A connection after its handshake. */
export interface Connection extends Pick<Carrier, 'prove'> {
  readonly socket: Socket
  /** Bytes that were read together with the hello: the first frames. */
  readonly rest: Buffer
  /** The keys that encrypt every frame. Set for the additional streams of a TLS session, which do not speak TLS themselves. */
  readonly secrets?: StreamSecrets
}

export function tcpCarrier({ prove, rest, secrets, socket }: Connection): Carrier {
  const { localAddress = '', remoteAddress = '' } = socket
  return {
    path: `${localAddress} ${remoteAddress}`,
    remoteHost: remoteAddress,
    isFar: isFar(socket),
    hostBehindNat: crossesNat(socket) ? plainHost(localAddress) : undefined,
    prove,
    open: (limits) => openFrameStream(socket, { ...limits, received: rest, ...(secrets && { secrets }) }),
    unref: () => void socket.unref(),
    destroy: () => void socket.destroy(),
  }
}
