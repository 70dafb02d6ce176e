import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, readFileSync, readlinkSync } from 'node:fs'
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net'
import { join } from 'node:path'
import { killQemusIn } from '@dwcp/compliance'
import { machineDirectory } from '@dwcp/core/machines'

export const HOSTS = ['a', 'b', 'c'] as const
export type HostName = (typeof HOSTS)[number]

interface Host {
  readonly relay: Server
  child?: ChildProcess | undefined
  port?: number | undefined
}

/** Further variables of a host's process, and further options of its node. */
type SetUp = (name: HostName) => { readonly env?: NodeJS.ProcessEnv; readonly options?: object }

/** Undefined for a client. */
type CallerOf = (socket: Socket) => HostName | undefined

interface Link {
  readonly to: HostName
  readonly inner: Socket
}

/** A group of three processes that reach each other only through relays, so that one can be cut off while its clients still reach it. */
export class ThreeHosts implements AsyncDisposable {
  readonly #directory: string
  readonly #machines: string
  readonly #hosts = new Map<HostName, Host>()
  readonly #setUp: SetUp
  readonly #links = new Map<Socket, Link>()
  #isHeld: ((from: HostName, to: HostName) => boolean) | undefined
  #cutOff: HostName | undefined
  #calls = 0

  constructor(directory: string, machines: string, setUp: SetUp = () => ({})) {
    this.#setUp = setUp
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
    const { env, options: further } = this.#setUp(id)
    const peers = Object.fromEntries(HOSTS.filter((name) => name !== id).map((name) => [name, this.addressOf(name)]))
    // Shared memory would go around the relays.
    const options = { id, dataDirectory: join(this.#directory, id), machines: this.#machines, carriers: [], group: { members: HOSTS } }
    const words = [JSON.stringify({ ...options, ...further, peers, advertise: this.addressOf(id) })]
    const host = this.#host(id)
    host.child = fork(join(import.meta.dirname, 'host-process.mjs'), words, { execArgv: [], env: { ...process.env, ...env } })
    host.child.on('error', () => undefined)
    host.port = await answerOf<number>(host.child, 0)
  }

  addressOf(name: HostName): string {
    return `127.0.0.1:${(this.#host(name).relay.address() as AddressInfo).port}`
  }

  processOf(name: HostName): ChildProcess | undefined {
    return this.#host(name).child
  }

  async call<Result>(name: HostName, operation: string, args: object = {}, timeoutMs?: number): Promise<Result> {
    const { child, port } = this.#host(name)
    if (child === undefined || port === undefined) throw new Error(`${name} is down`)
    child.send({ number: ++this.#calls, operation, args })
    return answerOf(child, this.#calls, timeoutMs)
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
    const callerOf = this.#callers()
    for (const [socket, { to }] of this.#links) if (this.#isCut(socket, to, callerOf)) socket.destroy()
  }

  /** Holds back the bytes that go in some directions between hosts, or in none. The connections stay open. */
  hold(isHeld: ((from: HostName, to: HostName) => boolean) | undefined): void {
    this.#isHeld = isHeld
    const callerOf = this.#callers()
    for (const [outer, link] of this.#links) this.#join(outer, link, callerOf)
  }

  /** How many bytes wait in the relays. */
  get heldBytes(): number {
    return [...this.#links].reduce((sum, [outer, { inner }]) => sum + outer.readableLength + inner.readableLength, 0)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const name of this.#hosts.keys()) await this.kill(name, { node: true, guest: true })
    killQemusIn(this.#directory)
    for (const socket of this.#links.keys()) socket.destroy()
    for (const { relay } of this.#hosts.values()) relay.close()
  }

  #host(name: HostName): Host {
    return this.#hosts.get(name) as Host
  }

  #isCut(socket: Socket, to: HostName, callerOf: CallerOf): boolean {
    return this.#cutOff !== undefined && (this.#cutOff === to || callerOf(socket) === this.#cutOff)
  }

  /** The kernel says which process has dialled. It is asked once for all links, since no relay of this process forwards meanwhile. */
  #callers(): CallerOf {
    const hex = (port: number): string => port.toString(16).toUpperCase().padStart(4, '0')
    const filesOf = (host: HostName): (string | undefined)[] => {
      const descriptors = `/proc/${this.#host(host).child?.pid}/fd`
      return (attempt(() => readdirSync(descriptors)) ?? []).map((name) => attempt(() => readlinkSync(join(descriptors, name))))
    }
    let seen: { rows: string[]; files: (string | undefined)[][] } | undefined
    return ({ remotePort = 0, localPort = 0 }) => {
      seen ??= { rows: readFileSync('/proc/net/tcp', 'utf8').split('\n'), files: HOSTS.map(filesOf) }
      const row = seen.rows.find((line) => line.includes(`:${hex(remotePort)} 0100007F:${hex(localPort)} `))
      return HOSTS[seen.files.findIndex((files) => files.includes(`socket:[${row?.trim().split(/\s+/)[9]}]`))]
    }
  }

  #join(outer: Socket, { inner, to }: Link, callerOf: CallerOf): void {
    const from = this.#isHeld && callerOf(outer)
    outer.unpipe(inner)
    inner.unpipe(outer)
    if (!(from && this.#isHeld?.(from, to))) outer.pipe(inner)
    if (!(from && this.#isHeld?.(to, from))) inner.pipe(outer)
  }

  #forward(outer: Socket, to: HostName): void {
    const { port } = this.#host(to)
    const callerOf = this.#callers()
    if (port === undefined || this.#isCut(outer, to, callerOf)) return void outer.destroy()
    const inner = connect({ port, host: '127.0.0.1', noDelay: true })
    this.#links.set(outer, { to, inner })
    const end = (): void => {
      this.#links.delete(outer)
      for (const socket of [outer, inner]) socket.destroy()
    }
    for (const socket of [outer, inner]) socket.on('error', end).on('close', end)
    this.#join(outer, { to, inner }, callerOf)
  }
}

function answerOf<Result>(child: ChildProcess, wanted: number, timeoutMs?: number): Promise<Result> {
  return new Promise((resolve, reject) => {
    const died = (): void => hear({ number: wanted, error: 'the node has died' })
    const timer = timeoutMs === undefined ? undefined : setTimeout(() => hear({ number: wanted, error: 'the node is silent' }), timeoutMs)
    const hear = ({ error, number, result }: { number: number; result?: Result; error?: string }): void => {
      if (number !== wanted) return
      clearTimeout(timer)
      child.off('exit', died).off('message', hear)
      if (error === undefined) resolve(result as Result)
      else reject(new Error(error))
    }
    child.once('exit', died).on('message', hear)
  })
}

export function attempt<Result>(read: () => Result): Result | undefined {
  try {
    return read()
  } catch {
    return undefined
  }
}
