import { once } from 'node:events'
import { createServer, isIPv6, type Server as NetServer, type Socket } from 'node:net'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { AsyncQueue } from '@dwcp/base'
import { type Address, type Clock, type Logger, silentLogger, systemClock } from '@dwcp/interface'
import { socketBackend } from '@dwcp/native-rdma/socket'
import { checkOptions } from '../check-options.js'
import { amstError } from '../errors.js'
import { Arrival } from './arrival.js'
import type { ChunkHeader } from './chunk.js'
import { Connection } from './connection.js'
import { resolveV1Limits, type V1Limits } from './limits.js'
import { addressList, requirePlaintext } from './plaintext.js'
import { resetSocket } from './reset.js'
import { Sender } from './sender.js'
import { V1_TERMS, type V1ListenOptions, type V1Server, type V1ServerStats, type V1Transfer } from './server.js'

const LOOPBACK = '127.0.0.1'

class V1Listener implements V1Server {
  readonly #host: string
  readonly #from: ReturnType<typeof addressList>
  readonly #limits: V1Limits
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #onRefused: V1ListenOptions['onRefused']
  readonly #server: NetServer
  readonly #senders = new Map<string, Sender>()
  readonly #queue: AsyncQueue<V1Transfer> = new AsyncQueue()
  address: Address = { host: '', port: 0 }
  readonly #counts = { connections: 0, transfersOpen: 0, transfersStored: 0, transfersFailed: 0, connectionsRefused: 0, receivedBytes: 0 }
  #accepted = 0
  #batch = 0
  #isClosed = false

  constructor(options: V1ListenOptions) {
    this.#host = options.host ?? LOOPBACK
    requirePlaintext(options.plaintext, this.#host)
    this.#from = addressList(options.from)
    this.#limits = resolveV1Limits(options.limits)
    this.#clock = options.clock ?? systemClock
    this.#logger = options.logger ?? silentLogger
    this.#onRefused = options.onRefused
    // Half-open connections are needed: a sender that has ended its side waits for this end to close, which says that its transfer is
    // stored.
    this.#server = createServer({ allowHalfOpen: true }, (socket) => this.#meet(socket))
  }

  async start(port: number): Promise<void> {
    // This loads the addon. Later it would hold up the first connections, and objects would arrive while they wait.
    socketBackend()
    await once(this.#server.listen(port, this.#host), 'listening')
    this.#server.on('error', (error) => this.#logger.error({ error: error.message }, 'the v1 listener could not accept a connection'))
    const bound = this.#server.address()
    if (bound !== null && typeof bound === 'object') this.address = { host: bound.address, port: bound.port }
  }

  stats(): V1ServerStats {
    return { ...V1_TERMS, ...this.#counts }
  }

  [Symbol.asyncIterator](): AsyncIterator<V1Transfer> {
    return this.#queue[Symbol.asyncIterator]()
  }

  async close(): Promise<void> {
    this.#stop()
    const senders = [...this.#senders.values()]
    const reason = amstError('ERR_AMST_CLOSED', 'the v1 listener was closed before anybody took the transfer')
    const arrivals = senders.flatMap(({ underWay }) => underWay)
    for (const arrival of arrivals) if (!arrival.isTaken) arrival.reject(reason)
    await Promise.all(arrivals.map(({ over }) => over))
    for (const { connections, hasSent } of senders)
      for (const connection of connections) {
        // An orderly close tells a sender that its transfer is stored.
        if (hasSent) connection.end()
        else connection.reset()
      }
    await Promise.all(senders.flatMap(({ connections }) => [...connections].map(({ closed }) => closed)))
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  destroy(reason: Error = amstError('ERR_AMST_CLOSED', 'the v1 listener was destroyed')): void {
    this.#stop()
    for (const { underWay, connections } of this.#senders.values()) {
      for (const arrival of underWay) arrival.reject(reason)
      for (const connection of connections) connection.reset()
    }
  }

  #stop(): void {
    this.#isClosed = true
    this.#server.close()
    this.#queue.end()
  }

  #meet(socket: Socket): void {
    socket.on('error', () => undefined)
    const address = socket.remoteAddress ?? ''
    const sender = this.#senders.get(address) ?? this.#senderAt(address)
    const unwanted = this.#unwanted(address, sender)
    if (unwanted !== undefined) {
      this.#refuse(address, unwanted)
      return resetSocket(socket)
    }
    this.#counts.connections += 1
    this.#senders.set(address, sender)
    const connection = new Connection(socket, this.#batch, {
      limits: this.#limits,
      clock: this.#clock,
      awaitTurn: (at, header) => sender.awaitTurn(at, header),
      hasRead: () => sender.hasRead(),
      changed: () => sender.changed(),
      mayBeSilent: () => sender.hasSent,
      received: (bytes) => (this.#counts.receivedBytes += bytes),
      refused: (reason) => this.#refuse(address, reason),
    })
    sender.add(connection)
    void this.#awaitPause()
    void connection.closed.then(() => {
      this.#counts.connections -= 1
      sender.remove(connection)
      this.#forget(address)
    })
  }

  /** Begins a new batch when no connection waits to be accepted. */
  async #awaitPause(): Promise<void> {
    this.#accepted += 1
    const accepted = this.#accepted
    await this.#allAccepted()
    if (accepted === this.#accepted) this.#batch += 1
  }

  /** Each turn of the event loop accepts one connection, so after two turns without any, none was waiting. */
  async #allAccepted(): Promise<void> {
    for (let accepted = -1; accepted !== this.#accepted;) {
      accepted = this.#accepted
      await nextTurn()
      await nextTurn()
    }
  }

  #unwanted(address: string, { connections }: Sender): Error | undefined {
    const { connections: most, connectionsPerAddress } = this.#limits
    if (this.#isClosed) return amstError('ERR_AMST_CLOSED', 'the v1 listener is closed')
    if (!this.#from.check(address, isIPv6(address) ? 'ipv6' : 'ipv4'))
      return amstError('ERR_AMST_REFUSED', `${address} is not among the addresses that v1 transfers are taken from`)
    if (this.#counts.connections >= most) return amstError('ERR_AMST_LIMIT', `${most} v1 connections are open`)
    if (connections.size >= connectionsPerAddress)
      return amstError('ERR_AMST_LIMIT', `${connectionsPerAddress} v1 connections of one address are open`)
    return undefined
  }

  #senderAt(address: string): Sender {
    return new Sender({
      clock: this.#clock,
      allAccepted: () => this.#allAccepted(),
      isFull: () => this.#counts.transfersOpen >= this.#limits.transfers,
      begin: (header) => this.#begin(address, header),
    })
  }

  #begin(address: string, header: ChunkHeader): Arrival {
    if (this.#isClosed) throw amstError('ERR_AMST_CLOSED', 'the v1 listener is closed')
    if (this.#counts.transfersOpen >= this.#limits.transfers)
      throw amstError('ERR_AMST_LIMIT', `${this.#limits.transfers} v1 transfers are open`)
    const arrival = new Arrival(address, header, { limits: this.#limits, clock: this.#clock })
    this.#counts.transfersOpen += 1
    this.#queue.push(arrival)
    void arrival.over.then((broken) => {
      this.#counts.transfersOpen -= 1
      this.#forget(address)
      if (broken === undefined) {
        this.#counts.transfersStored += 1
        return
      }
      this.#counts.transfersFailed += 1
      this.#logger.debug({ remote: address, error: broken.message }, 'a v1 transfer failed')
      if (this.#queue.drop(arrival)) this.#onRefused?.({ from: address, reason: broken })
    })
    return arrival
  }

  #forget(address: string): void {
    const sender = this.#senders.get(address)
    if (sender?.connections.size === 0 && sender.underWay.length === 0) this.#senders.delete(address)
  }

  #refuse(from: string, reason: Error): void {
    this.#counts.connectionsRefused += 1
    this.#logger.debug({ remote: from, reason: reason.message }, 'a v1 connection was refused')
    this.#onRefused?.({ from, reason })
  }
}

/**
 * Listens for v1 senders. There may be any number of v3 listeners as well. v1 has no TLS, names or checksums, so you have to allow
 * `plaintext`. Each address can send one transfer at a time, because v1 does not tell two apart.
 *
 * @throws `ERR_AMST_PLAINTEXT_REFUSED`, RangeError, or the system's error if it cannot listen on the port.
 *
 * @example
 * ```ts
 * import { listenV1, sendV1 } from '@dwcp/amst'
 * await using server = await listenV1({ plaintext: true })
 * const sending = sendV1(server.address, new TextEncoder().encode('a packet'), { plaintext: true })
 * for await (const transfer of server) {
 *   console.log(await transfer.bytes(), await sending)
 *   break
 * }
 * ```
 * @public
 */
export async function listenV1(options: V1ListenOptions): Promise<V1Server> {
  checkOptions(options)
  const listener = new V1Listener(options)
  await listener.start(options.port ?? 0)
  return listener
}
