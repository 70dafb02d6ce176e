import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, readFileSync, readlinkSync } from 'node:fs'
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net'
import { join } from 'node:path'
import { machineDirectory } from '@dwcp/core/machines'

export const HOSTS = ['a', 'b', 'c'] as const
export type HostName = (typeof HOSTS)[number]

interface Host {
  readonly relay: Server
  child?: ChildProcess | undefined
  port?: number | undefined
}

/** A group of three processes that reach each other only through relays, so that one can be cut off while its clients still reach it. */
export class ThreeHosts implements AsyncDisposable {
  readonly #directory: string
  readonly #machines: string
  readonly #hosts = new Map<HostName, Host>()
  readonly #links = new Map<Socket, HostName>()
  #cutOff: HostName | undefined
  #calls = 0

  constructor(directory: string, machines: string) {
    this.#directory = directory
    this.#machines = machines
  }

  async open(): Promise<void> {
    for (const name of HOSTS) {
      const relay = createServer({ noDelay: true }, (socket) => this.#forward(socket, name))
      await once(relay.listen(0, '127.0.0.1'), 'listening')
      this.#hosts.set(name, { relay })
    }
    await Promise.all(HOSTS.map((name) => this.start(name)))
  }

  async start(id: HostName): Promise<void> {
    const addressOf = (name: HostName): string => `127.0.0.1:${(this.#host(name).relay.address() as AddressInfo).port}`
    const peers = Object.fromEntries(HOSTS.filter((name) => name !== id).map((name) => [name, addressOf(name)]))
    // Shared memory would go around the relays.
    const options = { id, dataDirectory: join(this.#directory, id), machines: this.#machines, carriers: [], group: { members: HOSTS } }
    const words = [JSON.stringify({ ...options, peers, advertise: addressOf(id) })]
    const host = this.#host(id)
    host.child = fork(join(import.meta.dirname, 'host-process.mjs'), words, { execArgv: [] }).on('error', () => undefined)
    host.port = await answerOf<number>(host.child, 0)
  }

  async call<Result>(name: HostName, operation: string, args: object = {}): Promise<Result> {
    const { child, port } = this.#host(name)
    if (child === undefined || port === undefined) throw new Error(`${name} is down`)
    child.send({ number: ++this.#calls, operation, args })
    return answerOf(child, this.#calls)
  }

  /** Kills the node of a host, its guest's QEMU, or both, as when the host dies. */
  async kill(name: HostName, what: { readonly node?: boolean; readonly guest?: boolean }): Promise<void> {
    const host = this.#host(name)
    const { child } = host
    const folder = machineDirectory(join(this.#directory, name, 'machines'), 'guest')
    if (what.node) [host.child, host.port] = [undefined, undefined]
    const exit = what.node && child?.kill('SIGKILL') ? once(child, 'exit') : undefined
    const pid = attempt(() => Number(readFileSync(join(folder, 'pid'), 'utf8')))
    // Only that QEMU has the machine's directory open as this descriptor.
    if (what.guest && pid && attempt(() => readlinkSync(`/proc/${pid}/fd/3`)) === folder) process.kill(pid, 'SIGKILL')
    await exit
  }

  /** Cuts one host off from the others, or none. */
  cut(name: HostName | undefined): void {
    this.#cutOff = name
    for (const [socket, to] of this.#links) if (this.#isCut(socket, to)) socket.destroy()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const name of this.#hosts.keys()) await this.kill(name, { node: true, guest: true })
    for (const socket of this.#links.keys()) socket.destroy()
    for (const { relay } of this.#hosts.values()) relay.close()
  }

  #host(name: HostName): Host {
    return this.#hosts.get(name) as Host
  }

  /** The kernel says which process has dialled. */
  #isCut({ remotePort = 0, localPort = 0 }: Socket, to: HostName): boolean {
    if (this.#cutOff === undefined || this.#cutOff === to) return this.#cutOff === to
    const hex = (port: number): string => port.toString(16).toUpperCase().padStart(4, '0')
    const row = readFileSync('/proc/net/tcp', 'utf8')
      .split('\n')
      .find((line) => line.includes(`:${hex(remotePort)} 0100007F:${hex(localPort)} `))
    const socket = `socket:[${row?.trim().split(/\s+/)[9]}]`
    const descriptors = `/proc/${this.#host(this.#cutOff).child?.pid}/fd`
    return (attempt(() => readdirSync(descriptors)) ?? []).some((name) => attempt(() => readlinkSync(join(descriptors, name))) === socket)
  }

  #forward(outer: Socket, to: HostName): void {
    const { port } = this.#host(to)
    if (port === undefined || this.#isCut(outer, to)) return void outer.destroy()
    const inner = connect({ port, host: '127.0.0.1', noDelay: true })
    this.#links.set(outer, to)
    const end = (): void => {
      this.#links.delete(outer)
      for (const socket of [outer, inner]) socket.destroy()
    }
    outer.on('error', end).on('close', end).pipe(inner)
    inner.on('error', end).on('close', end).pipe(outer)
  }
}

function answerOf<Result>(child: ChildProcess, wanted: number): Promise<Result> {
  return new Promise((resolve, reject) => {
    const died = (): void => reject(new Error('the node has died'))
    const hear = ({ error, number, result }: { number: number; result: Result; error?: string }): void => {
      if (number !== wanted) return
      child.off('exit', died).off('message', hear)
      if (error === undefined) resolve(result)
      else reject(new Error(error))
    }
    child.once('exit', died).on('message', hear)
  })
}

function attempt<Result>(read: () => Result): Result | undefined {
  try {
    return read()
  } catch {
    return undefined
  }
}
