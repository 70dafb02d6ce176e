import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as wait } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { IS_WHOLE, reservePort } from '@dwcp/sim'
import { type AnsweringProcess, startProcess } from '@dwcp/sim/process'
import type { MigrationPhase, WorkloadStatus } from '../src/index.ts'

/** A signal that one node sends to another process, or to itself, in the middle of a migration. */
export interface Blow {
  readonly pid: number
  /** `SIGUSR2` is for the process that {@link NodeFleet.wire} starts: it cuts the connections. */
  readonly signal: 'SIGKILL' | 'SIGSTOP' | 'SIGTERM' | 'SIGUSR2'
  readonly name: string
  /** The signal is sent `delayMs` after this phase begins or, if it is absent, after the migration begins. */
  readonly phase?: MigrationPhase
  readonly delayMs: number
}

export interface MigrationOutcome {
  readonly epoch?: number
  readonly totalMs?: number
  readonly pausedMs?: number
  /** The code of the error that ended the migration. */
  readonly code?: string
  readonly message?: string
}

interface Calls {
  readonly start: {
    readonly takes: {
      readonly id: string
      readonly dataDirectory: string
      readonly port: number
      readonly peers: Readonly<Record<string, string>>
      readonly trace: string
      readonly closeOnTerm: boolean
      readonly group?: readonly string[]
    }
    readonly gives: readonly WorkloadStatus[]
  }
  readonly run: {
    readonly takes: { readonly workload: string; readonly program: string; readonly seed: number; readonly durable?: true | object }
    readonly gives: WorkloadStatus
  }
  readonly migrate: {
    readonly takes: { readonly workload: string; readonly to: string; readonly blow?: Blow }
    readonly gives: MigrationOutcome
  }
  readonly workloads: { readonly takes: undefined; readonly gives: readonly WorkloadStatus[] }
  readonly end: { readonly takes: { readonly workload: string }; readonly gives: undefined }
  readonly upgrade: { readonly takes: { readonly workload: string; readonly program: string }; readonly gives: undefined }
  readonly order: { readonly takes: { readonly operation: string; readonly workload: string }; readonly gives: unknown }
  /** The leader of the group, as far as this node knows. */
  readonly leader: { readonly takes: undefined; readonly gives: string | undefined }
  readonly lead: { readonly takes: { readonly to: string }; readonly gives: undefined }
  readonly memory: { readonly takes: undefined; readonly gives: NodeJS.MemoryUsage }
  /** Lets the process die at a write. The node must have loaded `write-faults.mjs`. */
  readonly arm: { readonly takes: { readonly at: number; readonly how: WriteFault }; readonly gives: undefined }
  /** Lets writes fail: the `at`-th one from now on is the first, and `count` fail in all. 0 ends this. */
  readonly fail: { readonly takes: { readonly at: number; readonly count: number; readonly code: string }; readonly gives: undefined }
  readonly writes: { readonly takes: undefined; readonly gives: readonly string[] }
  readonly close: { readonly takes: undefined; readonly gives: undefined }
}

export type WriteFault = 'before' | 'torn' | 'after'

/** The parent's side of a node-process.mjs. */
export interface NodeProcess extends AnsweringProcess {
  call<Name extends keyof Calls>(name: Name, value: Calls[Name]['takes']): Promise<Calls[Name]['gives']>
}

export interface FleetOptions {
  readonly execArgv?: readonly string[]
  /** Environment variables in addition to those of this process. */
  readonly env?: Readonly<Record<string, string>>
  /** Whether the node is closed in order when the process gets SIGTERM. */
  readonly closeOnTerm?: boolean
  /** The nodes that know each other's addresses from the start. Others learn them when they connect. */
  readonly peers?: readonly string[]
  /** Whether all peers are members of one group. */
  readonly isGroup?: boolean
}

/** Starts nodes, each in a process of its own. A node keeps its name, port and data directory when it is restarted. */
export class NodeFleet implements AsyncDisposable {
  readonly root: string
  readonly #options: FleetOptions
  readonly #nodes = new Map<string, NodeProcess>()
  readonly #ports = new Map<string, number>()
  readonly #all = new Set<NodeProcess>()
  /** The ports of the wires, by the names of the calling and the called node. */
  readonly #wires = new Map<string, number>()
  readonly #wiring: ChildProcess[] = []
  #spare: Promise<NodeProcess> | undefined

  private constructor(root: string, options: FleetOptions) {
    this.root = root
    this.#options = options
  }

  static async open(options: FleetOptions = {}): Promise<NodeFleet> {
    return new NodeFleet(await mkdtemp(join(tmpdir(), 'dwcp-fleet-')), options)
  }

  /** Starts a node, for the first time or after it has ended. With `fault`, its process dies at that write. */
  async start(id: string, fault?: { readonly at: number; readonly how: WriteFault }): Promise<NodeProcess> {
    const { isGroup = false, peers: all = [] } = this.#options
    await this.#place([id, ...all])
    const peers = all.filter((peer) => peer !== id)
    const started = await this.#takeSpare()
    if (fault !== undefined) await started.call('arm', fault)
    await started.call('start', {
      id,
      dataDirectory: join(this.root, id),
      port: this.#ports.get(id) ?? 0,
      peers: Object.fromEntries(peers.map((peer) => [peer, `127.0.0.1:${this.#wires.get(`${id} ${peer}`) ?? this.#ports.get(peer)}`])),
      trace: join(this.root, id),
      closeOnTerm: this.#options.closeOnTerm ?? false,
      ...(isGroup ? { group: all } : {}),
    })
    this.#nodes.set(id, started)
    return started
  }

  /**
   * Puts wires between nodes that are started after this, in both directions.
   * @returns the process that cuts all of them at one `SIGUSR2`, and restores them at the next.
   */
  async wire(pairs: readonly (readonly [string, string])[]): Promise<{ readonly pid: number; toggle(): void }> {
    await this.#place(pairs.flat())
    const wires: { readonly port: number; readonly to: number | undefined }[] = []
    for (const [from, to] of pairs.flatMap(([one, other]) => [[one, other] as const, [other, one] as const])) {
      const port = await reservePort()
      this.#wires.set(`${from} ${to}`, port)
      wires.push({ port, to: this.#ports.get(to) })
    }
    const child = fork(fileURLToPath(new URL('./wires.mjs', import.meta.url)), [JSON.stringify(wires)], { execArgv: [] })
    this.#wiring.push(child)
    await once(child, 'message')
    return { pid: child.pid ?? 0, toggle: () => void child.kill('SIGUSR2') }
  }

  async #place(nodes: readonly string[]): Promise<void> {
    for (const each of nodes.filter((id) => !this.#ports.has(id))) {
      const port = await reservePort()
      // A node that starts at the same time may have placed it meanwhile.
      if (!this.#ports.has(each)) this.#ports.set(each, port)
    }
  }

  node(id: string): NodeProcess {
    const found = this.#nodes.get(id)
    if (found === undefined) throw new RangeError(`no node ${id}`)
    return found
  }

  address(id: string): string {
    return `127.0.0.1:${this.#ports.get(id)}`
  }

  async status(id: string, workload: string): Promise<WorkloadStatus | undefined> {
    return (await this.node(id).call('workloads', undefined)).find((status) => status.id === workload)
  }

  /** Calls `look` until `holds` returns true. Nodes exchange some data without any event that a test could await. */
  async until<T>(what: string, look: () => Promise<T>, holds: (seen: T) => boolean, timeoutMs = 40_000): Promise<T> {
    const deadlineMs = performance.now() + timeoutMs
    for (;;) {
      const seen = await look()
      if (holds(seen)) return seen
      if (performance.now() > deadlineMs) throw new Error(`${what} has not come within ${timeoutMs} ms: ${JSON.stringify(seen)}`)
      await wait(25)
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const spare = await this.#spare?.catch(() => undefined)
    spare?.kill()
    for (const each of [...this.#all, ...this.#wiring]) each.kill('SIGKILL')
    await Promise.all([...this.#all].map((each) => each.exited))
    await rm(this.root, { recursive: true, force: true })
  }

  /** Returns a process that has loaded its code, which takes about 0.3 s. The long form has many restarts, and prepares the next one. */
  async #takeSpare(): Promise<NodeProcess> {
    const taken = this.#spare ?? this.#fork()
    // Nodes that start at the same time must not get the same process.
    this.#spare = undefined
    const spare = await taken
    if (IS_WHOLE) this.#spare ??= this.#fork()
    return spare
  }

  async #fork(): Promise<NodeProcess> {
    const { execArgv = [], env } = this.#options
    const file = fileURLToPath(new URL('./node-process.mjs', import.meta.url))
    const child = startProcess([process.execPath, ...execArgv, file], { env, stdout: 'ignore' })
    const forked: NodeProcess = Object.assign(child, {
      call: <Answer>(method: string, argument: unknown) => child.ask<Answer>({ method, argument }),
    })
    this.#all.add(forked)
    void forked.exited.then(() => this.#all.delete(forked))
    await forked.ready()
    return forked
  }
}
