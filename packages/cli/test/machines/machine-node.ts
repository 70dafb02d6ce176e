import { type ChildProcess, fork } from 'node:child_process'
import { EventEmitter, once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { join } from 'node:path'
import type { NodeOptions } from '@dwcp/core'
import { machineDirectory } from '@dwcp/core/internal/machines'

/** A node in a process of its own (node-process.mjs), behind a relay that can be cut. It emits `progress`, `warming` and `arrived`. */
export class MachineNode extends EventEmitter {
  readonly id: string
  readonly folder: string
  readonly #options: object
  readonly #sockets = new Set<Socket>()
  readonly #relay = createServer({ noDelay: true }, (socket) => this.#forward(socket))
  #child: ChildProcess | undefined
  #port = 0
  #calls = 0
  #isCut = false

  constructor(id: string, directory: string, definitions: string) {
    super()
    const dataDirectory = join(directory, id)
    this.id = id
    this.folder = machineDirectory(join(dataDirectory, 'machines'), 'guest')
    // Shared memory would go around the relay.
    this.#options = { id, dataDirectory, definitions, carriers: [] }
  }

  async listen(): Promise<void> {
    await once(this.#relay.listen(0, '127.0.0.1'), 'listening')
  }

  get address(): string {
    return `127.0.0.1:${(this.#relay.address() as AddressInfo).port}`
  }

  get isAlive(): boolean {
    return this.#child !== undefined
  }

  async start(peer: MachineNode, options: Pick<NodeOptions, 'mode'> = {}): Promise<void> {
    const all = { ...this.#options, ...options, advertise: this.address, peers: { [peer.id]: peer.address } }
    const child = fork(join(import.meta.dirname, 'node-process.mjs'), [JSON.stringify(all)], { execArgv: [], serialization: 'advanced' })
    this.#child = child
    child.once('exit', () => this.#child === child && (this.#child = undefined))
    child.on('error', () => undefined).on('message', (message: { event: string | number }) => this.emit(String(message.event), message))
    this.#port = (await this.#next<{ port: number }>('ready')).port
  }

  async call<Result>(
    method: 'run' | 'prepare' | 'unprepare' | 'migrate' | 'cancel' | 'compared' | 'state',
    argument?: unknown,
  ): Promise<Result> {
    this.#child?.send({ number: ++this.#calls, method, argument })
    const { result, error } = await this.#next<{ result: Result; error?: string }>(String(this.#calls))
    if (error !== undefined) throw new Error(error)
    return result
  }

  async kill(): Promise<void> {
    const child = this.#child
    this.#child = undefined
    if (child?.kill('SIGKILL')) await once(child, 'exit')
  }

  /** Ends the connections to this node, and refuses new ones until it is called with false. */
  cut(isCut = true): void {
    this.#isCut = isCut
    if (isCut) for (const socket of this.#sockets) socket.destroy()
  }

  async close(): Promise<void> {
    await this.kill()
    this.cut()
    this.#relay.close()
  }

  #next<Message>(event: string): Promise<Message> {
    return new Promise((resolve, reject) => {
      const child = this.#child
      const died = (): void => reject(new Error(`the node ${this.id} has died`))
      if (child === undefined || child.exitCode !== null) return died()
      child.once('exit', died)
      this.once(event, (message: Message) => {
        child.off('exit', died)
        resolve(message)
      })
    })
  }

  #forward(outer: Socket): void {
    if (this.#isCut || !this.isAlive) return void outer.destroy()
    const inner = connect({ port: this.#port, host: '127.0.0.1', noDelay: true })
    for (const [from, to] of [
      [outer, inner],
      [inner, outer],
    ] as const) {
      this.#sockets.add(from)
      from.on('error', () => undefined).pipe(to)
      from.on('close', () => {
        this.#sockets.delete(from)
        to.destroy()
      })
    }
  }
}
