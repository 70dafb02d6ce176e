import type { Socket } from 'node:net'
import { DatagramPath, type DatagramPathEnvironment } from '../datagram/datagram-path.js'
import { DatagramSocket } from '../datagram/udp-socket.js'
import type { TcpSession } from '../session/session.js'

type Ends = Pick<DatagramPathEnvironment, 'clock' | 'secret' | 'remote'>

/** Sets up datagrams for a session on a UDP port, which other sessions may share. */
export function routeDatagrams(session: TcpSession, socket: DatagramSocket, ends: Ends): void {
  const path = new DatagramPath({
    ...ends,
    sharedForged: socket.forged,
    mayRest: () => session.streams.mayRest,
    transmit: (datagram, to) => socket.send(datagram, to),
    deliver: (body) => session.takeDatagram(body),
  })
  const route = socket.route(ends.secret.tag, path.take)
  session.carryDatagrams(path)
  void session.closed.then(() => route[Symbol.dispose]())
}

/**
 * Sets up datagrams for a session at the dialling end, which opens a UDP port for it.
 *
 * @param port - The listener's UDP port; 0: the same number as its TCP port.
 */
export async function dialDatagrams(session: TcpSession, { remoteAddress, remotePort }: Socket, port: number, ends: Ends): Promise<void> {
  if (remoteAddress === undefined || remotePort === undefined) return
  const socket = await DatagramSocket.open(remoteAddress.includes(':') ? '::' : '0.0.0.0', 0)
  if (!socket) return
  if (session.isOver) return socket[Symbol.dispose]()
  routeDatagrams(session, socket, { ...ends, remote: { address: remoteAddress, port: port === 0 ? remotePort : port } })
  void session.closed.then(() => socket[Symbol.dispose]())
}
