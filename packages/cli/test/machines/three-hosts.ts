import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, readFileSync, readlinkSync } from 'node:fs'
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net'
import { join } from 'node:path'
import { killQemusIn } from '@dwcp/compliance'
import type { WorkloadStatus } from '@dwcp/core'
import { machineDirectory } from '@dwcp/core/internal/machines'
import type { LanLab } from '@dwcp/sim/lan'

export const HOSTS = ['a', 'b', 'c'] as const
export type HostName = (typeof HOSTS)[number]

interface Host {
  readonly relay: Server
  child?: ChildProcess | undefined
  port?: number | undefined
}

/** Further variables of a host's process, further options of its node, and the command that starts Node. */
type SetUp = (name: HostName) => { readonly env?: NodeJS.ProcessEnv; readonly options?: object; readonly node?: readonly string[] }

const LAN_PORT = 7000

/** Undefined for a client. */
type CallerOf = (socket: Socket) => HostName | undefined

interface Link {
  readonly to: HostName
  readonly inner: Socket
}

/**
 * A group of three processes, of which one can be cut off while its clients still reach it. They reach each other only through relays, or
 * run on the hosts of a LAN lab.
 */
export class ThreeHosts implements AsyncDisposable {
  readonly #directory: string
  readonly #machines: string
  readonly #hosts = new Map<HostName, Host>()
  readonly #setUp: SetUp
  readonly #lan: LanLab | undefined
  readonly #links = new Map<Socket, Link>()
  #isHeld: ((from: HostName, to: HostName) => boolean) | undefined
  #cutOff: HostName | undefined
  #calls = 0

  constructor(directory: string, machines: string, setUp: SetUp = () => ({}), lan?: LanLab) {
    this.#lan = lan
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
    const { env, options: further, node = [process.execPath] } = this.#setUp(id)
    const peers = Object.fromEntries(HOSTS.filter((name) => name !== id).map((name) => [name, this.addressOf(name)]))
    // Shared memory would go around the relays.
    const options = { id, dataDirectory: join(this.#directory, id), machines: this.#machines, carriers: [], group: { members: HOSTS } }
    const onLan = this.#lan && {
      listen: { host: this.#lan.addressOf(id), port: LAN_PORT },
      plaintext: 'trusted-network',
      allowBridge: ['br0'],
    }
    const [execPath = '', ...execArgv] = this.#lan?.command(id, node) ?? node
    const words = [JSON.stringify({ ...options, ...onLan, ...further, peers, advertise: this.addressOf(id) })]
    const host = this.#host(id)
    host.child = fork(join(import.meta.dirname, 'host-process.mjs'), words, { execPath, execArgv, env: { ...process.env, ...env } })
    host.child.on('error', () => undefined)
    host.port = await answerOf<number>(host.child, 0)
  }

  addressOf(name: HostName): string {
    if (this.#lan) return `${this.#lan.addressOf(name)}:${LAN_PORT}`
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

  /** The one host on which the guest runs, with whole copies on its replicas. @throws if there is none */
  async owner(): Promise<HostName> {
    const all = await Promise.all(HOSTS.map(async (name) => (await this.call<{ workloads: WorkloadStatus[] }>(name, 'status')).workloads))
    const isSettled = ({ durable, state }: WorkloadStatus): boolean => state === 'running' && durable?.condition === 'running'
    const [owner, ...others] = HOSTS.filter((_, at) => all[at]?.some(isSettled))
    if (owner === undefined || others.length > 0) throw new Error(`the guest has not settled: ${JSON.stringify(all)}`)
    return owner
  }

  /** Kills the node of a host, its guest's QEMU, or both, as when the host dies. */
  async kill(name: HostName, what: { readonly node?: boolean; readonly guest?: boolean }): Promise<void> {
    const host = this.#host(name)
    const { child } = host
    if (what.node) [host.child, host.port] = [undefined, undefined]
    const exit = what.node && child?.kill('SIGKILL') ? once(child, 'exit') : undefined
    const pid = this.#qemuOf(name)
    if (what.guest && pid) process.kill(pid, 'SIGKILL')
    await exit
  }

  /** The process of the guest's QEMU on a host, also after that was killed. */
  lastQemuOf(name: HostName): number | undefined {
    return attempt(() => Number(readFileSync(join(this.#folderOn(name), 'pid'), 'utf8')))
  }

  /** Stops the node of a host, its guest's QEMU, or both, until the result is disposed. */
  freeze(name: HostName, what: { readonly node?: boolean; readonly guest?: boolean }): Disposable {
    const pids = [what.guest && this.#qemuOf(name), what.node && this.#host(name).child?.pid]
    const send = (signal: NodeJS.Signals): void => pids.forEach((pid) => attempt(() => pid && process.kill(pid, signal)))
    send('SIGSTOP')
    return { [Symbol.dispose]: () => send('SIGCONT') }
  }

  /** Cuts one host off from the others, or none. */
  cut(name: HostName | undefined): void {
    if (this.#lan) return this.#lan.cut(name)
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

  #folderOn(name: HostName): string {
    return machineDirectory(join(this.#directory, name, 'machines'), 'guest')
  }

  #qemuOf(name: HostName): number | undefined {
    const pid = this.lastQemuOf(name)
    // Only that QEMU has the machine's directory open as this descriptor.
    return pid && attempt(() => readlinkSync(`/proc/${pid}/fd/3`)) === this.#folderOn(name) ? pid : undefined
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
