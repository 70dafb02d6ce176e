import { readdir } from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { type LabHost, type NatLab, openNatLab } from '@dwcp/sim/nat'
import { type Peer, startPeer } from '../../harness/process.js'
import { sentBytes } from '../membership/detection-case.js'
import type { NodesOrder } from './nodes-process.js'

type NodePlan = NodesOrder['nodes'][number]

/** A process with its own network namespace, so that the kernel counts its bytes alone. */
export interface FleetHost {
  readonly place: LabHost
  readonly nodes: NodePlan[]
  process: Peer
}

/** What a process has used since it started, and the files that it has open now. */
export interface Usage {
  readonly processorMs: number
  readonly sentBytes: number
  readonly files: number
}

export const THIS_BUILD: string = fileURLToPath(new URL('../../../..', import.meta.url))
export const SEED = 'seed'
export const VOTERS: readonly string[] = ['v1', 'v2', 'v3', 'v4', 'v5']
const FIRST_PORT = 7400
const AT_ONCE = 4
const REPORT_NODES = 25
const LOOK_MS = 500

/** The names of the nodes besides the seed and the voters. */
export const memberNames = (count: number): readonly string[] => Array.from({ length: count }, (_, at) => `n${at}`)

/** Whole nodes with TLS. The seed and each of the five voters have a process of their own, so that their costs can be told apart. */
export class WholeFleet implements AsyncDisposable {
  readonly hosts: FleetHost[] = []
  readonly #lab: NatLab
  readonly #root: string
  readonly #build: string

  private constructor(lab: NatLab, root: string, build: string) {
    this.#lab = lab
    this.#root = root
    this.#build = build
  }

  /** Starts the seed and the voters. `root` has the identities of all nodes, and `voter` adds to the options of the voters. */
  static async open(root: string, build: string, voter: Partial<NodePlan> = {}): Promise<WholeFleet> {
    const fleet = new WholeFleet(await openNatLab(), root, build)
    try {
      await fleet.start(await fleet.addHost(), [{ id: SEED }])
      const group = { members: VOTERS }
      await Promise.all(VOTERS.map(async (id) => fleet.start(await fleet.addHost(), [{ id, group, ...voter }])))
      return fleet
    } catch (error) {
      await fleet[Symbol.asyncDispose]()
      throw error
    }
  }

  get size(): number {
    return this.hosts.reduce((sum, { nodes }) => sum + nodes.length, 0)
  }

  async addHost(): Promise<FleetHost> {
    const place = await this.#lab.addPublicHost()
    const host = { place, nodes: [], process: this.#openProcess(place) }
    this.hosts.push(host)
    await host.process.ready()
    return host
  }

  /** Starts nodes at once. They join at the seed. */
  async start(host: FleetHost, plans: readonly NodePlan[]): Promise<void> {
    const seed = this.hosts[0]?.place.address
    const nodes = plans.map((plan, at) => ({
      listen: { host: host.place.address, port: FIRST_PORT + host.nodes.length + at },
      join: [`${seed}:${FIRST_PORT}`],
      ...plan,
    }))
    host.nodes.push(...nodes)
    await host.process.ask({ method: 'start', argument: { root: this.#root, nodes } })
  }

  /**
   * Starts a few nodes at a time, each time when those before have joined. Otherwise the cores would fall ever further behind. The processes
   * take turns, since a node that starts keeps the others in its process waiting.
   */
  async grow(plans: ReadonlyMap<FleetHost, readonly NodePlan[]>): Promise<void> {
    const left = [...plans]
      .flatMap(([host, all]) => all.map((plan, turn) => ({ host, plan, turn })))
      .sort((one, other) => one.turn - other.turn)
    const hasJoined = async ({ host, plan }: (typeof left)[number]): Promise<void> => {
      // Bounded by the harness, which ends a run that takes too long.
      while (!(await host.process.ask<boolean>({ method: 'hasJoined', argument: { id: plan.id, count: this.size } }))) await sleep(LOOK_MS)
    }
    while (left.length > 0) {
      const next = left.splice(0, AT_ONCE)
      await Promise.all(next.map(({ host, plan }) => this.start(host, [plan])))
      await Promise.all(next.map(hasJoined))
      if (this.size % REPORT_NODES < next.length) process.stderr.write(`  ${this.size} nodes run\n`)
    }
  }

  /** Kills the processes, and then starts all of their nodes at once. */
  async restart(hosts: readonly FleetHost[]): Promise<void> {
    await Promise.all(hosts.map(({ process }) => process[Symbol.asyncDispose]()))
    for (const host of hosts) host.process = this.#openProcess(host.place)
    await Promise.all(hosts.map(({ nodes, process }) => process.ask({ method: 'start', argument: { root: this.#root, nodes } })))
  }

  hostOf(id: string): FleetHost {
    const host = this.hosts.find(({ nodes }) => nodes.some((node) => node.id === id))
    if (host === undefined) throw new Error(`the fleet has no node ${id}`)
    return host
  }

  askAll<Answer>(method: string, argument?: unknown): Promise<Answer[]> {
    return Promise.all(this.hosts.map(({ process }) => process.ask<Answer>({ method, argument })))
  }

  /** Waits until no process names a node in its answer to `method`. */
  async untilNobody(method: string, argument: unknown, withinMs: number): Promise<void> {
    const endMs = performance.now() + withinMs
    for (const { process } of this.hosts) {
      const ask = (): Promise<string | undefined> => process.ask({ method, argument })
      for (let node = await ask(); node !== undefined; node = await ask()) {
        if (performance.now() > endMs) throw new Error(`after ${withinMs / 1000} s, ${method}(${String(argument)}) still gives ${node}`)
        await sleep(LOOK_MS)
      }
    }
  }

  async leader(): Promise<string> {
    // Bounded by the harness, which ends a run that takes too long.
    for (;;) {
      const running = VOTERS.filter((id) => this.hosts.some(({ nodes }) => nodes[0]?.id === id))
      for (const id of running) if (await this.hostOf(id).process.ask<boolean>({ method: 'leads', argument: id })) return id
      await sleep(LOOK_MS)
    }
  }

  async usage(): Promise<Map<FleetHost, Usage>> {
    const usageOf = async ({ process }: FleetHost): Promise<Usage> => ({
      processorMs: await process.ask<number>({ method: 'processorMs' }),
      sentBytes: await sentBytes(process),
      files: (await readdir(`/proc/${process.pid}/fd`)).length,
    })
    return new Map(await Promise.all(this.hosts.map(async (host) => [host, await usageOf(host)] as const)))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.hosts.map(({ process }) => process[Symbol.asyncDispose]()))
    await this.#lab[Symbol.asyncDispose]()
  }

  #openProcess(place: LabHost): Peer {
    return startPeer(new URL('nodes-process.js', import.meta.url), (command) => place.command([...command, this.#build]))
  }
}
