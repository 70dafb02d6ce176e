// `node:dgram` between simulated hosts.
import { EventEmitter } from 'node:events'
import type { Context } from './context.js'
import type { Host } from './host.js'
import { mayBind, portsOf } from './net-module.js'
import { socketError } from './system-error.js'
import { Handle } from './thread.js'

const DATAGRAM_BYTES_MAX = 65_507
/** Linux drops what does not fit into a socket's buffer, in which each datagram takes some room beside its bytes. */
const BUFFER = { bytes: 212_992, overheadBytes: 768 }
const DUPLICATE_RATIO = 0.001

const bound = new WeakMap<Host, Map<unknown, DatagramSocket>>()

class DatagramSocket extends EventEmitter {
  readonly #context: Context
  readonly #handle: Handle
  #address = '0.0.0.0'
  #port: number | undefined
  #bufferedBytes = 0

  constructor(context: Context) {
    super()
    this.#context = context
    this.#handle = new Handle(context.thread)
  }

  bind(given = 0, address = '0.0.0.0', onListening?: () => void): this {
    const { resources, thread } = this.#context
    const ports = portsOf(bound, thread.host)
    const port = given || thread.host.nextPort()
    const refusal = ports.has(port) ? 'EADDRINUSE' : mayBind(thread.host, address) ? undefined : 'EADDRNOTAVAIL'
    if (onListening) this.once('listening', onListening)
    process.nextTick(() => (refusal ? this.emit('error', socketError(refusal, 'bind', `${address}:${port}`)) : this.emit('listening')))
    if (refusal) return this
    this.#address = address
    this.#port = port
    this.#handle.set(true)
    ports.set(port, this)
    resources.add(this)
    return this
  }

  send(datagram: Uint8Array, port: number, address: string, onSent?: (error: Error | null) => void): void {
    const { network, thread } = this.#context
    const { host, simulation } = thread
    const there = network.find(host, address)
    const isTooLong = datagram.length > DATAGRAM_BYTES_MAX
    if (this.#port === undefined) this.bind()
    if (onSent) process.nextTick(onSent, isTooLong ? socketError('EMSGSIZE', 'send', `${address}:${port}`) : null)
    if (there === undefined || isTooLong) return
    const bytes = Buffer.from(datagram)
    const from = { address: address.startsWith('127.') ? '127.0.0.1' : host.address, family: 'IPv4', port: this.#port, size: bytes.length }
    const arrive = (): void => {
      const target = network.passes(host, there) ? portsOf(bound, there).get(port) : undefined
      if (target) target.#receive(bytes, from)
    }
    for (let left = there !== host && host.random.chance(DUPLICATE_RATIO) ? 2 : 1; left > 0; left--)
      simulation.after(network.transitMs(host, there, bytes.length, thread.owedMs), arrive)
  }

  close(onClose?: () => void): this {
    if (onClose) this.once('close', onClose)
    this.release()
    process.nextTick(() => this.emit('close'))
    return this
  }

  release(): void {
    portsOf(bound, this.#context.thread.host).delete(this.#port)
    this.#context.resources.delete(this)
    this.#handle.set(false)
    this.#port = undefined
  }

  address = (): object => ({ address: this.#address, family: 'IPv4', port: this.#port })
  getSendQueueSize = (): number => 0
  ref = (): this => (this.#handle.setRef(true), this)
  unref = (): this => (this.#handle.setRef(false), this)

  #receive(bytes: Buffer, from: object): void {
    const { thread } = this.#context
    const takenBytes = bytes.length + BUFFER.overheadBytes
    if (this.#bufferedBytes > BUFFER.bytes) return
    this.#bufferedBytes += takenBytes
    thread.simulation.note(thread.host.name, 'receives a datagram', this.#port ?? 0, bytes)
    thread.post('io', () => {
      this.#bufferedBytes -= takenBytes
      if (this.#port !== undefined) this.emit('message', bytes, from)
    })
  }
}

export const dgramOf = (context: Context): object => ({ createSocket: () => new DatagramSocket(context) })
