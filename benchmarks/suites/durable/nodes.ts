import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { connectClient, type DurableOptions, type NodeOptions, type WorkloadClient, type WorkloadStatus } from '@dwcp/core'
import { simulation } from '@dwcp/core/samples'
import { removeAtExit } from '../../harness/cleanup.js'
import { type Peer, startPeer } from '../../harness/process.js'
import type { Program } from './node-process.js'
import { openWires, quietPort, type Wires } from './wires.js'

export const LONE: readonly string[] = ['a']
export const GROUP: readonly string[] = ['a', 'b', 'c']
const PATIENCE_MS = 60_000

/** Flags of V8 void Node's code cache, and extra certificates are parsed at each start. These nodes need neither. */
const plainly = (command: readonly string[]): string[] => [
  'env',
  '-u',
  'NODE_EXTRA_CA_CERTS',
  ...command.filter((word) => word !== '--expose-gc'),
]

export type Memory = Parameters<typeof simulation.configure>[0]

/** Nodes in processes of their own, which keep their ports and directories when they are restarted. Three of them form a group. */
export class Nodes implements AsyncDisposable {
  readonly names: readonly string[]
  readonly root: string = mkdtempSync(join(tmpdir(), 'dwcp-bench-durable-'))
  readonly epochFile: string = join(this.root, 'epochs')
  readonly #ports = new Map<string, number>()
  readonly #processes = new Map<string, Peer>()
  readonly #clients: WorkloadClient[] = []
  readonly #atExit = removeAtExit({ removeNow: () => this.#removeNow() })
  #wires: Wires | undefined

  private constructor(names: readonly string[]) {
    this.names = names
  }

  /** With `hasWires`, the links of node a can be cut. */
  static async open(names: readonly string[], hasWires = false): Promise<Nodes> {
    const nodes = new Nodes(names)
    for (const name of names) nodes.#ports.set(name, await quietPort())
    if (hasWires) nodes.#wires = await openWires(nodes.#ports)
    await Promise.all(names.map((name) => nodes.start(name)))
    return nodes
  }

  get pids(): readonly number[] {
    return [...this.#processes.values()].map(({ pid }) => pid)
  }

  /** Starts the process of a node, unless it runs. */
  async load(name: string): Promise<void> {
    if (!this.#processes.has(name)) this.#processes.set(name, startPeer(new URL('./node-process.js', import.meta.url), plainly))
    await this.ask(name, 'load')
  }

  async start(id: string, options: Partial<NodeOptions> = {}): Promise<void> {
    await this.load(id)
    const portOf = (peer: string): number | undefined =>
      ((id === 'a' || peer === 'a') && this.#wires ? this.#wires.ports : this.#ports).get(peer)
    await this.ask(id, 'start', {
      ...options,
      id,
      epochFile: this.epochFile,
      dataDirectory: join(this.root, id),
      listen: { host: '127.0.0.1', port: this.#ports.get(id) },
      plaintext: true,
      peers: Object.fromEntries(this.names.filter((peer) => peer !== id).map((peer) => [peer, `127.0.0.1:${portOf(peer)}`])),
      ...(this.names.length >= 3 ? { group: { members: this.names } } : {}),
    })
  }

  /** Sends SIGKILL, and waits for the end of the process. */
  async kill(name: string): Promise<void> {
    const peer = this.#process(name)
    this.#processes.delete(name)
    await peer[Symbol.asyncDispose]()
  }

  freeze(name: string): void {
    process.kill(this.#process(name).pid, 'SIGSTOP')
  }

  cutWires(): void {
    this.#wires?.cut()
  }

  async ask<Answer>(name: string, method: string, argument?: unknown): Promise<Answer> {
    return this.#process(name).ask({ method, argument })
  }

  /** Starts a workload on node a, and waits until it has all its copies. */
  async run(program: Program, id: string, durable: boolean | DurableOptions): Promise<void> {
    await this.ask('a', 'run', { program, id, durable })
    if (durable) await this.keepers(id)
  }

  /** Waits until a workload runs with all its copies. Returns its keepers, the owner first. */
  keepers(workload: string): Promise<readonly string[]> {
    return until(`${workload} runs with all its copies`, async () => {
      for (const name of this.names) {
        const { durable } = (await this.ask<WorkloadStatus[]>(name, 'workloads')).find(({ id }) => id === workload) ?? {}
        if (durable?.condition === 'running' && durable.keepers.length >= durable.wanted) return [...new Set([name, ...durable.keepers])]
      }
      return undefined
    })
  }

  async client(given: readonly string[] = ['a'], options: { readonly id?: string } = {}): Promise<WorkloadClient> {
    const client = await connectClient({ nodes: given.map((name) => `127.0.0.1:${this.#ports.get(name)}`), plaintext: true, ...options })
    this.#clients.push(client)
    return client
  }

  /** Starts the program `simulation` and fills its memory. Returns a function that asks it for some pages, and checks them. */
  async simulate(id: string, durable: boolean | DurableOptions, memory: Memory): Promise<() => Promise<void>> {
    await this.run('simulation', id, durable)
    const client = await this.client()
    const ask = async (request: Uint8Array): Promise<ReturnType<typeof simulation.decode>> =>
      simulation.decode((await client.request(id, request)).payload)
    await ask(simulation.configure(memory))
    await until(`the memory of ${id} is filled`, async () => (await ask(simulation.status())).filled === memory.pages || undefined)
    let seen = 0
    return async () => {
      const { checksum, written } = await ask(simulation.check(0, 64))
      if (written < seen || checksum !== simulation.expectedChecksum(memory, 0, 64, written))
        throw new Error(`the memory of ${id} is wrong`)
      seen = written
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#clients.map((client) => client.close()))
    await Promise.all([...this.#processes.keys()].map((name) => this.kill(name)))
    this.#removeNow()
    this.#atExit[Symbol.dispose]()
  }

  #removeNow(): void {
    for (const name of this.#processes.keys()) void this.kill(name)
    this.#wires?.close()
    rmSync(this.root, { recursive: true, force: true, maxRetries: 3 })
  }

  #process(name: string): Peer {
    const peer = this.#processes.get(name)
    if (peer === undefined) throw new RangeError(`node ${name} does not run`)
    return peer
  }
}

/** Calls `look` until it finds something. */
export async function until<Found>(what: string, look: () => Promise<Found | undefined>): Promise<Found> {
  for (const endMs = performance.now() + PATIENCE_MS; performance.now() < endMs; await sleep(20)) {
    const found = await look()
    if (found !== undefined) return found
  }
  throw new Error(`it is not true after ${PATIENCE_MS} ms that ${what}`)
}
