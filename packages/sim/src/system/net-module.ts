// `node:net` over simulated connections.
import { EventEmitter } from 'node:events'
import { constants } from 'node:fs'
import { BlockList, isIP, isIPv4, isIPv6 } from 'node:net'
import { Duplex } from 'node:stream'
import { Connection } from './connection.js'
import type { Context } from './context.js'
import type { Host } from './host.js'
import { socketError } from './system-error.js'
import { Handle } from './thread.js'

export interface Target {
  readonly host?: string | undefined
  readonly port?: number | undefined
  readonly path?: string | undefined
  readonly allowHalfOpen?: boolean | undefined
}

interface ServerOptions {
  readonly allowHalfOpen?: boolean
  readonly pauseOnConnect?: boolean
}

type Done = (error?: Error | null) => void

/** Linux repeats an unanswered SYN after a second, then each time twice as late, and gives up after 127 s. */
const SYN = { firstMs: 1000, times: 6 }
const ANY_ADDRESS = ['0.0.0.0', '::']

/** Who listens on a host, by port or by the inode of a path. */
const listeners = new WeakMap<Host, Map<unknown, Server>>()

export function portsOf<Owner>(all: WeakMap<Host, Map<unknown, Owner>>, host: Host): Map<unknown, Owner> {
  const ports = all.get(host) ?? new Map<unknown, Owner>()
  all.set(host, ports)
  return ports
}

export const mayBind = (host: Host, address: string): boolean =>
  [...ANY_ADDRESS, 'localhost', host.address, host.name].includes(address) || address.startsWith('127.')

export class Socket extends Duplex {
  connecting = false
  bytesRead = 0
  bytesWritten = 0
  localAddress: string | undefined
  localPort: number | undefined
  remoteAddress: string | undefined
  remotePort: number | undefined
  protected readonly context: Context
  protected connection: Connection | undefined
  readonly #handle: Handle
  #wantsData = true
  #hasPushedEnd = false
  #isPolling = false
  #onRoom: Done | undefined

  constructor(context: Context, allowHalfOpen = false) {
    super({ allowHalfOpen })
    this.context = context
    this.#handle = new Handle(context.thread)
    this.#handle.set(true)
    context.resources.add(this)
  }

  dial({ host: where = 'localhost', path, port = 0 }: Target): this {
    const { files, network, thread } = this.context
    const { host, simulation } = thread
    const there = path === undefined ? network.find(host, where) : host
    const refuse = (code: string, syscall = 'connect'): void =>
      thread.post('io', () => this.destroy(socketError(code, syscall, path ?? `${where}:${port}`)))
    const attempt = (times: number): void => {
      if (this.destroyed || thread.isDead) return
      if (there === undefined && !isIP(where)) return refuse('ENOTFOUND', 'getaddrinfo')
      if (there === undefined || !network.passes(host, there) || !network.passes(there, host))
        return simulation.after(SYN.firstMs * 2 ** times, () => (times < SYN.times ? attempt(times + 1) : refuse('ETIMEDOUT')))
      if (path !== undefined && !files.exists(path)) return refuse('ENOENT')
      const server = portsOf(listeners, there).get(path === undefined ? port : files.inode(path, 'connect'))
      const address = where === 'localhost' || where.startsWith('127.') ? '127.0.0.1' : there.address
      simulation.note(host.name, 'dials', `${there.name} ${path ?? port}`)
      if (server === undefined || !(path !== undefined || server.listensOn(address))) return refuse('ECONNREFUSED')
      const near = new Connection(network, host, host.nextPort())
      near.peer = new Connection(network, there, port)
      near.peer.peer = near
      const own = address === there.address ? host.address : address
      server.accept(near.peer, path === undefined ? [address, own] : [])
      this.attach(near, path === undefined ? [own, address] : [])
      thread.post('io', () => {
        this.connecting = false
        if (!this.destroyed) this.emit('connect')
      })
    }
    this.connecting = true
    const roundTripMs = there && network.transitMs(host, there, 0, thread.owedMs) + network.transitMs(there, host, 0)
    simulation.after(roundTripMs ?? 0, () => attempt(0))
    return this
  }

  /** @param addresses - The own one and the peer's. A Unix socket has none. */
  attach(connection: Connection, addresses: readonly (string | undefined)[]): void {
    ;[this.localAddress, this.remoteAddress] = addresses
    if (addresses.length > 0) Object.assign(this, { localPort: connection.port, remotePort: connection.peer.port })
    this.connection = connection
    connection.onChange = this.#poll
    if (connection.isReadable || connection.hasPeerEnded || connection.error) this.#poll()
  }

  /** Gives its connection to another socket, as TLS takes it. */
  detach(): Connection | undefined {
    const { connection } = this
    this.connection = undefined
    this.#handle.set(false)
    return connection
  }

  release(): void {
    this.context.resources.delete(this)
    this.connection?.close(this.context.thread.owedMs)
  }

  address = (): object => ({ address: this.localAddress, port: this.localPort, family: 'IPv4' })
  setNoDelay = (): this => this
  setKeepAlive = (): this => this
  ref = (): this => (this.#handle.setRef(true), this)
  unref = (): this => (this.#handle.setRef(false), this)

  destroySoon(): void {
    if (this.writable) this.end()
    if (this.writableFinished) this.destroy()
    else this.once('finish', () => this.destroy())
  }

  resetAndDestroy(): this {
    this.connection?.close(this.context.thread.owedMs, true)
    return this.destroy()
  }

  override _read(): void {
    this.#wantsData = true
    if (this.connection?.isReadable) this.#poll()
  }

  override _writev(chunks: readonly { readonly chunk: Buffer }[], done: Done): void {
    if (this.connecting) return void this.once('connect', () => this._writev(chunks, done))
    if (this.connection?.error) return done(socketError(this.#hasPushedEnd ? 'EPIPE' : this.connection.error, 'write'))
    const bytes = Buffer.concat(chunks.map(({ chunk }) => chunk))
    this.bytesWritten += bytes.length
    this.send(bytes)
    if (this.connection?.hasRoom === false) this.#onRoom = done
    else done()
  }

  override _final(done: Done): void {
    if (this.connecting) return void this.once('connect', () => this._final(done))
    this.connection?.end(this.context.thread.owedMs)
    this.context.thread.post('io', done)
  }

  override _destroy(error: Error | null, done: Done): void {
    this.connecting = false
    this.release()
    this.#handle.set(false)
    this.#onRoom?.(socketError('ECANCELED', 'write'))
    this.context.thread.post('io', () => done(error))
  }

  protected send(bytes: Buffer): void {
    const { thread } = this.context
    thread.spend(thread.simulation.costs.sentByte * bytes.length)
    this.connection?.write(bytes, thread.owedMs)
  }

  /** @returns whether more is wanted. */
  protected receive(bytes: Buffer): boolean {
    this.bytesRead += bytes.length
    return this.push(bytes)
  }

  protected receiveEnd(): void {
    this.push(null)
    this.read(0)
  }

  readonly #poll = (): void => {
    if (!this.#isPolling) this.context.thread.post('io', this.#handleChange)
    this.#isPolling = true
  }

  readonly #handleChange = (): void => {
    const { connection } = this
    this.#isPolling = false
    if (this.destroyed || connection === undefined) return
    const onRoom = connection.hasRoom || connection.error ? this.#onRoom : undefined
    if (onRoom) this.#onRoom = undefined
    onRoom?.(connection.error && socketError(connection.error, 'write'))
    if (!this.#wantsData || this.#hasPushedEnd) return
    const bytes = connection.read()
    if (bytes !== undefined) {
      this.context.thread.spend(this.context.thread.simulation.costs.sentByte * bytes.length)
      this.#wantsData = false
      if (this.receive(bytes)) this.#wantsData = true
      if (connection.isReadable || connection.hasPeerEnded || connection.error) this.#poll()
    } else if (connection.hasPeerEnded) {
      this.#hasPushedEnd = true
      this.receiveEnd()
    } else if (connection.error) this.destroy(socketError(connection.error, 'read'))
  }
}

class Server extends EventEmitter {
  listening = false
  maxConnections: number = Number.POSITIVE_INFINITY
  readonly #context: Context
  readonly #options: ServerOptions
  readonly #handle: Handle
  /** What the kernel has accepted, and the process has not taken yet. */
  readonly #backlog = new Set<Connection>()
  #sockets = 0
  #key: unknown
  #address: { readonly address: string; readonly port: number; readonly family: string } | string | null = null

  constructor(context: Context, options: ServerOptions) {
    super()
    this.#context = context
    this.#options = options
    this.#handle = new Handle(context.thread)
  }

  listen(first: number | string | Target = 0, ...rest: unknown[]): this {
    const { files, resources, thread } = this.#context
    const { host } = thread
    const named = rest.find((one) => typeof one === 'string')
    const onListening = rest.find((one) => typeof one === 'function')
    const given: Target = typeof first === 'object' ? first : typeof first === 'string' ? { path: first } : { port: first, host: named }
    const address = given.host === 'localhost' ? '127.0.0.1' : given.host === host.name ? host.address : (given.host ?? '::')
    const port = given.port || host.nextPort()
    const where = given.path ?? `${address}:${port}`
    try {
      if (given.path === undefined ? portsOf(listeners, host).has(port) : files.exists(given.path))
        throw socketError('EADDRINUSE', 'listen', where)
      if (!mayBind(host, address)) throw socketError('EADDRNOTAVAIL', 'listen', where)
      this.#key = given.path === undefined ? port : files.create(given.path, constants.S_IFSOCK | 0o777, 'listen')
    } catch (error) {
      process.nextTick(() => this.emit('error', error))
      return this
    }
    this.#address = given.path ?? { address, port, family: address === '::' ? 'IPv6' : 'IPv4' }
    this.listening = true
    this.#handle.set(true)
    portsOf(listeners, host).set(this.#key, this)
    resources.add(this)
    if (onListening) this.once('listening', () => onListening())
    process.nextTick(() => this.emit('listening'))
    return this
  }

  listensOn(address: string): boolean {
    return typeof this.#address === 'object' && [address, ...ANY_ADDRESS].includes(this.#address?.address ?? '')
  }

  accept(connection: Connection, addresses: readonly string[]): void {
    this.#backlog.add(connection)
    this.#context.thread.post('io', () => {
      if (!this.#backlog.delete(connection)) return
      if (this.#sockets >= this.maxConnections) return connection.close(0)
      const socket = new Socket(this.#context, this.#options.allowHalfOpen)
      this.#sockets++
      socket.once('close', () => --this.#sockets === 0 && !this.listening && this.emit('close'))
      socket.attach(connection, addresses)
      this.emit('connection', this.#options.pauseOnConnect ? socket.pause() : socket)
    })
  }

  close(onClose?: () => void): this {
    const { files } = this.#context
    if (onClose) this.once('close', onClose)
    if (typeof this.#address === 'string' && files.exists(this.#address)) files.remove(this.#address, 'unlink')
    this.release()
    if (this.#sockets === 0) process.nextTick(() => this.emit('close'))
    return this
  }

  release(): void {
    if (this.listening) portsOf(listeners, this.#context.thread.host).delete(this.#key)
    for (const connection of this.#backlog) connection.close(0, true)
    this.#backlog.clear()
    this.#context.resources.delete(this)
    this.#handle.set(false)
    this.#address = null
    this.listening = false
  }

  address = (): unknown => this.#address
  ref = (): this => (this.#handle.setRef(true), this)
  unref = (): this => (this.#handle.setRef(false), this)
}

export function netOf(context: Context): object {
  const connect = (first: number | string | Target, host?: string): Socket => {
    const target = typeof first === 'object' ? first : typeof first === 'string' ? { path: first } : { port: first, host }
    return new Socket(context, 'allowHalfOpen' in target && target.allowHalfOpen).dial(target)
  }
  type Listener = (socket: Socket) => void
  const createServer = (first: ServerOptions | Listener = {}, second?: Listener): Server => {
    const server = new Server(context, typeof first === 'function' ? {} : first)
    const listener = typeof first === 'function' ? first : second
    return listener ? server.on('connection', listener) : server
  }
  return { BlockList, isIP, isIPv4, isIPv6, Socket, connect, createConnection: connect, createServer }
}
