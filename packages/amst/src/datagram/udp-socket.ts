import { createSocket, type Socket } from 'node:dgram'
import { isIP } from 'node:net'
import { TokenBucket } from '../scheduling/token-bucket.js'
import { sessionTagOf } from './packet-protection.js'

export interface UdpAddress {
  readonly address: string
  readonly port: number
}

export type TakeDatagram = (datagram: Buffer, from: UdpAddress) => void

/** How much may wait for the kernel. Further datagrams are dropped, as they may be anywhere on the network. */
const QUEUE_BYTES = 262_144
/**
 * How many datagrams that fail to decrypt are looked at in a second, for all sessions of the port. They cost a seventh of a core at most.
 */
const FORGED_PER_SECOND = 5000

/** A UDP port that several sessions share. */
export class DatagramSocket implements Disposable {
  readonly port: number
  readonly forged: TokenBucket = new TokenBucket(FORGED_PER_SECOND, 0)
  readonly #socket: Socket
  /** The receiver of each session, by its tag. */
  readonly #takers = new Map<string, TakeDatagram>()
  #isClosed = false

  private constructor(socket: Socket) {
    this.#socket = socket
    this.port = socket.address().port
    socket.on('message', (datagram, { address, port }) => {
      const tag = sessionTagOf(datagram)
      if (tag !== undefined) this.#takers.get(tag)?.(datagram, { address, port })
    })
    // An error report about one datagram is ignored: the datagram is lost, like any other may be.
    socket.on('error', () => undefined)
    socket.unref()
  }

  /** Opens a UDP port. @returns undefined if that is not possible. */
  static open(host: string, port: number): Promise<DatagramSocket | undefined> {
    const socket = createSocket({
      type: isIP(host) === 6 ? 'udp6' : 'udp4',
      // Datagrams go to IP addresses only, so no DNS request is needed.
      lookup: (address, _options, callback) => callback(null, address, isIP(address) === 6 ? 6 : 4),
    })
    return new Promise((resolve) => {
      socket.once('error', () => {
        socket.close()
        resolve(undefined)
      })
      socket.bind(port, host, () => {
        socket.removeAllListeners('error')
        resolve(new DatagramSocket(socket))
      })
    })
  }

  /** Gives the datagrams that carry that session's tag to `take`, until it is disposed of. */
  route(tag: Uint8Array, take: TakeDatagram): Disposable {
    const key = Buffer.from(tag).toString('latin1')
    this.#takers.set(key, take)
    return { [Symbol.dispose]: () => void this.#takers.delete(key) }
  }

  /** Sends a datagram. @returns false if it was dropped at this end. */
  send(datagram: Buffer, { address, port }: UdpAddress): boolean {
    if (this.#isClosed || this.#socket.getSendQueueSize() > QUEUE_BYTES) return false
    this.#socket.send(datagram, port, address, () => undefined)
    return true
  }

  [Symbol.dispose](): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#socket.close()
  }
}
